package moves

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/setting"
	"moniker/test/support/long"
)

func TestOnlyMoveWithUnansweredRequestTakesFurtherCommand(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster")
	synctest.Test(t, func(t *testing.T) {
		ns := startNodes(t)
		ns.set(setting.LeaseTTL, int64(longTTL))
		ns.set(setting.KeepaliveMisses, 20)
		for _, u := range ns.startUsers() {
			u.assertCommandsOfMove("an answered request", 0, func() {})
			u.assertCommandsOfMove("an unanswered request", 1, func() { u.send(u.say("unanswered")) })
			u.assertCommandsOfMove("a half-typed line", 0, func() { u.press("half a li") })
			if strings.Contains(u.output.String(), "has moved") {
				t.Errorf("the client of %s reports its own move", u.nick)
			}
		}
	})
}

// assertCommandsOfMove cuts a user off from their node, and counts the commands that their move takes beside its login.
// The old session stays, because its node does not notice the cut in time.
func (u *user) assertCommandsOfMove(after string, want int, act func()) {
	u.t.Helper()
	u.sendAndAwait("before the move after " + after)
	synctest.Sleep(time.Second)
	old := u.nodeOf(u.nick)
	before := u.proposals.Load()
	u.cutFromClients(old)
	act()
	u.awaitMove(u, old)
	synctest.Sleep(time.Second)
	if got := int(u.proposals.Load() - before); got != want {
		u.t.Errorf("the move of %s after %s takes %d further commands, want %d", u.nick, after, got, want)
	}
	u.heal()
}
