package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/fsm/setting"
)

// upgrade restarts a node of an older release with the current one.
func (n *Node) upgrade() {
	n.Stop()
	n.Level = fsm.Newest
	n.LevelUnknown = true
	n.Start()
}

func hasClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// awaitReady waits until the nodes are ready. It fails if one of them admits users below fsm.Oldest meanwhile.
func (c *Cluster) awaitReady(nodes ...*Node) {
	c.T.Helper()
	c.Await("the nodes are ready", func() bool {
		ready := true
		for _, n := range nodes {
			if hasClosed(n.Admits()) && n.featureLevel() < fsm.Oldest {
				c.T.Fatalf("%s admits users at level %d", n.Name, n.featureLevel())
			}
			ready = ready && hasClosed(n.Ready())
		}
		return ready
	})
}

// requireWaiting lets a minute pass, and checks that the node still admits no users and gives the reason.
func (c *Cluster) requireWaiting(n *Node, reason string) {
	c.T.Helper()
	<-time.After(time.Minute)
	if hasClosed(n.Admits()) || hasClosed(n.Ready()) {
		c.T.Fatalf("%s admits users at level %d", n.Name, n.featureLevel())
	}
	if counts := n.Counts(); counts.HealthState == 0 || counts.Ready != 0 {
		c.T.Fatalf("the metrics of %s say that it serves, so no alert rings", n.Name)
	}
	if got := n.Status(c.T.Context()).Awaits; !strings.Contains(got, reason) {
		c.T.Fatalf("%s waits because %q, want %q", n.Name, got, reason)
	}
}

func TestOldDataIsRaisedWhenLastNodeIsUpgraded(t *testing.T) {
	t.Parallel()
	for level := uint64(1); level < fsm.Oldest; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := NewAtFeatureLevel(t, 3, level)
				defer c.Close()
				c.Nodes[0].upgrade()
				c.requireWaiting(c.Nodes[0], "also runs on n2, n3.")
				c.Nodes[1].upgrade()
				c.requireWaiting(c.Nodes[0], "also runs on n3.")
				c.Nodes[2].upgrade()
				c.awaitReady(c.Nodes...)
				for _, n := range c.Nodes {
					if got, reason := n.featureLevel(), n.Awaits(); got != fsm.Oldest || reason != "" {
						t.Errorf("%s is at level %d, and waits because %q", n.Name, got, reason)
					}
				}
			})
		})
	}
}

func TestLostMemberHoldsBackOldDataUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewAtFeatureLevel(t, 3, 1)
		defer c.Close()
		first, second, lost := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		lost.Crash()
		second.Crash()
		first.upgrade()
		c.requireWaiting(first, "may be from an older release. Start this release on n2, n3")
		second.upgrade()
		c.requireWaiting(first, "also runs on n3. A node of an older release may show as unreachable although it runs. If a node is lost for good")
		c.must(first.Do(fsm.RemoveMember{Node: lost.ID}))
		c.awaitReady(first, second)
	})
}

func TestNodeThatJoinsOldDataAdmitsNoUsers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewAtFeatureLevel(t, 2, 3)
		defer c.Close()
		c.Nodes[0].upgrade()
		c.Await("n1 has registered", c.Nodes[0].IsServing)
		late := c.addNode("n3")
		late.Level = fsm.Newest
		late.LevelUnknown = true
		c.addToMembership(late, member.Voter)
		late.Start()
		c.requireWaiting(late, "also runs on n2.")
		c.Nodes[1].upgrade()
		c.awaitReady(c.Nodes...)
	})
}

func TestRaiseOfOldDataSurvivesCrashAtAnyMoment(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				c := NewAtFeatureLevel(t, 3, 1+seed%(fsm.Oldest-1))
				defer c.Close()
				c.must(c.Nodes[0].Do(fsm.SetSetting{Name: setting.LimitRooms, Value: 17}))
				for _, n := range c.Nodes {
					n.slow = writeLatency{base: 20 * time.Millisecond} // so that a crash can fall into the raise
					n.upgrade()
				}
				for range 6 {
					<-time.After(time.Duration(random.Int64N(int64(400 * time.Millisecond))))
					n := c.Nodes[random.IntN(len(c.Nodes))]
					n.Crash()
					n.Start()
				}
				c.awaitReady(c.Nodes...)
				for _, n := range c.Nodes {
					if got := fsm.Query(n.View, func(s *fsm.State) int64 { return s.Settings().Get(setting.LimitRooms) }); got != 17 {
						t.Errorf("%s has the limit %d", n.Name, got)
					}
				}
			})
		})
	}
}
