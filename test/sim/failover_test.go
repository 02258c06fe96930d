package sim

import (
	"cmp"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster/store"
)

// newLANCluster returns a cluster with round trips of 2 ms.
func newLANCluster(t *testing.T, nodes int) *Cluster {
	c := New(t, nodes)
	for _, a := range c.Nodes {
		for _, b := range c.Others(a) {
			c.SetRTT(a, b, 2*time.Millisecond)
		}
	}
	return c
}

// measureFailover calls fault and immediately posts through a follower. It returns the latency of the post and the
// number of terms that started meanwhile.
func measureFailover(t *testing.T, c *Cluster, leader *Node, fault func()) (time.Duration, int64) {
	t.Helper()
	var follower *Node
	for _, n := range c.Others(leader) {
		if n.Running() {
			follower = n
		}
	}
	seat, _ := mustClaimNick(t, follower, "SHA256:alice", "alice")
	time.Sleep(3 * time.Second) // Give the followers time to connect to each other.
	term, began := follower.Counts().Term, time.Now()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(fault) // Crash waits for the old leader to step down if it has an entry in flight.
	synctest.Wait()
	if o := <-postAsync(seat, "hello"); o.err != nil {
		t.Fatal(o.err)
	}
	return time.Since(began), follower.Counts().Term - term
}

func TestElectionStoresNoVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		leader := c.Leader()
		measureFailover(t, c, leader, leader.Crash)
		for _, n := range c.Others(leader) {
			if candidate, err := n.disk.Get([]byte("LastVoteCand")); !store.IsMissingKey(err) {
				t.Errorf("%s has stored a vote for %q, %v", n.Name, candidate, err)
			}
		}
	})
}

func TestKilledLeaderIsReplacedWithinFewRoundTrips(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			c := newLANCluster(t, nodes)
			defer c.Close()
			for range 3 { // later iterations include restarted nodes
				leader := c.Leader()
				if took, terms := measureFailover(t, c, leader, leader.Crash); took > 60*time.Millisecond || terms != 1 {
					t.Errorf("%d nodes: the post took %v and %d elections", nodes, took, terms)
				}
				leader.Start()
				c.Await("it serves again", leader.IsServing)
			}
		})
	}
}

// After a rolling restart, the leader is killed. The first node to campaign is a former leader that still holds stale
// connections from before a peer's restart.
func TestKilledLeaderIsReplacedAfterRollingRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		byID := slices.SortedFunc(slices.Values(c.Nodes), func(a, b *Node) int { return cmp.Compare(a.ID, b.ID) })
		next, voter, leader := byID[0], byID[1], byID[2] // the follower with the lowest ID campaigns first
		for _, n := range []*Node{next, leader} {
			if _, err := transferLeadership(n, n); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // virtual time
		}
		voter.Stop()
		voter.Start()
		c.Await("it serves again", voter.IsServing)
		if took, terms := measureFailover(t, c, leader, leader.Crash); took > 60*time.Millisecond || terms != 1 {
			t.Errorf("the post took %v and %d elections", took, terms)
		}
	})
}

func TestKilledLeaderIsReplacedWhileAnotherVoterIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 5)
		defer c.Close()
		leader := c.Leader()
		down := c.Others(leader)[0]
		c.Isolate(down)
		down.Crash()
		if took, terms := measureFailover(t, c, leader, leader.Crash); took > 80*time.Millisecond || terms != 1 {
			t.Errorf("the post took %v and %d elections", took, terms)
		}
	})
}

// A follower starts an election, but its slow disk takes a while to store the new term. The other followers must
// recognize that it is already a candidate, and must not start competing elections.
func TestSlowDisksDoNotCauseSplitVote(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			c := newLANCluster(t, nodes)
			defer c.Close()
			for _, n := range c.Nodes {
				n.SetDiskLatency(15 * time.Millisecond)
			}
			leader := c.Leader()
			measureFailover(t, c, leader, func() { c.Isolate(leader) })
			var campaigns int64
			for _, n := range c.Others(leader) {
				campaigns += n.Counts().Failovers
			}
			if campaigns > 1 {
				t.Errorf("%d nodes: %d stood for election", nodes, campaigns)
			}
		})
	}
}

// The leader is isolated repeatedly, and must normally be replaced after one timeout. The test tolerates a few slower
// failovers, because Raft's own randomized timeout occasionally starts the election before moniker's faster failover
// does.
func TestSilentLeaderIsReplacedAfterOneTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		var late []time.Duration
		const rounds = 8
		for range rounds {
			leader := c.Leader()
			switch took, _ := measureFailover(t, c, leader, func() { c.Isolate(leader) }); {
			case took < 240*time.Millisecond: // the last heartbeat was at most 60 ms before the cut
				t.Errorf("the leader was replaced after only %v", took)
			case took > 360*time.Millisecond:
				late = append(late, took)
			}
			c.Net.HealAll()
			c.Await("it serves again", leader.IsServing)
		}
		if len(late) > 2 {
			t.Errorf("of %d posts, these were late: %v", rounds, late)
		}
	})
}

func TestBrokenLinkToOneFollowerDoesNotDeposeLeader(t *testing.T) {
	t.Parallel()
	for name, breakLink := range map[string]func(c *Cluster, leader, follower *Node){
		"from the leader": func(c *Cluster, leader, follower *Node) { c.Net.Cut(leader.Name, follower.Name) },
		"to the leader":   func(c *Cluster, leader, follower *Node) { c.Net.Cut(follower.Name, leader.Name) },
		"to all nodes":    func(c *Cluster, _, follower *Node) { c.Isolate(follower) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newLANCluster(t, 3)
				defer c.Close()
				leader := c.Leader()
				term := leader.Counts().Term
				for _, follower := range c.Others(leader) {
					breakLink(c, leader, follower)
					time.Sleep(3 * time.Second) // virtual time
					c.Net.HealAll()
					time.Sleep(2 * time.Second)
				}
				assertLeaderUnchanged(t, c, leader, term)
			})
		})
	}
}

// A follower whose disk hangs must not conclude that the leader has gone silent. The risk exists because Raft records
// contact with the leader only after storing the leader's entries. In this test the leader steps down because it gets
// no responses, but it may be re-elected.
func TestHungFollowerDiskDoesNotTriggerFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, _ := mustClaimNick(t, leader, "SHA256:alice", "alice")
		hangs, cut := c.Others(leader)[0], c.Others(leader)[1]
		c.Net.Cut(leader.Name, cut.Name)
		release := hangs.HangDisk()
		defer release()
		postAsync(seat, "hello")
		time.Sleep(2 * time.Second) // virtual time
		if n := hangs.Counts().Failovers + cut.Counts().Failovers; n != 0 {
			t.Errorf("%d followers stood for election", n)
		}
	})
}

func assertLeaderUnchanged(t *testing.T, c *Cluster, leader *Node, term int64) {
	t.Helper()
	for _, n := range c.Nodes {
		if got := n.Counts(); got.Term != term || got.Failovers != 0 {
			t.Errorf("%s is in term %d after %d failovers; %s led in term %d", n.Name, got.Term, got.Failovers, leader.Name, term)
		}
	}
}
