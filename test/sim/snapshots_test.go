package sim

import (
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
	for what, beyond := range map[string]int{"ends before it": -3, "ends with it": 0, "ends after it": 3} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := NewWith(t, 3, Options{OnDisk: true})
				defer c.Close()
				old := c.Leader()
				tail := deposeWithTail(c, old)
				next := c.Leader()
				end := uint64(int(tail) - beyond)
				snapshotAt(c, next, end-10)
				snapshotAt(c, next, end)

				c.Net.HealAll()
				c.Await("it installs the snapshot or ends", func() bool { return !old.Running() || old.Counts().SnapshotsInstalled > 0 })
				if !old.Running() {
					t.Fatalf("it has ended: %v", old.Err)
				}
				c.mustAccept(old, 15*time.Second)
				if first := old.FirstIndex(); uint64(first) != end+1 {
					t.Errorf("its log begins at %d, and the snapshot ends at %d", first, end)
				}
				sameState(t, c)
				old.Crash()
				old.Start()
				c.mustAccept(old, 15*time.Second)
				sameState(t, c)
			})
		})
	}
}

// deposeWithTail cuts a leader off and lets it append entries. It returns the index of the last one.
func deposeWithTail(c *Cluster, leader *Node) uint64 {
	c.Isolate(leader)
	r := leader.Inspector().Raft
	for range 60 {
		r.Barrier(0)
	}
	time.Sleep(12 * time.Second) // virtual time, in which the appends that are under way time out
	return r.LastIndex()
}

// snapshotAt makes a leader take a snapshot that ends at an index.
func snapshotAt(c *Cluster, leader *Node, index uint64) {
	r := leader.Inspector().Raft
	for r.LastIndex() < index {
		c.must(r.Barrier(0).Error())
	}
	c.must(r.Snapshot().Error())
}
