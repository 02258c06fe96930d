package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
)

// A non-voter is removed just as the leader is about to promote it, and its operator switches it off. The leader must
// cancel the promotion. Another voter is already down, so adding a second dead voter would cost the cluster its
// quorum.
func TestRemovalCancelsPendingPromotion(t *testing.T) {
	t.Parallel()
	const latency = 100 * time.Millisecond // delays the leader's check of the node's progress
	for after := time.Duration(0); after < 2*latency; after += latency / 2 {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				gone := c.Join(member.NonVoter)
				leader := c.Leader()
				down := c.Others(leader, gone)[0]
				down.Crash()
				c.Net.SetLatency(leader.Name, gone.Name, latency)
				c.Net.SetLatency(gone.Name, leader.Name, latency)
				c.must(leader.Do(fsm.SetRole{Node: gone.ID, Role: member.Voter}))
				time.Sleep(after)
				c.must(leader.Do(fsm.RemoveMember{Node: gone.ID}))
				c.must(awaitPeerNotVoter(leader, gone, time.Minute))
				time.Sleep(3 * latency / 2) // the time that the operator takes to switch the node off
				gone.Crash()
				assertServing(t, c.Others(down, gone), 3)
			})
		})
	}
}
