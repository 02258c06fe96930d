package features

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/fakecluster"
)

// postOutsideOps lets bob mention, write to and call alice in other places than #ops.
func (n *night) postOutsideOps() {
	n.Post("bob", "spare", "alice: a mention")
	n.ApplyAsUser("bob", fsm.Post{Room: "#spare", Text: "@here a mention", Form: fsm.Here})
	n.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "a plain DM"})
	n.ApplyAsUser("bob", fsm.Post{Room: "#spare", Text: "@all payments are down", Form: fsm.Here | fsm.Call})
	n.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "we need you", Form: fsm.Call})
}

func (n *night) assertShowsOnlyCalls(output string) {
	n.Helper()
	for text, want := range map[string]int{"payments are down": 1, "we need you": 1, "a mention": 0, "a plain DM": 0} {
		n.AssertEqual("rows with "+text, strings.Count(output, text), want)
	}
	n.AssertEqual("the bell rings", strings.Contains(output, "\a"), true)
}

func TestFocusHidesNoCall(t *testing.T) {
	withNight(t, "live", pushstate.Working, func(n *night) {
		alice := n.enter("terminal", "/focus")
		alice.Out.Clear()
		n.postOutsideOps()
		n.WaitIdle()
		n.assertShowsOnlyCalls(alice.Out.String())

		alice.Input("ok\r")
		n.Wait(time.Minute)
		n.RunCommand("mentions").AssertExited(0, "alice: a mention.*a plain DM") // Reading a call reads nothing that was hidden.
	})
}

func TestFocusHidesNoCallInGapOfFeed(t *testing.T) {
	withNight(t, "gap", pushstate.Working, func(n *night) {
		alice := n.enter("terminal", "/focus")
		alice.Out.Clear()
		n.Cluster.FallBehind()
		n.postOutsideOps()
		n.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		n.WaitIdle()
		n.assertShowsOnlyCalls(alice.Out.String())
	})
}

func TestFocusHidesNoCallThatCameDuringMove(t *testing.T) {
	for name, absence := range map[string]time.Duration{"quick": 0, "slow": 5 * time.Minute} {
		withNight(t, name, pushstate.Working, func(n *night) {
			alice := n.startChat("alice")
			alice.Type("/focus\r")
			alice.WaitForText("Only #ops is shown now")
			alice.MakeNodeUnreachable("n2")
			alice.MakeNodeUnreachable("n1")
			n.Wait(absence)
			alice.Out.Clear()
			n.postOutsideOps()
			n.move(alice, "n1", "n2")
			n.move(alice, "n2", "n1")
			n.assertShowsOnlyCalls(alice.Out.String())
		})
	}
}
