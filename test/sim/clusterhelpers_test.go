package sim

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
)

// raiseSnapshotThreshold sets Raft's snapshot threshold so high that only forceSnapshots reaches it.
func raiseSnapshotThreshold(c *raft.Config) {
	c.SnapshotThreshold, c.SnapshotInterval = manualSnapshotThreshold, 500*time.Millisecond
}

const manualSnapshotThreshold = 150

// forceSnapshots commits entries until each running node has taken a snapshot. The cluster must be configured with
// raiseSnapshotThreshold, so that it takes no further snapshot and later changes exist only in the log.
func (c *Cluster) forceSnapshots() {
	c.T.Helper()
	taken := map[*Node]int64{}
	for _, n := range c.Nodes {
		if n.Running() {
			taken[n] = n.Counts().SnapshotsTaken
		}
	}
	leader := c.Leader()
	for i := range manualSnapshotThreshold {
		c.must(leader.Do(fsm.SetMotd{Text: fmt.Sprint(i)}))
	}
	for n, before := range taken {
		c.Await(n.Name+" has taken a snapshot", func() bool { return n.Counts().SnapshotsTaken > before })
	}
}

// mustAcceptCommandWithin fails the test unless a command proposed through n is accepted within limit.
func mustAcceptCommandWithin(t *testing.T, n *Node, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	if a, err := n.Propose(ctx, fsm.SetMotd{Text: time.Now().String()}); err != nil || a.Code != fsm.OK {
		t.Fatalf("%s has accepted no command within %v: %v", n.Name, limit, err)
	}
}

// restartOnPort restarts the node on another port and gives the cluster time to adopt the new address.
func (n *Node) restartOnPort(port int) {
	n.c.T.Helper()
	n.Stop()
	n.Port = port
	n.Start()
	n.c.Await(n.Name+" serves at its new address", n.IsServing)
	time.Sleep(5 * time.Second) // Give the leader time to change Raft's configuration.
}
