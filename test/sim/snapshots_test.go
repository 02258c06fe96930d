package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
)

// A node that is behind writes a snapshot, and is sent a newer one meanwhile. If its own ended just after the
// install, raft would take the older index for the end of its log.
func TestOwnSnapshotDoesNotPutTheLogBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWith(t, 3, Options{OnDisk: true})
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		arm := c.onNextWrite(n3, "finish a snapshot", func() {
			if catch(3*time.Second, func() bool { return n3.Counts().SnapshotsInstalled > 0 }) {
				t.Error("n3 has installed a snapshot while it wrote its own")
			}
			time.Sleep(time.Millisecond) // virtual time
		})
		c.Distance(n1, n3, 10*time.Millisecond)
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
		c.mustAccept(n1, 15*time.Second)
	})
}

// A leader that is cut off appends entries that are never committed. They may reach as far as the snapshot that it
// is sent when it is back, or further. It must drop them and keep running.
func TestSnapshotReplacesTheTailOfADeposedLeader(t *testing.T) {
	t.Parallel()
	// What happens before the next append, while raft remembers the end of the discarded log.
	events := map[string]func(c *Cluster, old, next *Node){
		"nothing": func(*Cluster, *Node, *Node) {},
		"an election": func(c *Cluster, old, next *Node) {
			next.Crash()
			c.mustAccept(old, 15*time.Second)
			next.Start()
		},
		"more snapshots": func(c *Cluster, old, next *Node) {
			c.Isolate(old)
			time.Sleep(longCut) // virtual time
			c.must(old.Inspector().Raft.Snapshot().Error())
			compactUpTo(c, next, next.Inspector().Raft.LastIndex()+20)
			c.Net.HealAll()
		},
	}
	for what, event := range events {
		for _, beyond := range []int{-3, 0, 3} {
			t.Run(fmt.Sprintf("%d entries beyond it and then %s", beyond, what), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { replaceTail(t, beyond, event) })
			})
		}
	}
}

// replaceTail sends a snapshot to a deposed leader whose log ends so many entries beyond it.
func replaceTail(t *testing.T, beyond int, event func(c *Cluster, old, next *Node)) {
	c := NewWith(t, 3, Options{OnDisk: true})
	defer c.Close()
	old := c.Leader()
	end := uint64(int(deposeWithTail(c, old)) - beyond)
	next := c.Leader()
	compactUpTo(c, next, end)
	for _, other := range c.Others(old) {
		c.Distance(old, other, 10*time.Millisecond) // or appends that are refused for ever would stop the clock
	}
	c.Net.HealAll()
	if !catch(time.Minute, func() bool { return old.Inspector().Raft.AppliedIndex() >= end }) || !old.Running() {
		t.Fatalf("it has not installed the snapshot, or has ended: %v", old.Err)
	}
	synctest.Wait()
	if first := old.FirstIndex(); first != 0 {
		t.Errorf("it has kept its log, from entry %d", first)
	}

	event(c, old, next)
	c.mustAccept(old, 15*time.Second)
	sameState(t, c)
	old.Crash()
	old.Start()
	c.mustAccept(old, 15*time.Second)
	sameState(t, c)
}

// longCut outlasts the appends that wait in a link, and an election together with the lease of the node that is cut off.
const longCut = 16 * time.Second

// deposeWithTail cuts a leader off and lets it append entries. It returns the index of the last one.
func deposeWithTail(c *Cluster, leader *Node) uint64 {
	c.Isolate(leader)
	r := leader.Inspector().Raft
	for range 80 {
		r.Barrier(0)
	}
	time.Sleep(longCut) // virtual time
	return r.LastIndex()
}

// compactUpTo makes a leader shorten its log. That takes two snapshots, of which the second ends at end.
func compactUpTo(c *Cluster, leader *Node, end uint64) {
	r := leader.Inspector().Raft
	for _, index := range []uint64{end - 10, end} {
		for r.LastIndex() < index {
			c.must(r.Barrier(0).Error())
		}
		c.must(r.Snapshot().Error())
	}
}
