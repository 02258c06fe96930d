package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/lease"
	"moniker/transport/memnet"
)

// One node is down, so the leader's quorum depends on the remaining follower. That follower occasionally has a slow
// disk write, during which it does not respond.
func TestDiskJitterCausesNoElections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Others(leader)[0].Crash()
		for _, n := range c.Nodes {
			n.SetDiskJitter(10, time.Second)
		}
		term := leader.Counts().Term
		for range 150 {
			c.mustAcceptCommand(leader, 15*time.Second)
		}
		assertLeaderUnchanged(t, c, leader, term)
	})
}

func TestHighLatencyFollowerKeepsUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		distant := c.Others(leader)[0]
		c.SetRTT(leader, distant, 150*time.Millisecond)
		seat, _ := mustClaimNick(t, leader, alice, "alice")
		const perSecond = 700
		for range 3 * perSecond {
			postAsync(seat, "hello")
			time.Sleep(time.Second / perSecond) // virtual time
		}
		if lag := leader.Inspector().Raft.LastIndex() - distant.Inspector().Raft.LastIndex(); lag > perSecond/2 {
			t.Errorf("the distant node lacks %d entries", lag)
		}
	})
}

func TestFirewalledLeaderTransfersLeadership(t *testing.T) {
	t.Parallel()
	for _, policy := range []memnet.Firewall{memnet.Reject, memnet.Drop} {
		synctest.Test(t, func(t *testing.T) {
			c := newLANCluster(t, 3)
			defer c.Close()
			leader := c.Leader()
			others := c.Others(leader)
			mustClaimNick(t, others[0], alice, "alice")
			term := leader.Counts().Term
			c.Net.SetFirewall(leader.Name, policy)
			time.Sleep(30 * time.Second) // virtual time
			for _, n := range others {
				c.mustAcceptCommand(n, time.Second)
				if got := n.Counts(); got.TimesReadOnly != 0 || got.Term != term+1 || n.NickStatus("alice").State != lease.Held {
					t.Errorf("%s was read-only %d times, has seen %d elections, and has %+v", n.Name, got.TimesReadOnly, got.Term-term, n.NickStatus("alice"))
				}
			}
		})
	}
}

// The leader rejects inbound connections and reaches only one follower. That follower still receives heartbeats, so
// it rejects the other follower's pre-votes.
func TestFirewalledLeaderTransfersLeadershipDespiteUnreachableFollower(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Net.SetFirewall(leader.Name, memnet.Reject)
		c.Net.Cut(leader.Name, c.Others(leader)[0].Name)
		for _, n := range c.Others(leader) {
			c.mustAcceptCommand(n, 10*time.Second)
		}
	})
}

// A leader that rejects inbound connections transfers leadership. The successor needs the vote of a slow node, so the
// successor's election timeout is longer than the old leader's. The old leader must not start a competing election in
// the meantime.
func TestFirewalledLeaderTransfersLeadershipDespiteSlowVoter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		leader := c.Leader()
		fast, slow := c.Others(leader)[0], c.Others(leader)[1]
		slow.SetDiskLatency(500 * time.Millisecond)
		time.Sleep(30 * time.Second) // Give the cluster time to measure the disk's latency.
		c.Net.SetFirewall(leader.Name, memnet.Reject)
		c.Net.Cut(leader.Name, slow.Name)
		c.Await("the fast node leads and serves", func() bool { return fast.Counts().Leads == 1 && fast.IsServing() })
	})
}

func TestFirewalledLeaderTransfersLeadershipOnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Net.SetFirewall(leader.Name, memnet.Reject)
		c.must(leader.Lead(t.Context(), c.Others(leader)[0].ID))
	})
}

func TestRestartingProxyInFrontOfLeaderCausesNoElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		leader := c.Leader()
		term := leader.Counts().Term
		for range 4 { // each outage starts at a different phase of the leader's periodic checks
			c.Net.SetFirewall(leader.Name, memnet.Reject)
			time.Sleep(2 * time.Second) // virtual time
			c.Net.HealAll()
			time.Sleep(4500 * time.Millisecond)
		}
		assertLeaderUnchanged(t, c, leader, term)
	})
}

func TestLeaderlessNodeLogsNameResolutionProblems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 2, nil, logs.logger)
		defer c.Close()
		c.Nodes[1].Crash()
		c.DNS.SetRecord("n2", "n1")
		logs.awaitLine(c, c.Nodes[0], "If it has moved there, start it with --advertise-peer n2:7201")
		c.DNS.SetDown(true)
		logs.awaitLine(c, c.Nodes[0], `n2 at n2:7201 \(that name does not resolve\)`)
	})
}

// In a two-node cluster, the leader rejects inbound connections. It must remain leader. If it stepped down, the
// follower could not connect to it to request its vote.
func TestFirewalledLeaderKeepsLeadershipInTwoNodeCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 2)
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
		assertLeaderUnchanged(t, c, leader, term)
		c.mustAcceptCommand(leader, time.Second)
	})
}

func TestLeaderIsElectedWithoutDNS(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*DNS){
		"down":   func(d *DNS) { d.SetDown(true) },
		"silent": func(d *DNS) { d.SetDelay(time.Hour) },
		"wrong": func(d *DNS) {
			d.SetRecord("n2", "n1")
			d.SetRecord("n3", "elsewhere")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newLANCluster(t, 3)
				defer c.Close()
				time.Sleep(6 * time.Second) // Give all nodes time to dial each other.
				fault(&c.DNS)
				leader := c.Leader()
				leader.Crash()
				c.mustAcceptCommand(c.Others(leader)[0], 5*time.Second)

				c.crashAll()
				for _, n := range c.Nodes {
					n.Start()
				}
				for _, n := range c.Nodes {
					c.mustAcceptCommand(n, 15*time.Second)
				}
			})
		})
	}
}
