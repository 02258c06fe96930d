package sim

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/member"
)

// featureLevel returns the feature level that a node has applied.
func (n *Node) featureLevel() (level uint64) {
	n.View(func(s *fsm.State) { level = s.Level() })
	return level
}

// raiseFeatureLevel raises the feature level through the node.
func (n *Node) raiseFeatureLevel(level uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return n.RaiseLevel(ctx, level, alice)
}

func TestNewClusterStartsAtNewestFeatureLevel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		if got := c.Nodes[0].featureLevel(); got != fsm.Newest {
			t.Errorf("it is at level %d", got)
		}
	})
}

// The nodes are restarted one at a time with support for a higher feature level, as in a rolling upgrade.
func TestFeatureLevelCanBeRaisedOnceAllNodesSupportIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewAtFeatureLevel(t, 3, 1)
		defer c.Close()
		for i, n := range c.Nodes {
			if err := n.raiseFeatureLevel(2); !errors.Is(err, cluster.ErrHeldBack) {
				t.Fatalf("with %d new nodes the answer is %v", i, err)
			}
			if possible, _, _ := n.Status(t.Context()).Levels(); possible != 1 {
				t.Fatalf("with %d new nodes level %d is possible", i, possible)
			}
			n.Stop()
			n.Level = 2
			n.Start()
			c.Await(n.Name+" serves", n.IsServing)
		}
		c.Leader()
		c.must(c.Nodes[1].Read(t.Context())) // the node may not have applied the last node's registration yet
		st := c.Nodes[1].Status(t.Context())
		if possible, newest, behind := st.Levels(); st.Level != 1 || possible != 2 || newest != 2 || len(behind) != 0 {
			t.Fatalf("at level %d, %d of %d are possible, behind are %+v", st.Level, possible, newest, behind)
		}
		for _, n := range c.Nodes { // covers the leader, the followers and repeated requests
			c.must(n.raiseFeatureLevel(2))
			if n.featureLevel() != 2 {
				t.Errorf("%s is at level %d", n.Name, n.featureLevel())
			}
		}
	})
}

// A node that runs an older release has been removed, but the quorum still needs its vote. The feature level must not
// be raised yet, because the old node would stop on reaching a level that it does not support.
func TestOutdatedVoterPendingRemovalBlocksFeatureLevelUpgrade(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewAtFeatureLevel(t, 3, 1)
		defer c.Close()
		old := c.Others(c.Leader())[0]
		rest := c.Others(old)
		for _, n := range rest {
			n.Stop()
			n.Level = 2
			n.Start()
			c.Await(n.Name+" serves", n.IsServing)
		}
		rest[1].Crash()
		c.Await("it serves", rest[0].IsServing)
		c.must(rest[0].Do(fsm.RemoveMember{Node: old.ID}))
		if err := rest[0].raiseFeatureLevel(2); !errors.Is(err, cluster.ErrHeldBack) {
			t.Fatalf("the answer is %v", err)
		}
		rest[1].Start()
		c.Await("the old node has stopped", func() bool { return !old.Running() })
		c.must(rest[0].raiseFeatureLevel(2))
	})
}

func TestRaisingFeatureLevelRequiresQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewAtFeatureLevel(t, 3, 1)
		defer c.Close()
		alone := c.Leader()
		c.Isolate(alone)
		if err := alone.raiseFeatureLevel(2); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("the answer is %v", err)
		}
	})
}

// TestOutdatedNodeIsRefusedWithoutConsumingJoinToken checks that a node whose release is too old cannot join, and
// that its join token still works after the node is upgraded.
func TestOutdatedNodeIsRefusedWithoutConsumingJoinToken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		late := c.addNode("n2")
		token, cmd, err := cluster.NewToken(member.Voter, time.Hour, "")
		c.must(err)
		c.must(c.Nodes[0].Do(cmd))
		join := func(level uint64) error {
			late.Level = level
			_, err := cluster.Join(t.Context(), c.Net.Host("n2"), c.Nodes[0].addr(), token, late.key, late.joinRequestInfo())
			return err
		}
		if err := join(1); err == nil || !strings.Contains(err.Error(), "install the release of n1") {
			t.Fatalf("the answer is %v", err)
		}
		c.must(join(fsm.Newest))
	})
}
