package sim

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/test/support/long"
)

// writeStall is a little below the longest write that the invariant "A majority makes progress" allows.
const writeStall = 970 * time.Millisecond

// The leader crashes, so that the election needs the vote of every other node, and some of their writes stall.
func TestBareMajorityReplacesLeaderOnUnevenDisks(t *testing.T) {
	long.SkipIfShort(t, "it simulates many failovers")
	t.Parallel()
	const limit = 25 * time.Second
	for _, row := range []struct{ voters, oneIn int }{{3, 0}, {3, 20}, {3, 5}, {3, 3}, {4, 5}, {4, 3}} {
		t.Run(fmt.Sprintf("%d voters, one write in %d", row.voters, row.oneIn), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newLANCluster(t, row.voters)
				defer c.Close()
				var waits []time.Duration
				for range long.Size(1, 1, 60) {
					took, terms := measureFailoverWithStalls(c, row.oneIn)
					if took > limit || (row.oneIn == 0 && terms != 1) {
						t.Errorf("a failover took %v and %d terms", took, terms)
					}
					waits = append(waits, took)
				}
				slices.Sort(waits)
				t.Logf("median %.2f s, longest %.2f s", waits[len(waits)/2].Seconds(), slices.Max(waits).Seconds())
			})
		})
	}
}

// measureFailoverWithStalls crashes the leader while one write in oneIn stalls, or none if oneIn is zero. It returns
// the time until a command is accepted and the number of terms that began meanwhile. It then repairs the cluster.
func measureFailoverWithStalls(c *Cluster, oneIn int) (took time.Duration, terms int64) {
	setStalls := func(oneIn int) {
		for _, n := range c.Nodes {
			n.SetDiskJitter(oneIn, writeStall)
		}
	}
	setStalls(oneIn)
	time.Sleep(12 * time.Second) // Give the nodes time to measure their disks.
	leader := c.Leader()
	follower := c.Others(leader)[0]
	before := follower.Counts().Term
	leader.Crash()
	began := time.Now()
	c.Await("a command is accepted", func() bool { return follower.Do(fsm.SetMotd{Text: began.String()}) == nil })
	took, terms = time.Since(began), follower.Counts().Term-before
	setStalls(0)
	leader.Start()
	c.Await("the old leader serves again", leader.IsServing)
	return took, terms
}

// Each voter's first vote stalls, which lengthens the timeouts. The winner is then cut off.
func TestFailoverIsFastAgainAfterSlowElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 5)
		defer c.Close()
		first := c.Leader()
		var arms []func()
		for _, n := range c.Others(first) {
			arms = append(arms, c.restartWithWriteHook(n, "set", func() { time.Sleep(writeStall) })) // virtual time
		}
		for _, arm := range arms {
			arm()
		}
		first.Crash()
		c.Await("a voter has longer timeouts", func() bool {
			return slices.ContainsFunc(c.Others(first), func(n *Node) bool {
				return n.startedRaft.ReloadableConfig().ElectionTimeout >= time.Second
			})
		})
		for _, n := range c.Others(first) {
			c.mustAcceptCommand(n, 25*time.Second)
		}
		second := c.Leader()
		c.Isolate(second)
		c.mustAcceptCommand(c.Others(first, second)[0], 1500*time.Millisecond)
	})
}
