package features

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/fronttest"
)

// startChat starts moniker chat for a user in #ops, on n1 with n2 as its other node.
func (n *night) startChat(user string) *fronttest.ChatClient {
	c := fronttest.StartChatClient(n.T, user, fronttest.StartServer(n.T, n.Cluster.N1, n.configure), fronttest.StartServer(n.T, n.Cluster.N2, n.configure))
	c.Type("/join #ops\r")
	c.WaitForText("#ops " + user + "> ")
	return c
}

func (n *night) move(c *fronttest.ChatClient, from, to string) {
	c.MakeNodeReachable(to)
	c.MakeNodeUnreachable(from)
	n.Wait(10 * time.Second)
	c.WaitForText("reconnected to " + to)
}

func TestCallerIsWarnedAndGetsRollAfterMoveToAnotherNode(t *testing.T) {
	withNight(t, "room and DM", pushstate.Working, func(n *night) {
		alice := n.startChat("alice")
		alice.Type("@all db2 is down\r/call dave wake up\r")
		alice.WaitForText("Called dave.")
		n.Cluster.AdvanceAndRenew(id.Minute)
		n.move(alice, "n1", "n2")
		n.pushes.Store(pushstate.Failing)
		alice.WaitForText("Phone dave.")
		alice.WaitForText("Phone them: dave,")
		countRolls := func() int { return strings.Count(alice.Out.String(), "0 of 4 have answered") }
		n.Wait(time.Minute)
		n.AssertEqual("rolls", countRolls(), 2)

		n.move(alice, "n2", "n1")
		n.Wait(3 * time.Minute)
		n.AssertEqual("rolls after the call is over", countRolls(), 2)
	})
}

func TestIdleTerminalStaysIdleAfterMoveToAnotherNode(t *testing.T) {
	withNight(t, "sleeper", pushstate.Working, func(n *night) {
		erin := n.startChat("erin")
		n.Wait(6 * time.Minute)
		n.move(erin, "n1", "n2")
		n.RunCommand("send --call @erin wake up").AssertExited(1, "so phone them")

		erin.Type("x")
		n.WaitIdle()
		n.move(erin, "n2", "n1")
		n.RunCommand("send --call @erin again").AssertExited(0, `Called erin\.`)

		erin.MakeNodeUnreachable("n1") // before she has become idle
		n.Wait(6 * time.Minute)
		erin.MakeNodeReachable("n2")
		n.Wait(time.Minute)
		n.RunCommand("send --call @erin once more").AssertExited(1, "erin is away")
	})
}
