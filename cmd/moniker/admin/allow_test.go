package admin

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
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
	expectOutputContains(t, f.run(0, "allow list"), 0, lost+"  mallory", string(mallory)+"  mallory", string(alice)+" can log in too")
	expectExactOutput(t, f.runArgs("allow", "remove", lost), 0, "", string(mallory)+" is removed too, as a key of mallory (SHA256:wKSXdhsX).\n")
	expectExactOutput(t, f.run(0, "allow list --json"), 0, "[]\n", "")
	got := f.runArgs("allow", "add", string(mallory))
	if f.loginIdentity("lost") != "" || got.err != "" {
		t.Errorf("the lost key logs in as %q after %s", f.loginIdentity("lost"), got.err)
	}
}

func TestAllowlistSyncCanRemoveOneKeyOfMultiKeyUser(t *testing.T) {
	f := newClusterWithTwoKeyUser(t)
	expectOutputContains(t, f.runWithStdin("allow sync", string(mallory)), 0, "removed  "+generateKey("lost").fingerprint+"  mallory", "1 unchanged")
	if f.loginIdentity("lost") != "" || f.State.Unlisted(mallory) {
		t.Errorf("the list is %v", f.State.ListedKeys())
	}
}

func TestCommandsWarnOfAllowlistExceptions(t *testing.T) {
	f := newClusterWithTwoKeyUser(t)
	f.runArgs("allow", "add", string(alice))
	expectOutputContains(t, f.runArgs("allow", "remove", string(alice)), 0, "is an operator, and can still log in")
	f.runArgs("ban", "add", "mallory")
	expectOutputContains(t, f.run(0, "allow list"), 0, string(mallory)+" cannot log in, because its user is banned")
	f.runArgs("allow", "remove", string(mallory))
	expectOutputContains(t, f.runArgs("key", "add", "mallory", newKey), 0, "none of their keys is on the allowlist")
	f.runArgs("setting", "set", "allowlist", "0")
	expectOutputContains(t, f.run(0, "allow list"), 0, allowlistOffHint)
}

func TestAddingOperatorWarnsAboutNewlyAdmittedKeys(t *testing.T) {
	f, lost := newClusterWithTwoKeyUser(t), generateKey("lost").fingerprint
	expectExactOutput(t, f.runArgs("operator", "add", string(mallory)), 0, "", "")
	expectExactOutput(t, f.runArgs("operator", "remove", string(mallory)), 0, "", "")
	f.runArgs("allow", "remove", lost)
	f.runArgs("allow", "add", string(mallory))
	expectOutputContains(t, f.runArgs("operator", "add", string(mallory)), 0, lost+" was kept out by the allowlist", "key remove")
}

func TestAllowlistSyncWarnsWhenRemovingTeamMember(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	expectOutputContains(t, f.runWithStdin("allow sync --yes", string(mallory)), 0, "ann is in the team")
}

func TestAllowRemoveWarnsIfAllowlistIsOff(t *testing.T) {
	f := newEmptyCluster(t)
	f.runArgs("allow", "add", string(carol))
	expectExactOutput(t, f.runArgs("allow", "remove", string(carol)), 0, "", allowlistOffHint+"\n")
	expectOutputContains(t, f.runArgs("allow", "remove", string(carol)), 1, allowlistOffHint, "there is no")
}

// newClusterWithInheritedKeys returns a converted cluster in which the keys of mallory are inherited, and the second
// key. The revoked key, which may be empty, is removed before the conversion.
func newClusterWithInheritedKeys(t *testing.T, revoked string) (f *fakeCluster, second string) {
	f = newAuditedClusterAtLevel(t, fsm.KeyListLevel-1)
	f.mustApply(f.self, fsm.Allow{Identity: mallory})
	f.mustApply(f.self, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	f.mustApply(f.self, fsm.AssignKey{Who: mallory, Key: keyFingerprint("lost")})
	if revoked != "" {
		f.mustApply(f.self, fsm.RevokeKey{Who: mallory, Key: id.Fingerprint(revoked)})
	}
	f.mustApply(0, fsm.RaiseLevel{Level: fsm.Newest})
	return f, generateKey("lost").fingerprint
}

func TestAllowlistSyncKeepsInheritedKeyWhileItsUserIsInFile(t *testing.T) {
	first, second := string(mallory), generateKey("lost").fingerprint
	for name, c := range map[string]struct{ file, kept, revoked string }{
		"first key":          {file: first, kept: second},
		"second key":         {file: second, kept: first},
		"replaced first key": {file: first, kept: second, revoked: first},
	} {
		t.Run(name, func(t *testing.T) {
			f, _ := newClusterWithInheritedKeys(t, c.revoked)
			warning := c.kept + " is not in the file, but can log in as a key of mallory"
			expectOutputContains(t, f.runWithStdin("allow sync", c.file), 0, warning, "0 added, 0 removed")
			expectOutputContains(t, f.runWithStdin("allow sync", c.file), 0, warning, "0 added, 0 removed, 0 changed")
			expectOutputContains(t, f.runWithStdin("allow sync", string(carol)), 0, "removed  "+c.kept)
			if !f.State.Unlisted(mallory) {
				t.Errorf("mallory has left the file, and the list is %v", f.State.ListedKeys())
			}
		})
	}
}

func TestInheritedKeyLeavesWithItsLineOnceItWasListed(t *testing.T) {
	for command, prefix := range map[string]string{"allow sync": "", "allow add -": "", "team sync --yes": "mallory "} {
		f, second := newClusterWithInheritedKeys(t, "")
		expectOutputContains(t, f.runWithStdin(command, prefix+string(mallory)+"\n"+prefix+second), 0)
		f.mustApply(f.self, fsm.AddOperator{Identity: alice}) // `team sync --yes` removes the caller
		expectOutputContains(t, f.runWithStdin("allow sync --yes", string(mallory)), 0, "removed  "+second, "0 changed")
	}
}

func TestTeamSyncRemovesInheritedKey(t *testing.T) {
	f, _ := newClusterWithInheritedKeys(t, "")
	expectOutputContains(t, f.runWithStdin("team sync --yes", "mallory "+string(mallory)), 0)
	if f.loginIdentity("lost") != "" {
		t.Error("a key outside the team file logs in")
	}
}
