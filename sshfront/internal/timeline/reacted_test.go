package timeline_test

import (
	"testing"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func TestReactionsAreShownAndStayWithTheMessage(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob, carol := n1.Arrive("alice"), n2.Arrive("bob"), n2.Arrive("carol")
	for _, p := range []*fronttest.User{alice, bob, carol} {
		p.Sees("> ")
	}
	carol.Types("/join ops\r")
	carol.Sees("#ops carol> ")
	alice.Types("the interval is four\r")
	bob.Sees("alice  the interval is four")
	bob.Types("/react :tada:\r")
	alice.Sees("--  bob 🎉 to alice: the interval is four")
	bob.Sees("--  bob 🎉 to alice: the interval is four")
	bob.Types("/react +1\r")
	alice.Sees("--  bob +1 to alice: the interval is four")
	bob.Sees("--  bob +1 to alice: the interval is four") // else they share a line
	alice.Types("/react alice +1\r")
	bob.Sees("--  alice +1 to alice: the interval is four")
	carol.Types("/join lobby\r")
	carol.Sees("alice  the interval is four (🎉; +1 ×2)")
	carol.SawNot("to alice")
	bob.Types("/react +1\r/history\r")
	bob.Sees("alice  the interval is four (🎉; +1)")
}
