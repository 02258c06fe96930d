package timeline_test

import (
	"testing"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestReactionsAreShownLiveAndInHistory(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob, carol := n1.LogIn("alice"), n2.LogIn("bob"), n2.LogIn("carol")
	for _, p := range []*fronttest.User{alice, bob, carol} {
		p.WaitForText("> ")
	}
	carol.Type("/join ops\r")
	carol.WaitForText("#ops carol> ")
	alice.Type("the interval is four\r")
	bob.WaitForText("alice  the interval is four")
	bob.Type("/react :tada:\r")
	alice.WaitForText("--  bob 🎉 to alice: the interval is four")
	bob.WaitForText("--  bob 🎉 to alice: the interval is four")
	bob.Type("/react +1\r")
	alice.WaitForText("--  bob +1 to alice: the interval is four")
	bob.WaitForText("--  bob +1 to alice: the interval is four") // Wait, so that the next reaction is not coalesced into this line.
	alice.Type("/react alice +1\r")
	bob.WaitForText("--  alice +1 to alice: the interval is four")
	carol.Type("/join lobby\r")
	carol.WaitForText("alice  the interval is four (🎉; +1 ×2)")
	carol.AssertNotShown("to alice")
	bob.Type("/react +1\r/history\r")
	bob.WaitForText("alice  the interval is four (🎉; +1)")
}
