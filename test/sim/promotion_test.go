package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
)

// The leader may be about to make a node a voter when that node is removed. The node has no
// vote then, so its operator may switch it off. If raft counted its vote afterwards, the
// others could decide nothing, because one of them is down.
func TestNodeRemovedBeforeItsPromotionGetsNoVote(t *testing.T) {
	t.Parallel()
	const far = 100 * time.Millisecond // so that the leader has to wait for how far the node is
	for after := time.Duration(0); after < 2*far; after += far / 2 {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				gone := c.Join(member.NonVoter)
				leader := c.Leader()
				down := c.Others(leader, gone)[0]
				down.Crash()
				c.Net.SetLatency(leader.Name, gone.Name, far)
				c.Net.SetLatency(gone.Name, leader.Name, far)
				c.must(leader.Do(fsm.SetRole{Node: gone.ID, Role: member.Voter}))
				time.Sleep(after)
				c.must(leader.Do(fsm.RemoveMember{Node: gone.ID}))
				c.must(awaitNoVote(leader, gone, time.Minute))
				time.Sleep(3 * far / 2) // until it is switched off
				gone.Crash()
				keepServing(t, c.Others(down, gone), 3)
			})
		})
	}
}
