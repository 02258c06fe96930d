package sim

import (
	"cmp"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// nearby returns a cluster with round trips of 2 ms.
func nearby(t *testing.T, nodes int) *Cluster {
	c := New(t, nodes)
	for _, a := range c.Nodes {
		for _, b := range c.Others(a) {
			c.Distance(a, b, 2*time.Millisecond)
		}
	}
	return c
}

// untilNextPost returns how long a post through a follower takes that is sent at the moment of a fault,
// and how many terms begin meanwhile.
func untilNextPost(t *testing.T, c *Cluster, leader *Node, fault func()) (time.Duration, int64) {
	t.Helper()
	var follower *Node
	for _, n := range c.Others(leader) {
		if n.Running() {
			follower = n
		}
	}
	seat, _ := must(t, follower, "SHA256:alice", "alice")
	time.Sleep(3 * time.Second) // virtual time, in which the followers connect to each other
	term, began := follower.Counts().Term, time.Now()
	fault()
	if o := <-say(seat, "hello"); o.err != nil {
		t.Fatal(o.err)
	}
	return time.Since(began), follower.Counts().Term - term
}

func TestKilledLeaderIsReplacedInAFewRoundTrips(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			c := nearby(t, nodes)
			defer c.Close()
			for range 3 { // also with nodes that have a past
				leader := c.Leader()
				if took, terms := untilNextPost(t, c, leader, leader.Crash); took > 60*time.Millisecond || terms != 1 {
					t.Errorf("%d nodes: the post took %v and %d elections", nodes, took, terms)
				}
				leader.Start()
				c.Await("it serves again", leader.Serves)
			}
		})
	}
}

// A former leader has idle connections to processes that have ended since.
func TestKilledLeaderIsReplacedAfterARollingRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		byID := slices.SortedFunc(slices.Values(c.Nodes), func(a, b *Node) int { return cmp.Compare(a.ID, b.ID) })
		next, voter, leader := byID[0], byID[1], byID[2] // the lowest id stands
		for _, n := range []*Node{next, leader} {
			if _, err := lead(n, n); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // virtual time
		}
		voter.Stop()
		voter.Start()
		c.Await("it serves again", voter.Serves)
		if took, terms := untilNextPost(t, c, leader, leader.Crash); took > 60*time.Millisecond || terms != 1 {
			t.Errorf("the post took %v and %d elections", took, terms)
		}
	})
}

func TestKilledLeaderIsReplacedWhileAnotherVoterIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 5)
		defer c.Close()
		leader := c.Leader()
		down := c.Others(leader)[0]
		c.Isolate(down)
		down.Crash()
		if took, terms := untilNextPost(t, c, leader, leader.Crash); took > 80*time.Millisecond || terms != 1 {
			t.Errorf("the post took %v and %d elections", took, terms)
		}
	})
}

// While one follower stores its new term, the other must not take it for a mere voter.
func TestSlowVoteDoesNotSplitTheElection(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			c := nearby(t, nodes)
			defer c.Close()
			for _, n := range c.Nodes {
				n.SlowDisk(15 * time.Millisecond)
			}
			leader := c.Leader()
			untilNextPost(t, c, leader, func() { c.Isolate(leader) })
			var stood int64
			for _, n := range c.Others(leader) {
				stood += n.Counts().Failovers
			}
			if stood > 1 {
				t.Errorf("%d nodes: %d stood for election", nodes, stood)
			}
		})
	}
}

// Raft's own random time-out may make a follower a candidate first, and then decides. That is rare.
func TestSilentLeaderIsReplacedAfterOneTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		var late []time.Duration
		const rounds = 8
		for range rounds {
			leader := c.Leader()
			switch took, _ := untilNextPost(t, c, leader, func() { c.Isolate(leader) }); {
			case took < 240*time.Millisecond: // the last heartbeat was at most 60 ms before the cut
				t.Errorf("the leader was replaced after only %v", took)
			case took > 360*time.Millisecond:
				late = append(late, took)
			}
			c.Net.HealAll()
			c.Await("it serves again", leader.Serves)
		}
		if len(late) > 2 {
			t.Errorf("of %d posts, these were late: %v", rounds, late)
		}
	})
}

func TestOneBrokenLinkDeposesNoLeader(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(c *Cluster, leader, follower *Node){
		"from the leader": func(c *Cluster, leader, follower *Node) { c.Net.Cut(leader.Name, follower.Name) },
		"to the leader":   func(c *Cluster, leader, follower *Node) { c.Net.Cut(follower.Name, leader.Name) },
		"to all nodes":    func(c *Cluster, _, follower *Node) { c.Isolate(follower) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := nearby(t, 3)
				defer c.Close()
				leader := c.Leader()
				term := leader.Counts().Term
				for _, follower := range c.Others(leader) {
					harm(c, leader, follower)
					time.Sleep(3 * time.Second) // virtual time
					c.Net.HealAll()
					time.Sleep(2 * time.Second)
				}
				stillLeads(t, c, leader, term)
			})
		})
	}
}

// A follower records a contact only after it has stored the entries. A write that takes long must not
// make the leader seem silent. The leader steps down then, because it is not answered, but it may lead again.
func TestFollowersOwnDiskIsNoSilenceOfTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, _ := must(t, leader, "SHA256:alice", "alice")
		hangs, cut := c.Others(leader)[0], c.Others(leader)[1]
		c.Net.Cut(leader.Name, cut.Name)
		release := hangs.HangDisk()
		defer release()
		say(seat, "hello")
		time.Sleep(2 * time.Second) // virtual time
		if n := hangs.Counts().Failovers + cut.Counts().Failovers; n != 0 {
			t.Errorf("%d followers stood for election", n)
		}
	})
}

func stillLeads(t *testing.T, c *Cluster, leader *Node, term int64) {
	t.Helper()
	for _, n := range c.Nodes {
		if got := n.Counts(); got.Term != term || got.Failovers != 0 {
			t.Errorf("%s is in term %d after %d failovers; %s led in term %d", n.Name, got.Term, got.Failovers, leader.Name, term)
		}
	}
}
