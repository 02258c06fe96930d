package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/cluster/store"
)

// TestNodeWithOldCopyOfItsDataStops rolls n3's data back to a copy that lacks posts that only n1 and n3 had stored.
// n1 is down, and n2 has been restarted. n3 must stop, because a majority of n2 and n3 would lose those posts.
func TestNodeWithOldCopyOfItsDataStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, nil)
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		seat, _ := mustClaimNick(t, n1, alice, "alice")
		mustPost(t, seat, "before")
		n3.Stop()
		restore := n3.BackUpDisk()
		n3.Start()
		c.Await("n3 serves", n3.IsServing)
		time.Sleep(2 * time.Minute) // Give n2 time to record the progress of n3.
		n2.Crash()
		mustPost(t, seat, "accepted")
		n1.Crash()
		n3.Crash()

		restore()
		n2.Start()
		n3.Start()
		c.Await("n3 stops", func() bool { return !n3.Running() })
		var back cluster.RolledBack
		if !errors.As(n3.Err, &back) || back.Has >= back.Had || back.Witness != "n2" {
			t.Errorf("n3 stopped because: %v", n3.Err)
		}
		var unusable *store.Error
		if !errors.As(n3.Err, &unusable) || !strings.Contains(unusable.Do, "moniker admin node remove n3") {
			t.Errorf("it does not say what to do: %v", n3.Err)
		}
		n1.Start()
		for _, n := range []*Node{n1, n2} {
			c.Await(n.Name+" has what was accepted", func() bool {
				lines := n.lobbyMessages()
				return len(lines) == 2 && lines[1] == "accepted"
			})
		}
	})
}

// Rollback detection must not stop a node whose data is current. The test covers a crash after a snapshot install and
// rolling restarts of all nodes.
func TestNormalRestartsDoNotTriggerRollbackDetection(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, enableFrequentSnapshots)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		talker, _ := mustClaimNick(t, c.Leader(), mallory, "mallory")
		c.Isolate(away)
		for i := range 100 {
			mustPost(t, talker, fmt.Sprint("line ", i))
			time.Sleep(20 * time.Millisecond) // Give the nodes time to take snapshots.
		}
		c.Net.HealAll()
		c.Await("the node that was away has a snapshot", func() bool { return away.Counts().SnapshotsInstalled > 0 })
		away.Crash()
		away.Start()
		c.Await("it serves", away.IsServing)
		for round := range 5 {
			for _, n := range c.Nodes {
				if round%2 == 0 {
					n.Stop()
				} else {
					n.Crash()
				}
				n.Start()
				c.Await(n.Name+" serves", n.IsServing)
			}
		}
		awaitSameState(t, c)
	})
}

// All data directories are replaced with copies that were made while the whole cluster was stopped, as in a restore
// from backup. The nodes were stopped one after another, so the first node's data is the oldest.
func TestClusterStartsFromColdBackupOfAllNodes(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, enableFrequentSnapshots)
		defer c.Close()
		postMessages(t, c.Nodes[2], 50)
		restore := map[*Node]func(){}
		for i, n := range c.Nodes {
			n.Stop()
			if i == 0 {
				postMessages(t, c.Nodes[2], 50)
			}
		}
		for _, n := range c.Nodes {
			restore[n] = n.BackUpDisk()
			n.Start()
		}
		postMessages(t, c.Leader(), 50)
		for _, n := range c.Nodes {
			n.Stop()
		}
		for _, n := range c.Nodes {
			restore[n]()
			n.Start()
		}
		for _, n := range c.Nodes {
			c.Await(n.Name+" serves", n.IsServing)
			if lines := n.lobbyMessages(); len(lines) != 100 {
				t.Errorf("%s has %d lines, want the 100 of the backup", n.Name, len(lines))
			}
		}
	})
}
