package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

const renewalInterval = ttl / fsm.RenewalsPerTTL

// entriesInRounds returns how many entries the cluster commits in the given number of rounds of renewals.
func entriesInRounds(c *Cluster, rounds int) int {
	leader := c.Leader()
	before := leader.startedRaft.LastIndex()
	time.Sleep(time.Duration(rounds) * renewalInterval)
	return int(leader.startedRaft.LastIndex() - before)
}

// setAllRTTs gives every link of the cluster the same round-trip time.
func setAllRTTs(c *Cluster, roundTrip time.Duration) {
	for _, a := range c.Nodes {
		for _, b := range c.Others(a) {
			c.SetRTT(a, b, roundTrip)
		}
	}
}

// leaseOf returns the lease of a node, as the observer has applied it.
func leaseOf(observer, n *Node) (inc lease.Incarnation) {
	observer.View(func(s *fsm.State) {
		m, _ := s.Members().Member(n.ID)
		inc, _ = s.Lease().Incarnation(m.Incarnation)
	})
	return inc
}

// sleepIntoRound sleeps until the offset after the beginning of the next round of renewals.
func sleepIntoRound(leader *Node, offset time.Duration) {
	leader.c.must(leader.Do(fsm.SetMotd{Text: time.Now().String()}))
	var now id.Time
	leader.View(func(s *fsm.State) { now = s.Time() })
	time.Sleep(renewalInterval - time.Duration(now)*time.Microsecond%renewalInterval + offset)
}

func TestRenewalsShareAnEntry(t *testing.T) {
	const rounds = 6
	for _, tc := range []struct {
		name       string
		nodes      int
		prepare    func(*Cluster)
		maxEntries int
	}{
		{"three nodes", 3, func(*Cluster) {}, rounds},
		{"five nodes", 5, func(*Cluster) {}, rounds},
		{"wall clocks that disagree", 3, func(c *Cluster) {
			c.Nodes[1].Clock.Skew(time.Hour + 1100*time.Millisecond)
			c.Nodes[2].Clock.Skew(-1100 * time.Millisecond)
		}, rounds},
		{"three far sites", 3, func(c *Cluster) { setAllRTTs(c, 150*time.Millisecond) }, rounds * 3 / 2},
		{"five far sites", 5, func(c *Cluster) { setAllRTTs(c, 150*time.Millisecond) }, rounds * 2},
		{"slow disks", 3, func(c *Cluster) {
			for _, n := range c.Nodes {
				n.SetDiskLatency(200 * time.Millisecond)
			}
		}, rounds},
		{"after a restart of the leader", 3, func(c *Cluster) {
			leader := c.Leader()
			sleepIntoRound(leader, time.Second)
			leader.Crash()
			time.Sleep(time.Second)
			leader.Start()
		}, rounds},
		{"after a node has died", 3, func(c *Cluster) {
			c.Others(c.Leader())[0].Crash()
			time.Sleep(ttl)
		}, rounds},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.name != "three nodes" {
				long.SkipIfShort(t, "it simulates many rounds of renewals")
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := New(t, tc.nodes)
				defer c.Close()
				tc.prepare(c)
				time.Sleep(ttl)
				sleepIntoRound(c.Leader(), renewalInterval/2)
				if got := entriesInRounds(c, rounds); got < rounds || got > tc.maxEntries {
					t.Errorf("%d entries in %d rounds, want at most %d", got, rounds, tc.maxEntries)
				}
			})
		})
	}
}

// withHeldRenewals runs test 50 ms into a round in which the leader holds renewals, because one of five nodes has
// just crashed. The nodes in live are followers.
func withHeldRenewals(t *testing.T, test func(t *testing.T, leader *Node, live []*Node)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 5)
		defer c.Close()
		leader := c.Leader()
		followers := c.Others(leader)
		mustClaimNick(t, followers[1], alice, "alice")
		sleepIntoRound(leader, time.Second)
		followers[0].Crash()
		before := leaseOf(leader, followers[1])
		sleepIntoRound(leader, 50*time.Millisecond)
		if leaseOf(leader, followers[1]) != before {
			t.Fatal("the renewals are not held")
		}
		test(t, leader, followers[1:])
	})
}

