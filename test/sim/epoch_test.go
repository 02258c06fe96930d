package sim

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// The cluster is recovered from a leader that does not know whether its last entry was committed. Recovery must keep
// that entry, because the other nodes may have acknowledged it.
func TestRecoveryRetainsUncommittedLogEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, enableFrequentSnapshots)
		defer c.Close()
		postMessages(t, c.Leader(), 50) // Post enough messages to trigger snapshots.
		leader := c.Leader()
		seat, a := mustClaimNick(t, leader, alice, "alice")
		mustPost(t, seat, "accepted")
		var last id.Index
		leader.View(func(s *fsm.State) { last = s.Applied() })
		c.Isolate(leader)
		postAsync(seat, "not known to be committed")
		time.Sleep(100 * time.Millisecond) // long enough to store the entry, but not for the leader to step down
		c.Recover(leader)

		if lines := leader.lobbyMessages(); len(lines) != 52 || !slices.Equal(lines[50:], []string{"accepted", "not known to be committed"}) {
			t.Fatalf("%d lines are left, and the last one is %q", len(lines), lines[len(lines)-1])
		}
		if at, _ := leader.Digest(); at <= last+1<<32 {
			t.Errorf("the log goes on at %d after %d", at, last)
		}
		again, b := mustClaimNick(t, leader, alice, "alice")
		if b.Token <= a.Token {
			t.Errorf("alice is back under token %d, and had %d", b.Token, a.Token)
		}
		mustPost(t, again, "and on")
		c.Net.HealAll()
		c.Join(member.Voter)
		c.Join(member.Voter)
		c.AwaitVoters(3)
		mustPost(t, again, "with three")
		awaitSameState(t, c)
		leader.Crash()
		if lines := c.Leader().lobbyMessages(); len(lines) != 54 {
			t.Errorf("a node that joined has %d lines", len(lines))
		}
	})
}

// TestClusterSurvivesRepeatedBackupAndRestore restores a backup into a new cluster four times in a row.
func TestClusterSurvivesRepeatedBackupAndRestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 1, enableFrequentSnapshots)
		defer c.Close()
		for epoch := range 4 {
			postMessages(t, c.Leader(), 30)
			n := c.Restore(c.Nodes[0].Backup())
			if got, want := len(n.lobbyMessages()), 30*(epoch+1); got != want {
				t.Fatalf("%d lines after %d restores, want %d", got, epoch+1, want)
			}
			n.Stop()
			n.Start()
			c.Await("it serves again", n.IsServing)
		}
		c.Join(member.Voter)
		awaitSameState(t, c)
	})
}

// The data directories of running nodes are copied one after another, and later all copies are restored. The last
// copy records more progress for the other nodes than their own copies contain, so those nodes detect a rollback and
// stop. The cluster is then recovered from the remaining node, and new nodes join it.
func TestClusterCanBeRecoveredFromDisksCopiedWhileRunning(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, enableFrequentSnapshots)
		defer c.Close()
		restore := map[*Node]func(){}
		for _, n := range c.Nodes {
			postMessages(t, c.Leader(), 10)
			time.Sleep(2 * time.Minute) // Give each node time to record the progress of its peers.
			synctest.Wait()             // nothing is written during the copy
			restore[n] = n.BackUpDisk()
		}
		postMessages(t, c.Leader(), 10)
		c.crashAll()
		for _, n := range c.Nodes {
			restore[n]()
			n.Start()
		}
		newest := c.Nodes[2]
		for _, n := range c.Nodes[:2] {
			c.Await(n.Name+" stops", func() bool { return !n.Running() })
			if !errors.As(n.Err, new(cluster.RolledBack)) {
				t.Errorf("%s stopped because: %v", n.Name, n.Err)
			}
		}
		c.Recover(newest)
		if got := len(newest.lobbyMessages()); got != 30 {
			t.Errorf("%d lines are left, want 30", got)
		}
		c.Join(member.Voter)
		c.Join(member.Voter)
		c.AwaitVoters(3)
		postMessages(t, c.Leader(), 10)
		awaitSameState(t, c)
	})
}
