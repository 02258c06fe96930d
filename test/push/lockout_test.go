package push

import (
	"slices"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/test/sim"
)

func TestPushesStopDuringLockoutAndResumeAtSameAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &run{T: t, dice: newDice(1, 0)}
		defer r.printTraceOnFailure()
		nodes := startNodes(r)
		defer nodes.close()
		c := newChat(r, nodes, []string{"#ops"}, "alice", "bob")
		c.admin(fsm.SetSetting{Name: setting.Allowlist, Value: 1})
		leaver, colleague := c.users[0], c.users[1]
		join := fsm.JoinTeam{Nick: sim.Nick(leaver.nick), Owner: leaver.identity()}
		c.admin(join)

		// The colleague's push shows that the sender has had the time to push.
		wantPushes := func(want ...string) {
			t.Helper()
			before := len(nodes.server.pushes())
			c.do(c.moderator, fsm.Post{Room: "#ops", Text: "@" + leaver.nick + " @" + colleague.nick})
			nodes.wait(2*minInterval + 5*poll)
			pushes := nodes.server.pushes()[before:]
			var got []string
			for _, request := range pushes {
				if request.topic == leaver.topic {
					got = append(got, request.lines...)
				} else if request.topic != colleague.topic {
					t.Errorf("unexpected %v", request)
				}
			}
			reachedColleague := slices.ContainsFunc(pushes, func(r request) bool { return r.topic == colleague.topic })
			if !reachedColleague || !slices.Equal(got, want) {
				t.Errorf("the leaver got %q, want %q; the colleague got a push: %t", got, want, reachedColleague)
			}
		}
		c.admin(fsm.LeaveTeam{Who: leaver.identity()})
		wantPushes()
		c.admin(join)
		c.allow(leaver)
		wantPushes("A message waits for you.")
	})
}
