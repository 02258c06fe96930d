package admin

import (
	"testing"

	"moniker/fsm"
)

// newClusterWithTwoKeyUser returns a fake cluster with the allowlist enabled. The user mallory is listed and has a
// second key, "lost".
func newClusterWithTwoKeyUser(t *testing.T, level uint64) *fakeCluster {
	f := newAuditedClusterAtLevel(t, level)
	f.runArgs("allow", "add", string(mallory))
	f.runArgs("setting", "set", "allowlist", "1")
	f.runArgs("key", "add", "mallory", generateKey("lost").line)
	return f
}

func TestAddingUserToAllowlistDoesNotSilentlyReadmitLostKey(t *testing.T) {
	lost := generateKey("lost").fingerprint
	for _, level := range []uint64{3, fsm.Newest} {
		f := newClusterWithTwoKeyUser(t, level)
		expectOutputContains(t, f.run(0, "allow list"), 0, lost+"  mallory", string(mallory)+"  mallory", string(alice)+" can log in too")
		expectExactOutput(t, f.runArgs("allow", "remove", lost), 0, "", string(mallory)+" is removed too, as a key of mallory (SHA256:wKSXdhsX).\n")
		expectExactOutput(t, f.run(0, "allow list --json"), 0, "[]\n", "")
		got := f.runArgs("allow", "add", string(mallory))
		if level == 3 {
			expectOutputContains(t, got, 0, lost+" can log in too")
		} else if f.loginIdentity("lost") != "" || got.err != "" {
			t.Errorf("the lost key logs in as %q after %s", f.loginIdentity("lost"), got.err)
		}
	}
}

func TestAllowlistSyncCanRemoveOneKeyOfMultiKeyUser(t *testing.T) {
	f := newClusterWithTwoKeyUser(t, fsm.Newest)
	expectOutputContains(t, f.runWithStdin("allow sync", string(mallory)), 0, "removed  "+generateKey("lost").fingerprint+"  mallory", "1 unchanged")
	if f.loginIdentity("lost") != "" || f.State.Unlisted(mallory) {
		t.Errorf("the list is %v", f.State.ListedKeys())
	}
}

func TestCommandsWarnOfAllowlistExceptions(t *testing.T) {
	f := newClusterWithTwoKeyUser(t, fsm.Newest)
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
	f, lost := newClusterWithTwoKeyUser(t, fsm.Newest), generateKey("lost").fingerprint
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
