package sim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
)

// TestBanEndsSessionsOnEveryNode checks that a ban ends the user's sessions on all nodes, and that the ban survives
// crashes and snapshots.
func TestBanEndsSessionsOnEveryNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, enableFrequentSnapshots)
		defer c.Close()
		leader := c.Leader()
		other, away := c.Others(leader)[0], c.Others(leader)[1]
		seat, _ := mustClaimNick(t, other, mallory, "mallory")
		talker, _ := mustClaimNick(t, leader, alice, "alice")
		c.Isolate(away)
		c.must(leader.Do(fsm.Ban{What: ban.Out, Subject: string(mallory), Reason: "spam"}))
		c.must(leader.Do(fsm.Ban{What: ban.Out, Subject: "192.0.2.0/24"}))
		c.Await("the seat is told", func() bool { return !seat.Holds().Attached })
		if o := <-postAsync(seat, "still here"); o.err == nil {
			t.Errorf("a banned user's post was answered with %v", o.a.Code)
		}
		for range 60 { // enough entries that the offline node needs a snapshot
			mustPost(t, talker, "a line")
			time.Sleep(20 * time.Millisecond)
		}
		c.Net.HealAll()
		c.Await("the node is with the others again", away.IsServing)
		for _, n := range c.Nodes {
			n.Crash()
		}
		for _, n := range c.Nodes {
			n.Start()
		}
		for _, n := range c.Nodes {
			c.Await(n.Name+" serves", n.IsServing)
			if _, a := claimNick(t, n, mallory, "mallory"); a.Code != fsm.Banned || a.Refusal.Ban.Reason != "spam" {
				t.Errorf("the banned user's claim through %s was answered with %v", n.Name, a.Code)
			}
			n.View(func(s *fsm.State) {
				if list := s.Bans().Networks().List; !slices.Equal(list, []string{"192.0.2.0/24"}) {
					t.Errorf("%s keeps out %v", n.Name, list)
				}
			})
		}
		c.must(c.Nodes[0].Do(fsm.Unban{What: ban.Out, Subject: string(mallory)}))
		mustClaimNick(t, c.Nodes[0], mallory, "mallory")
		awaitSameState(t, c)
	})
}
