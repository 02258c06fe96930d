package sim

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
)

// snapshotByHand lets a test decide when a snapshot is taken: the log must have grown by so many
// entries that only giveAPast causes one.
func snapshotByHand(c *raft.Config) {
	c.SnapshotThreshold, c.SnapshotInterval = pastEntries, 500*time.Millisecond
}

const pastEntries = 150

// giveAPast makes each running node of a cluster with snapshotByHand take a snapshot. What happens
// next is only in the log.
func (c *Cluster) giveAPast() {
	c.T.Helper()
	taken := map[*Node]int64{}
	for _, n := range c.Nodes {
		if n.Running() {
			taken[n] = n.Counts().SnapshotsTaken
		}
	}
	leader := c.Leader()
	for i := range pastEntries {
		c.must(leader.Do(fsm.SetMotd{Text: fmt.Sprint(i)}))
	}
	for n, before := range taken {
		c.Await(n.Name+" has taken a snapshot", func() bool { return n.Counts().SnapshotsTaken > before })
	}
}

// acceptsWithin fails the test unless a command of the node is accepted in time.
func acceptsWithin(t *testing.T, n *Node, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	if a, err := n.Propose(ctx, fsm.SetMotd{Text: time.Now().String()}); err != nil || a.Code != fsm.OK {
		t.Fatalf("%s has accepted no command within %v: %v", n.Name, limit, err)
	}
}

// moveTo starts a node again at another port.
func (n *Node) moveTo(port int) {
	n.c.T.Helper()
	n.Stop()
	n.Port = port
	n.Start()
	n.c.Await(n.Name+" serves at its new address", n.Serves)
	time.Sleep(5 * time.Second) // virtual time, in which the leader changes raft's configuration
}
