package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/lease"
	"moniker/transport/memnet"
)

// With one node down, the leader needs the answers of a follower that answers nothing while it writes.
func TestUnevenDisksCauseNoElections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Others(leader)[0].Crash()
		for _, n := range c.Nodes {
			n.UnevenDisk(10, time.Second)
		}
		term := leader.Counts().Term
		for range 150 {
			c.mustAccept(leader, 15*time.Second)
		}
		stillLeads(t, c, leader, term)
	})
}

func TestDistantNodeKeepsUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		distant := c.Others(leader)[0]
		c.Distance(leader, distant, 150*time.Millisecond)
		seat, _ := must(t, leader, alice, "alice")
		const perSecond = 700
		for range 3 * perSecond {
			say(seat, "hello")
			time.Sleep(time.Second / perSecond) // virtual time
		}
		if lacks := leader.Inspector().Raft.LastIndex() - distant.Inspector().Raft.LastIndex(); lacks > perSecond/2 {
			t.Errorf("the distant node lacks %d entries", lacks)
		}
	})
}

func TestLeaderThatCannotBeDialledHandsOver(t *testing.T) {
	t.Parallel()
	for _, policy := range []memnet.Firewall{memnet.Reject, memnet.Drop} {
		synctest.Test(t, func(t *testing.T) {
			c := nearby(t, 3)
			defer c.Close()
			leader := c.Leader()
			others := c.Others(leader)
			must(t, others[0], alice, "alice")
			term := leader.Counts().Term
			c.Net.SetFirewall(leader.Name, policy)
			time.Sleep(30 * time.Second) // virtual time
			for _, n := range others {
				c.mustAccept(n, time.Second)
				if got := n.Counts(); got.TimesReadOnly != 0 || got.Term != term+1 || n.Of("alice").State != lease.Held {
					t.Errorf("%s was read-only %d times, has seen %d elections, and has %+v", n.Name, got.TimesReadOnly, got.Term-term, n.Of("alice"))
				}
			}
		})
	}
}

// One follower hears the leader, and so refuses the pre-votes of the other.
func TestLeaderThatCannotBeDialledAndReachesOneFollowerHandsOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Net.SetFirewall(leader.Name, memnet.Reject)
		c.Net.Cut(leader.Name, c.Others(leader)[0].Name)
		for _, n := range c.Others(leader) {
			c.mustAccept(n, 10*time.Second)
		}
	})
}

// The successor needs the vote of the slow node, so its time-outs are longer than the leader's. The former leader
// must not take the election from it meanwhile.
func TestLeaderThatCannotBeDialledHandsOverToASlowMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		leader := c.Leader()
		fast, slow := c.Others(leader)[0], c.Others(leader)[1]
		slow.SlowDisk(500 * time.Millisecond)
		time.Sleep(30 * time.Second) // virtual time, in which the disk is measured
		c.Net.SetFirewall(leader.Name, memnet.Reject)
		c.Net.Cut(leader.Name, slow.Name)
		c.Await("the fast node leads and serves", func() bool { return fast.Counts().Leads == 1 && fast.Serves() })
	})
}

func TestLeadSucceedsOnALeaderThatCannotBeDialled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Net.SetFirewall(leader.Name, memnet.Reject)
		c.must(leader.Lead(t.Context(), c.Others(leader)[0].ID))
	})
}

func TestRestartOfTheLeadersProxyCausesNoElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 3)
		defer c.Close()
		leader := c.Leader()
		term := leader.Counts().Term
		for range 4 { // each at another moment of the leader's rounds
			c.Net.SetFirewall(leader.Name, memnet.Reject)
			time.Sleep(2 * time.Second) // virtual time
			c.Net.HealAll()
			time.Sleep(4500 * time.Millisecond)
		}
		stillLeads(t, c, leader, term)
	})
}

func TestNodeWithoutALeaderReportsWrongNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		book := &logbook{}
		c := NewLogged(t, 2, nil, book.of)
		defer c.Close()
		c.Nodes[1].Crash()
		c.DNS.Point("n2", "n1")
		book.has(c, c.Nodes[0], "If it has moved there, start it with --advertise-peer n2:7201")
		c.DNS.SetDown(true)
		book.has(c, c.Nodes[0], `n2 at n2:7201 \(that name does not resolve\)`)
	})
}

// The follower could not be elected, because it would have to dial the leader for its vote.
func TestLeaderThatCannotBeDialledStaysIfItIsNeeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nearby(t, 2)
		defer c.Close()
		leader := c.Leader()
		term := leader.Counts().Term
		c.Net.SetFirewall(leader.Name, memnet.Reject)
		for _, want := range []string{"waiting", "read-only"} {
			time.Sleep(8 * time.Second) // virtual time
			if degraded := leader.Status(t.Context()).Degraded(); len(degraded) != 1 || degraded[0].State() != want {
				t.Errorf("the degraded voters are %+v, want one that is %s", degraded, want)
			}
		}
		stillLeads(t, c, leader, term)
		c.mustAccept(leader, time.Second)
	})
}

func TestLeaderIsElectedWithoutDNS(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*DNS){
		"down":   func(d *DNS) { d.SetDown(true) },
		"silent": func(d *DNS) { d.SetDelay(time.Hour) },
		"wrong": func(d *DNS) {
			d.Point("n2", "n1")
			d.Point("n3", "elsewhere")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := nearby(t, 3)
				defer c.Close()
				time.Sleep(6 * time.Second) // virtual time, in which all nodes dial each other
				fault(&c.DNS)
				leader := c.Leader()
				leader.Crash()
				c.mustAccept(c.Others(leader)[0], 5*time.Second)

				c.crashAll()
				for _, n := range c.Nodes {
					n.Start()
				}
				for _, n := range c.Nodes {
					c.mustAccept(n, 15*time.Second)
				}
			})
		})
	}
}
