package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
)

// A node is removed while the leader is about to promote it. Because it is not a voter yet, its operator may switch
// it off. If the promotion still went ahead, the cluster would lose its quorum, because another voter is down.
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
				c.must(awaitNoVote(leader, gone, time.Minute))
				time.Sleep(3 * latency / 2) // the time that the operator takes to switch the node off
				gone.Crash()
				assertServing(t, c.Others(down, gone), 3)
			})
		})
	}
}
