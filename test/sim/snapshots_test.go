package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
)

// A lagging node installs a snapshot from the leader while it is still writing an older, local snapshot. If the local
// snapshot completed just after the installation, Raft would treat the local snapshot's index as the end of the log.
func TestLocalSnapshotRacingWithInstallDoesNotRewindLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithOptions(t, 3, Options{OnDisk: true})
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		arm := c.restartWithWriteHook(n3, "finish a snapshot", func() {
			if pollUntil(3*time.Second, func() bool { return n3.Counts().SnapshotsInstalled > 0 }) {
				t.Error("n3 has installed a snapshot while it wrote its own")
			}
			time.Sleep(time.Millisecond) // virtual time
		})
		c.SetRTT(n1, n3, 10*time.Millisecond)
		c.Isolate(n3)
		time.Sleep(6 * time.Second)
		for range 2 {
			for range 5 {
				c.must(n1.Do(fsm.SetMotd{Text: "x"}))
			}
			time.Sleep(time.Second)
			c.must(n1.Inspector().Raft.Snapshot().Error())
		}
		arm()
		own := n3.Inspector().Raft.Snapshot()
		synctest.Wait()
		c.Net.HealAll()
		c.must(own.Error())
		c.Await("n3 installs the leader's snapshot", func() bool { return n3.Counts().SnapshotsInstalled > 0 })
		n2.Crash()
		c.mustAcceptCommand(n1, 15*time.Second)
	})
}

// An isolated leader appends entries that are never committed. After reconnecting it receives a snapshot that ends
// before, at or after the last of these entries. It must discard the entries and keep running.
func TestSnapshotReplacesUncommittedTailOfDeposedLeader(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	// Each event happens before the next append, while Raft still caches the last index of the discarded log.
	events := map[string]func(c *Cluster, old, next *Node){
		"nothing": func(*Cluster, *Node, *Node) {},
		"an election": func(c *Cluster, old, next *Node) {
			next.Crash()
			c.mustAcceptCommand(old, 15*time.Second)
			next.Start()
		},
		"more snapshots": func(c *Cluster, old, next *Node) {
			c.Isolate(old)
			time.Sleep(longPartition) // virtual time
			c.must(old.Inspector().Raft.Snapshot().Error())
			compactUpTo(c, next, next.Inspector().Raft.LastIndex()+20)
			c.Net.HealAll()
		},
	}
	for what, event := range events {
		for _, extraEntries := range []int{-3, 0, 3} {
			t.Run(fmt.Sprintf("%d entries beyond it and then %s", extraEntries, what), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { testSnapshotReplacesTail(t, extraEntries, event) })
			})
		}
	}
}

// testSnapshotReplacesTail sends a snapshot to a deposed leader whose log extends extraEntries past the snapshot's
// index.
func testSnapshotReplacesTail(t *testing.T, extraEntries int, event func(c *Cluster, old, next *Node)) {
	c := NewWithOptions(t, 3, Options{OnDisk: true})
	defer c.Close()
	old := c.Leader()
	end := uint64(int(deposeWithUncommittedTail(c, old)) - extraEntries)
	next := c.Leader()
	compactUpTo(c, next, end)
	for _, other := range c.Others(old) {
		c.SetRTT(old, other, 10*time.Millisecond) // without latency, endlessly rejected appends would keep virtual time from advancing
	}
	c.Net.HealAll()
	if !pollUntil(time.Minute, func() bool { return old.Inspector().Raft.AppliedIndex() >= end }) || !old.Running() {
		t.Fatalf("it has not installed the snapshot, or has ended: %v", old.Err)
	}
	synctest.Wait()
	if first := old.FirstIndex(); first != 0 {
		t.Errorf("it has kept its log, from entry %d", first)
	}

	event(c, old, next)
	c.mustAcceptCommand(old, 15*time.Second)
	awaitSameState(t, c)
	old.Crash()
	old.Start()
	c.mustAcceptCommand(old, 15*time.Second)
	awaitSameState(t, c)
}

// longPartition is the duration of a partition in these tests. It is long enough for stalled appends to time out, for
// a new leader to be elected, and then for the isolated node's lease to expire.
const longPartition = 16 * time.Second

// deposeWithUncommittedTail cuts a leader off and lets it append entries. It returns the index of the last one.
func deposeWithUncommittedTail(c *Cluster, leader *Node) uint64 {
	c.Isolate(leader)
	r := leader.Inspector().Raft
	for range 80 {
		r.Barrier(0)
	}
	time.Sleep(longPartition) // virtual time
	return r.LastIndex()
}

// compactUpTo makes a leader compact its log. This requires two snapshots, and the second is taken at the given
// index.
func compactUpTo(c *Cluster, leader *Node, end uint64) {
	r := leader.Inspector().Raft
	for _, index := range []uint64{end - 10, end} {
		for r.LastIndex() < index {
			c.must(r.Barrier(0).Error())
		}
		c.must(r.Snapshot().Error())
	}
}
