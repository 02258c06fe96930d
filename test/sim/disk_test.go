package sim

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/store"
)

// A node installs the leader's snapshot after a long downtime, which leaves a gap between its old and new log
// entries. The node must still be able to restart.
func TestNodeRestartsAfterSnapshotInstall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, enableFrequentSnapshots)
		defer c.Close()
		away := c.Others(c.Leader(), c.Nodes[0])[0]
		away.Stop()
		postMessages(t, c.Leader(), 100)
		away.Start()
		c.Await("it serves", away.IsServing)
		postMessages(t, c.Leader(), 3)
		for range 2 {
			away.Stop()
			away.Start()
			c.Await("it serves again", away.IsServing)
		}
		awaitSameState(t, c)
	})
}

// postMessages posts messages through a node, slowly enough for snapshots to be taken meanwhile.
func postMessages(t *testing.T, n *Node, lines int) {
	t.Helper()
	seat, _ := mustClaimNick(t, n, mallory, "mallory")
	for i := range lines {
		mustPost(t, seat, fmt.Sprint("line ", i))
		time.Sleep(20 * time.Millisecond)
	}
}

// TestNodeKilledDuringSnapshotInstallRestarts repeatedly kills a node that is installing a snapshot, each time before
// a different disk write. It covers every write from startup to the first append after the installation.
func TestNodeKilledDuringSnapshotInstallRestarts(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, func(c *raft.Config) {
			c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 5, 5, 150*time.Millisecond
		})
		defer c.Close()
		away := c.Others(c.Leader(), c.Nodes[0])[0]
		steps := []string{"set", "create a snapshot", "write a snapshot", "finish a snapshot", "delete", "append"}
		var before []string // the kinds of write before which the node was killed
		missed := func() []string {
			return slices.DeleteFunc(slices.Clone(steps), func(step string) bool { return slices.Contains(before, step) })
		}
		// Repeat until the node has been killed before every kind of write. A single pass may miss a kind, because an
		// election adds a write and shifts the numbering.
		for at, rounds := int64(1), 0; rounds == 0 || rounds < 10 && len(missed()) > 0; at++ {
			away.Stop()
			postMessages(t, c.Leader(), 30)
			var writes atomic.Int64
			last, killed := at, make(chan string, 1)
			away.OnWrite = func(what string) {
				if writes.Add(1) == last {
					away.disk.kill()
					killed <- what
				}
			}
			away.Start()
			c.Await("it serves or is dead", func() bool { return len(killed) > 0 || away.IsServing() })
			if len(killed) > 0 {
				before = append(before, <-killed)
			} else {
				at, rounds = 0, rounds+1
			}
			away.Crash()
			away.OnWrite = nil
			away.Start()
			c.Await(fmt.Sprintf("it serves after it was killed before the last of %q", before), away.IsServing)
		}
		if missed := missed(); len(missed) > 0 {
			t.Errorf("it was never killed before: %q", missed)
		}
		t.Logf("killed before each of %q", before)
		awaitSameState(t, c)
	})
}

// TestNodeStartsDespiteOneDamagedSnapshot damages one of a node's two snapshots. The node must start from the intact
// snapshot and recover all accepted posts, even if the snapshots are many entries apart.
func TestNodeStartsDespiteOneDamagedSnapshot(t *testing.T) {
	t.Parallel()
	for i, which := range []string{"older", "newer"} {
		t.Run(which, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := NewOnDisk(t, 1, func(c *raft.Config) {
					c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 5, 10, time.Second
				})
				defer c.Close()
				n := c.Nodes[0]
				postMessages(t, n, 200)
				n.Stop()
				all, err := filepath.Glob(filepath.Join(n.Dir(), "snapshots", "*"))
				c.must(err)
				if len(all) != 2 {
					t.Fatalf("there are %d snapshots", len(all))
				}
				slices.SortFunc(all, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
				c.must(os.Truncate(filepath.Join(all[i], "state.bin"), 10))
				n.Start()
				c.Await("it serves", n.IsServing)
				if lines := n.lobbyMessages(); len(lines) != 200 {
					t.Errorf("%d lines are left of 200", len(lines))
				}
				if _, err := os.Stat(all[i]); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("the damaged snapshot is kept: %v", err)
				}
			})
		})
	}
}

// TestStartOnFullDiskReturnsClearError starts a node whose disk is too full to store the Raft term. The node must
// return a clear error instead of letting Raft panic.
func TestStartOnFullDiskReturnsClearError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 1, nil)
		defer c.Close()
		n := c.Nodes[0]
		n.Stop()
		n.DiskFull = true
		var e *store.Error
		if err := n.TryStart(); !errors.As(err, &e) || !errors.Is(err, syscall.ENOSPC) || !strings.HasPrefix(e.Do, "Free some space") {
			t.Errorf("TryStart = %v, want ENOSPC with a hint to free space", err)
		}
		n.DiskFull = false
		n.Start()
		c.Await("it serves", n.IsServing)
	})
}

func TestDamagedEntryOfLeaderStopsOnlyLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		away := c.Others(leader)[0]
		away.Stop()
		const moreThanCached = 520
		for range moreThanCached {
			mustAcceptCommandWithin(t, leader, time.Second)
		}
		var entry raft.Log
		c.must(leader.disk.GetLog(leader.Inspector().Raft.LastIndex()-moreThanCached+5, &entry))
		entry.Data = slices.Clone(entry.Data)
		entry.Data[len(entry.Data)-1] ^= 1
		c.must(leader.disk.StoreLog(&entry))

		away.Start()
		c.Await("the follower serves", away.IsServing)
		c.Await("the leader stops", func() bool { return !leader.Running() })
		if !strings.Contains(leader.Err.Error(), fmt.Sprint("is damaged: entry ", entry.Index)) {
			t.Errorf("the leader stopped with: %v", leader.Err)
		}
	})
}
