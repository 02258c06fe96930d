package timeline_test

import (
	"testing"

	"moniker/fsm/id"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// Users on every node see an edit at once. Users who log in later see the new text.
func TestEditsAndDeletionsAreShownLiveAndInHistory(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob := n1.LogIn("alice"), n2.LogIn("bob")
	alice.WaitForText("#lobby alice> ")
	bob.Type("the interval is for\rforget this\r")
	alice.WaitForText("bob  forget this")
	w.AdvanceAndRenew(3 * id.Minute)
	bob.Type("/edit 2 s/for/four/\r")
	alice.WaitForText("10:33      bob  the interval is four (edited, 10:30)")
	bob.WaitForText("10:33      bob  the interval is four (edited, 10:30)")
	bob.Type("/delete\r")
	alice.WaitForText("10:33       --  bob deleted a message that they sent at 10:30")
	bob.WaitForText("Deleted: forget this")
	bob.Type("/msg alice psst\r/query alice\r/edit pst\r")
	alice.WaitForText("[bob]  pst (edited, 10:33)")
	alice.Type("\x04")
	alice.WaitExit()

	alice = n2.LogIn("alice")
	carol := n1.LogIn("carol")
	for _, p := range []*fronttest.User{alice, carol} {
		p.WaitForText("10:30      bob  the interval is four (edited)")
		p.WaitForText("10:30      bob  (deleted)")
		p.Type("/history\r")
		p.WaitForText("10:30      bob  (deleted)")
		p.AssertNotShown("forget this")
		p.AssertNotShown("psst")
	}
	carol.AssertNotShown("pst")
}
