package timeline_test

import (
	"testing"

	"moniker/fsm/id"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

// Users on every node see an edit at once. Users who log in later see the new text.
func TestEditsAndDeletionsAreShownAndStay(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob := n1.Arrive("alice"), n2.Arrive("bob")
	alice.Sees("#lobby alice> ")
	bob.Types("the interval is for\rforget this\r")
	alice.Sees("bob  forget this")
	w.Pass(3 * id.Minute)
	bob.Types("/edit 2 s/for/four/\r")
	alice.Sees("10:33      bob  the interval is four (edited, 10:30)")
	bob.Sees("10:33      bob  the interval is four (edited, 10:30)")
	bob.Types("/delete\r")
	alice.Sees("10:33       --  bob deleted what they said at 10:30")
	bob.Sees("What you said at 10:30 is deleted.")
	bob.Types("/msg alice psst\r/query alice\r/edit pst\r")
	alice.Sees("[bob]  pst (edited, 10:33)")
	alice.Types("\x04")
	alice.Ends()

	alice = n2.Arrive("alice")
	carol := n1.Arrive("carol")
	for _, p := range []*fronttest.User{alice, carol} {
		p.Sees("10:30      bob  the interval is four (edited)")
		p.Sees("10:30      bob  (deleted)")
		p.Types("/history\r")
		p.Sees("10:30      bob  (deleted)")
		p.SawNot("forget this")
		p.SawNot("psst")
	}
	carol.SawNot("pst")
}
