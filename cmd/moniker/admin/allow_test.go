package admin

import (
	"testing"

	"moniker/fsm"
)

// withTwoKeys returns a cluster with an allowlist, on which mallory has the further key "lost".
func withTwoKeys(t *testing.T, level uint64) *fake {
	f := recordedAt(t, level)
	f.with("allow", "add", string(mallory))
	f.with("setting", "set", "allowlist", "1")
	f.with("key", "add", "mallory", generateKey("lost").line)
	return f
}

func TestLostKeyDoesNotReturnUnnamed(t *testing.T) {
	lost := generateKey("lost").print
	for _, level := range []uint64{3, fsm.Newest} {
		f := withTwoKeys(t, level)
		expect(t, f.run(0, "allow list"), 0, lost+"  mallory", string(mallory)+"  mallory", string(alice)+" can log in too")
		golden(t, f.with("allow", "remove", lost), 0, "", string(mallory)+" is removed too, as a key of mallory (SHA256:wKSXdhsX).\n")
		golden(t, f.run(0, "allow list --json"), 0, "[]\n", "")
		got := f.with("allow", "add", string(mallory))
		if level == 3 {
			expect(t, got, 0, lost+" can log in too")
		} else if f.loginOf("lost") != "" || got.err != "" {
			t.Errorf("the lost key logs in as %q after %s", f.loginOf("lost"), got.err)
		}
	}
}

func TestSyncRemovesOneKeyOfSeveral(t *testing.T) {
	f := withTwoKeys(t, fsm.Newest)
	expect(t, f.piped("allow sync", string(mallory)), 0, "removed  "+generateKey("lost").print+"  mallory", "1 unchanged")
	if f.loginOf("lost") != "" || f.State.Unlisted(mallory) {
		t.Errorf("the list is %v", f.State.ListedKeys())
	}
}

func TestAnswersSayWhereTheAllowlistDoesNotDecide(t *testing.T) {
	f := withTwoKeys(t, fsm.Newest)
	f.with("allow", "add", string(alice))
	expect(t, f.with("allow", "remove", string(alice)), 0, "is an operator, and can still log in")
	f.with("ban", "add", "mallory")
	expect(t, f.run(0, "allow list"), 0, string(mallory)+" cannot log in, because its user is banned")
	f.with("allow", "remove", string(mallory))
	expect(t, f.with("key", "add", "mallory", newKey), 0, "none of their keys is on the allowlist")
	f.with("setting", "set", "allowlist", "0")
	expect(t, f.run(0, "allow list"), 0, allowlistOff)
}

func TestOperatorAddNamesTheKeysThatItLetsIn(t *testing.T) {
	f, lost := withTwoKeys(t, fsm.Newest), generateKey("lost").print
	golden(t, f.with("operator", "add", string(mallory)), 0, "", "")
	golden(t, f.with("operator", "remove", string(mallory)), 0, "", "")
	f.with("allow", "remove", lost)
	f.with("allow", "add", string(mallory))
	expect(t, f.with("operator", "add", string(mallory)), 0, lost+" was kept out by the allowlist", "key remove")
}

func TestAllowSyncSaysThatItLocksOutTheTeam(t *testing.T) {
	f := recorded(t)
	f.syncTeam("", "ann laptop")
	expect(t, f.piped("allow sync", string(mallory)), 0, "ann is in the team")
}
