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

// TestNodeWithOldCopyOfItsDataStops replaces n3's data by an older copy, which lacks posts that n1
// and n3 had accepted. Only n2 is running, it never had these posts, and it was restarted since.
// n3 must not form a majority with n2.
func TestNodeWithOldCopyOfItsDataStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, nil)
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		seat, _ := must(t, n1, alice, "alice")
		said(t, seat, "before")
		n3.Stop()
		putBack := n3.CopyDisk()
		n3.Start()
		c.Await("n3 serves", n3.Serves)
		time.Sleep(2 * time.Minute) // virtual time in which n2 records the progress of n3
		n2.Crash()
		said(t, seat, "accepted")
		n1.Crash()
		n3.Crash()

		putBack()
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
				lines := n.lobby()
				return len(lines) == 2 && lines[1] == "accepted"
			})
		}
	})
}

// TestNodesRestartOnTheirOwnData checks that the protection against old data does not stop correct
// nodes: one that crashed, one that installed a snapshot, and all nodes one after the other.
func TestNodesRestartOnTheirOwnData(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, often)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		talker, _ := must(t, c.Leader(), mallory, "mallory")
		c.Isolate(away)
		for i := range 100 {
			said(t, talker, fmt.Sprint("line ", i))
			time.Sleep(20 * time.Millisecond) // virtual time for snapshots
		}
		c.Net.HealAll()
		c.Await("the node that was away has a snapshot", func() bool { return away.Counts().SnapshotsInstalled > 0 })
		away.Crash()
		away.Start()
		c.Await("it serves", away.Serves)
		for round := range 5 {
			for _, n := range c.Nodes {
				if round%2 == 0 {
					n.Stop()
				} else {
					n.Crash()
				}
				n.Start()
				c.Await(n.Name+" serves", n.Serves)
			}
		}
		sameState(t, c)
	})
}

// All folders are replaced by copies that were made while no node ran. The nodes were
// stopped one after the other, so the first one's data is the oldest. That is how a whole
// cluster is restored from a backup.
func TestWholeClusterStartsFromCopiesMadeWhileItWasStopped(t *testing.T) {
	takesLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, often)
		defer c.Close()
		post(t, c.Nodes[2], 50)
		putBack := map[*Node]func(){}
		for i, n := range c.Nodes {
			n.Stop()
			if i == 0 {
				post(t, c.Nodes[2], 50)
			}
		}
		for _, n := range c.Nodes {
			putBack[n] = n.CopyDisk()
			n.Start()
		}
		post(t, c.Leader(), 50)
		for _, n := range c.Nodes {
			n.Stop()
		}
		for _, n := range c.Nodes {
			putBack[n]()
			n.Start()
		}
		for _, n := range c.Nodes {
			c.Await(n.Name+" serves", n.Serves)
			if lines := n.lobby(); len(lines) != 100 {
				t.Errorf("%s has %d lines, want the 100 of the backup", n.Name, len(lines))
			}
		}
	})
}
