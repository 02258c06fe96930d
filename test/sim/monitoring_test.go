package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/member"
)

// awaitVotersUp waits until the metrics and the status of each node report that wantUp out of wantTotal voters are
// up.
func awaitVotersUp(c *Cluster, wantUp, wantTotal int, nodes ...*Node) {
	c.T.Helper()
	for _, n := range nodes {
		c.Await(fmt.Sprintf("%s counts %d of %d voters", n.Name, wantUp, wantTotal), func() bool {
			up, all := n.Status(c.T.Context()).Voters()
			counts := n.Counts()
			return up == wantUp && all == wantTotal && counts.VotersUp == int64(wantUp) && counts.Voters == int64(wantTotal)
		})
	}
}

func TestEveryNodeReportsLiveVoterCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		n1, n2, n3, n4 := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Join(member.NonVoter)
		awaitVotersUp(c, 3, 3, n1, n2, n3, n4)
		n1.Crash()
		awaitVotersUp(c, 2, 3, n2, n3, n4)
		c.Isolate(n2)
		awaitVotersUp(c, 1, 3, n2, n3, n4)

		began := time.Now() // Virtual time advances only if the call below blocks.
		if lag := n2.Counts().Lag; lag != -1 || time.Since(began) > 0 {
			t.Errorf("a node that is cut off has the lag %d after %v", lag, time.Since(began))
		}
	})
}

// A node that starts without a quorum has applied no entry, so it must take the voters from Raft's configuration.
func TestNodeStartedWithoutQuorumCountsAllVoters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 5)
		defer c.Close()
		for _, n := range c.Nodes {
			n.Crash()
		}
		c.Nodes[0].Start()
		c.Nodes[1].Start()
		awaitVotersUp(c, 2, 5, c.Nodes[0], c.Nodes[1])
		for _, n := range c.Nodes[2:] {
			n.Start()
		}
		awaitVotersUp(c, 5, 5, c.Nodes...)
	})
}

func TestSlowFollowerIsReportedAsLagging(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, func(c *raft.Config) { c.MaxAppendEntries = 1 })
		defer c.Close()
		leader := c.Leader()
		slow, healthy := c.Others(leader)[0], c.Others(leader)[1]
		slow.SetDiskLatency(time.Second)
		for range 40 {
			c.must(leader.Do(fsm.SetMotd{Text: "hello"}))
		}
		c.Await("the follower knows its lag", func() bool { return slow.Counts().Lag >= 10_000 })
		for _, n := range []*Node{leader, healthy} {
			c.Await(n.Name+" sees that the follower is behind", func() bool {
				degraded := n.Status(t.Context()).Degraded()
				return len(degraded) == 1 && degraded[0].Name == slow.Name && degraded[0].State() == "behind"
			})
			if got := n.Counts(); got.Lag != 0 || got.VotersUp != 3 {
				t.Errorf("%s has the lag %d, and counts %d voters", n.Name, got.Lag, got.VotersUp)
			}
		}
		slow.SetDiskLatency(0)
		c.Await("the follower catches up", func() bool { return slow.Counts().Lag == 0 && len(healthy.Status(t.Context()).Degraded()) == 0 })
	})
}
