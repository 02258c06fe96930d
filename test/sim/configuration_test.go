package sim

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm/member"
)

// The cluster has five voters, but n3's snapshot lists only three. An old data directory can hold such a
// snapshot. n2 and n3 are then partitioned from the other nodes. They are a majority of the three listed voters,
// but must not elect n3.
func TestStaleConfigurationDoesNotElectSecondLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, raiseSnapshotThreshold, logs.logger)
		defer c.Close()
		n2, stale := c.Nodes[1], c.Nodes[2]
		c.forceSnapshots()
		before := stale.snaps.meta
		c.Join(member.Voter)
		c.Join(member.Voter)
		c.AwaitVoters(5)
		c.forceSnapshots()
		n2.Crash() // crash n2 first, so that its log is not longer than n3's
		stale.Crash()
		stale.snaps.meta.Configuration, stale.snaps.meta.ConfigurationIndex = before.Configuration, before.ConfigurationIndex
		for _, other := range c.Others(n2, stale) {
			for _, n := range []*Node{n2, stale} {
				c.Net.Cut(n.Name, other.Name)
				c.Net.Cut(other.Name, n.Name)
			}
		}
		n2.Start()
		stale.Start()
		time.Sleep(20 * time.Second) // virtual time
		if led := stale.Counts().TimesLeading; led > 0 {
			t.Errorf("with two of five voters, n3 has led %d times", led)
		}
		logs.awaitLine(c, stale, "it has lost a membership change. A leader repairs that")
		logs.awaitLine(c, stale, "waits for a leader: it has lost a membership change")
		isStale := func(s cluster.NodeStatus) bool { return s.Stale }
		if nodes := n2.Status(context.Background()).Nodes; slices.IndexFunc(nodes, isStale) != 2 {
			t.Errorf("the status of n2 has %+v", nodes)
		}

		c.Net.HealAll()
		c.Await("n3 counts five voters", func() bool { return stale.Counts().Voters == 5 })
		c.Await("n3 leads", func() bool { return stale.Lead(t.Context(), stale.ID) == nil })
		time.Sleep(20 * time.Second)
		if nodes := n2.Status(context.Background()).Nodes; slices.ContainsFunc(nodes, isStale) {
			t.Errorf("after the repair the status has %+v", nodes)
		}
		repairs := 0
		for _, n := range c.Nodes {
			repairs += len(matchingLines(logs.nodeLines(n.Name), "repeated for a node"))
		}
		if repairs != 1 {
			t.Errorf("the configuration was repeated %d times", repairs)
		}
	})
}
