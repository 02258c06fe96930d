package sim

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/test/support/long"
)

// An idle leader answers most of Raft's appends itself, with the follower's last response. The tests in this file check
// that those answers hide no fault.

// idleFor waits until the leader repeats its appends. Each trial ends at another moment between two heartbeats.
func idleFor(trial int) { time.Sleep(500*time.Millisecond + time.Duration(trial)*37*time.Millisecond) } // virtual time

// timeUntil returns how long it takes until ok returns true, to the millisecond.
func timeUntil(t *testing.T, ok func() bool) time.Duration {
	t.Helper()
	began := time.Now()
	for !ok() {
		if time.Since(began) > time.Minute {
			t.Fatal("the wait has taken over a minute")
		}
		time.Sleep(time.Millisecond) // virtual time
	}
	return time.Since(began)
}

func TestIdleLeaderWithoutMajorityStepsDown(t *testing.T) {
	t.Parallel()
	const (
		lease          = 260 * time.Millisecond // Raft's leader lease, and the shortest time between two checks of it
		heartbeat      = 60 * time.Millisecond  // the first heartbeat that fails ends the leader's own answers
		toleratedStall = 5 * time.Second
	)
	for name, row := range map[string]struct {
		fault func(c *Cluster, leader *Node)
		limit time.Duration
	}{
		"the followers crash": {func(c *Cluster, leader *Node) {
			for _, n := range c.Others(leader) {
				n.Crash()
			}
		}, lease + heartbeat},
		"the leader is cut off": {(*Cluster).Isolate, toleratedStall + lease + heartbeat},
	} {
		t.Run(name, func(t *testing.T) {
			var waits []time.Duration
			for trial := range long.Size(1, 4, 60) {
				synctest.Test(t, func(t *testing.T) {
					c := New(t, 3)
					defer c.Close()
					leader := c.Leader()
					idleFor(trial)
					row.fault(c, leader)
					waits = append(waits, timeUntil(t, func() bool { return leader.startedRaft.State() != raft.Leader }))
				})
			}
			slices.Sort(waits)
			t.Logf("median %v, longest %v", waits[len(waits)/2], slices.Max(waits))
			if slices.Max(waits) > row.limit {
				t.Errorf("the leader stayed for %v, want at most %v", slices.Max(waits), row.limit)
			}
		})
	}
}

// Followers wait 300 ms, and the last heartbeat is at most 60 ms old.
func TestShortSilenceOfIdleLeaderCausesNoElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		term := leader.Counts().Term
		for trial := range 12 {
			idleFor(trial)
			c.Isolate(leader)
			time.Sleep(235 * time.Millisecond) // virtual time
			c.Net.HealAll()
		}
		if now := c.Leader().Counts().Term; now != term {
			t.Errorf("the term rose from %d to %d", term, now)
		}
	})
}

// Only the followers' responses are lost, so they elect nobody, and the leader's Raft believes that it has a majority.
func TestIdleLeaderWithoutResponsesConfirmsNoReadAndRenewsNoLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		mustClaimNick(t, leader, alice, "alice")
		idleFor(0)
		for _, n := range c.Others(leader) {
			c.Net.Cut(n.Name, leader.Name)
		}
		commitIndex, stored := leader.startedRaft.CommitIndex(), leader.startedRaft.LastIndex()
		if err := readBarrier(leader, 400*time.Millisecond); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("the read returned %v", err)
		}
		time.Sleep(ttl / 3) // a renewal is due
		if leader.startedRaft.State() != raft.Leader || leader.startedRaft.LastIndex() == stored {
			t.Fatal("the run is inconclusive: the node has not tried to renew its lease as the leader")
		}
		if now := leader.startedRaft.CommitIndex(); now != commitIndex {
			t.Errorf("the commit index rose from %d to %d", commitIndex, now)
		}
		c.Net.HealAll()
	})
}

// A restarted node has forgotten the commit index, and heartbeats do not carry it.
func TestRestartedFollowerOfIdleLeaderLearnsCommitIndexAtOnce(t *testing.T) {
	t.Parallel()
	for trial := range long.Size(1, 3, 20) {
		synctest.Test(t, func(t *testing.T) {
			c := New(t, 3)
			defer c.Close()
			leader := c.Leader()
			follower := c.Others(leader)[0]
			c.must(leader.Do(fsm.SetMotd{Text: "hello"}))
			idleFor(trial)
			follower.Crash()
			committed := leader.startedRaft.CommitIndex()
			follower.Start()
			if took := timeUntil(t, func() bool { return follower.startedRaft.CommitIndex() >= committed }); took > 500*time.Millisecond {
				t.Errorf("trial %d: it took %v", trial, took)
			}
		})
	}
}
