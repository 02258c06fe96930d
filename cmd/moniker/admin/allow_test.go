package admin

import (
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
)

// newClusterWithTwoKeyUser returns a fake cluster with the allowlist enabled. The user mallory is listed and has a
// second key, "lost".
func newClusterWithTwoKeyUser(t *testing.T) *fakeCluster {
	f := newAuditedCluster(t)
	f.runArgs("allow", "add", string(mallory))
	f.runArgs("setting", "set", "allowlist", "1")
	f.runArgs("key", "add", "mallory", generateKey("lost").line)
	return f
}

func TestAddingUserToAllowlistDoesNotReadmitLostKey(t *testing.T) {
	f, lost := newClusterWithTwoKeyUser(t), generateKey("lost").fingerprint
	expectOutputContains(t, f.run(noTerminal, "allow list"), cli.Done, lost+"  mallory", string(mallory)+"  mallory", string(alice)+" can log in too")
	expectExactOutput(t, f.runArgs("allow", "remove", lost), cli.Done, "", string(mallory)+" is removed too, as a key of mallory (SHA256:wKSXdhsX).\n")
	expectExactOutput(t, f.run(noTerminal, "allow list --json"), cli.Done, "[]\n", "")
	got := f.runArgs("allow", "add", string(mallory))
	if f.loginIdentity("lost") != "" || got.err != "" {
		t.Errorf("the lost key logs in as %q after %s", f.loginIdentity("lost"), got.err)
	}
}

func TestAllowlistSyncCanRemoveOneKeyOfMultiKeyUser(t *testing.T) {
	f := newClusterWithTwoKeyUser(t)
	expectOutputContains(t, f.runWithStdin("allow sync", string(mallory)), cli.Done, "removed  "+generateKey("lost").fingerprint+"  mallory", "1 unchanged")
	if f.loginIdentity("lost") != "" || f.State.Unlisted(mallory) {
		t.Errorf("the list is %v", f.State.ListedKeys())
	}
}

func TestCommandsWarnOfAllowlistExceptions(t *testing.T) {
	f := newClusterWithTwoKeyUser(t)
	f.runArgs("allow", "add", string(alice))
	expectOutputContains(t, f.runArgs("allow", "remove", string(alice)), cli.Done, "is an operator, and can still log in")
	f.runArgs("ban", "add", "mallory")
	expectOutputContains(t, f.run(noTerminal, "allow list"), cli.Done, string(mallory)+" cannot log in, because its user is banned")
	f.runArgs("allow", "remove", string(mallory))
	expectOutputContains(t, f.runArgs("key", "add", "mallory", newKey), cli.Done, "none of their keys is on the allowlist")
	f.runArgs("setting", "set", "allowlist", "0")
	expectOutputContains(t, f.run(noTerminal, "allow list"), cli.Done, allowlistOffHint)
}

func TestAddingOperatorWarnsAboutNewlyAdmittedKeys(t *testing.T) {
	f, lost := newClusterWithTwoKeyUser(t), generateKey("lost").fingerprint
	expectExactOutput(t, f.runArgs("operator", "add", string(mallory)), cli.Done, "", "")
	expectExactOutput(t, f.runArgs("operator", "remove", string(mallory)), cli.Done, "", "")
	f.runArgs("allow", "remove", lost)
	f.runArgs("allow", "add", string(mallory))
	expectOutputContains(t, f.runArgs("operator", "add", string(mallory)), cli.Done, lost+" was kept out by the allowlist", "key remove")
}

func TestAllowlistSyncWarnsWhenRemovingTeamMember(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	expectOutputContains(t, f.runLocally("allow sync --yes -", string(mallory)), cli.Done, "ann is in the team")
}

func TestAllowRemoveWarnsIfAllowlistIsOff(t *testing.T) {
	f := newEmptyCluster(t)
	f.runArgs("allow", "add", string(carol))
	expectExactOutput(t, f.runArgs("allow", "remove", string(carol)), cli.Done, "", allowlistOffHint+"\n")
	expectOutputContains(t, f.runArgs("allow", "remove", string(carol)), cli.Failed, allowlistOffHint, "there is no")
}

func TestAllowSyncLeavesOpenServerOpen(t *testing.T) {
	f := newAuditedCluster(t)
	expectOutputContains(t, f.runWithStdin("allow sync", fingerprintLines("laptop")), cli.Done, allowlistOffHint)
	expectOutputContains(t, f.runWithStdin("allow sync", fingerprintLines("phone")), cli.Done, allowlistOffHint)
	if f.loginIdentity("stranger") == "" {
		t.Error("the server is closed")
	}
}

func TestAddingOperatorOutsideTeamWarnsOfNextSync(t *testing.T) {
	f, job := newEmptyCluster(t), generateKey("job")
	f.syncTeam("", "ann laptop")
	expectExactOutput(t, f.runArgs("operator", "add", "ann"), cli.Done, "", "")
	expectOutputContains(t, f.runArgs("operator", "add", job.line), cli.Done, "is not in the team, so the next `team sync` removes this operator.")
	expectExactOutput(t, f.runArgs("operator", "remove", job.line), cli.Done, "", "")
}

func TestSyncRemovesInheritedKey(t *testing.T) {
	for command, prefix := range map[string]string{"allow sync -": "", "team sync -": "mallory "} {
		f := newAuditedClusterAtLevel(t, fsm.KeyListLevel-1)
		f.mustApply(f.self, fsm.Allow{Identity: mallory})
		f.mustApply(f.self, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
		f.mustApply(f.self, fsm.AssignKey{Who: mallory, Key: keyFingerprint("lost")})
		f.mustApply(0, fsm.RaiseLevel{Level: fsm.Newest})
		expectOutputContains(t, f.runLocally("allow sync - --dry-run", string(mallory)), cli.Done, "removed  "+generateKey("lost").fingerprint, "0 changed")
		expectOutputContains(t, f.runLocally(command, prefix+string(mallory)), cli.Done)
		if f.loginIdentity("lost") != "" || f.State.Unlisted(mallory) {
			t.Errorf("after %s, the list is %v", command, f.State.ListedKeys())
		}
	}
}