func TestCommandDoesNotWaitForHeldRenewals(t *testing.T) {
	withHeldRenewals(t, func(t *testing.T, leader *Node, live []*Node) {
		before, began := leaseOf(leader, live[0]), time.Now()
		leader.c.must(leader.Do(fsm.SetMotd{Text: "at once"}))
		if took := time.Since(began); took > 5*time.Millisecond {
			t.Errorf("the command took %v", took)
		}
		if leaseOf(leader, live[0]).Counter != before.Counter+1 {
			t.Error("the command has overtaken a renewal")
		}
	})
}

func TestHeldRenewalsAreResentToTheNextLeader(t *testing.T) {
	for name, depose := range map[string]func(leader, next *Node){
		"handover": func(leader, next *Node) { leader.c.must(leader.Lead(leader.c.T.Context(), next.ID)) },
		"crash":    func(leader, _ *Node) { leader.Crash() },
	} {
		t.Run(name, func(t *testing.T) {
			withHeldRenewals(t, func(t *testing.T, leader *Node, live []*Node) {
				before := leaseOf(live[0], live[0])
				depose(leader, live[1])
				leader.c.Await("the next leader has started", func() bool { return leaseOf(live[0], live[0]) != before })
				time.Sleep(20 * time.Millisecond)
				if got := leaseOf(live[0], live[0]); got.Counter <= before.Counter {
					t.Errorf("the lease is %+v, and was %+v", got, before)
				}
			})
		})
	}
}

// The node dies after it has sent a renewal that the leader holds for the longest time.
func TestHeldRenewalOfDeadNodeExpiresOnTime(t *testing.T) {
	long.SkipIfShort(t, "it simulates many rounds of renewals")
	withHeldRenewals(t, func(t *testing.T, leader *Node, live []*Node) {
		sent := time.Now().Add(-50 * time.Millisecond)
		live[0].Crash()
		time.Sleep(time.Until(sent.Add(ttl)))
		if !leader.nickHeldCondition("alice")() {
			t.Error("the lease has ended early")
		}
		time.Sleep(200 * time.Millisecond)
		leader.c.must(leader.Do(fsm.SetMotd{Text: "the leader reads its clock just before the deadline"}))
		time.Sleep(70 * time.Millisecond)
		if leader.nickHeldCondition("alice")() {
			t.Error("the lease has outlasted its TTL and the hold")
		}
	})
}

// A new leader continues cluster time from the last entry, so the next round comes late.
func TestRenewalDoesNotWaitForPausedClusterTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		n := c.Others(leader)[0]
		time.Sleep(renewalInterval)
		sleepIntoRound(leader, 3*time.Second)
		before := leaseOf(n, n)
		late := time.Now().Add(renewalInterval - 3*time.Second + 370*time.Millisecond) // a step and a hold
		c.must(leader.Lead(t.Context(), n.ID))
		time.Sleep(50 * time.Millisecond)
		c.must(n.Do(fsm.SetMotd{Text: "the nodes learn the new leader's time"}))
		time.Sleep(time.Until(late))
		if got := leaseOf(n, n); got.Counter == before.Counter {
			t.Errorf("the lease was not renewed: %+v", got)
		}
	})
}

func TestHoldsKeepNodesServingAtTheShortestTTL(t *testing.T) {
	long.SkipIfShort(t, "it simulates many rounds of renewals")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		setAllRTTs(c, 150*time.Millisecond)
		for _, n := range c.Nodes {
			n.SetDiskLatency(100 * time.Millisecond)
		}
		time.Sleep(2 * ttl) // the timeouts adapt
		setDurationSetting(t, c.Leader(), setting.KeepaliveInterval, time.Second)
		setDurationSetting(t, c.Leader(), setting.LeaseTTL, 3*time.Second)
		time.Sleep(3 * time.Second) // the last renewal may be older than the new TTL
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			for _, n := range c.Nodes {
				if !n.IsServing() {
					t.Fatalf("%s is %+v", n.Name, n.Health())
				}
			}
		}
	})
}
