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

// TestSurvivorIsRecoveredWithEveryEntryOfItsLog recovers a leader whose newest entry it has never
// seen committed. The others may have acknowledged it.
func TestSurvivorIsRecoveredWithEveryEntryOfItsLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, often)
		defer c.Close()
		post(t, c.Leader(), 50) // with snapshots meanwhile
		leader := c.Leader()
		seat, a := must(t, leader, alice, "alice")
		said(t, seat, "accepted")
		var last id.Index
		leader.View(func(s *fsm.State) { last = s.Applied() })
		c.Isolate(leader)
		say(seat, "not known to be committed")
		time.Sleep(100 * time.Millisecond) // the entry is on its disk, and it still leads
		c.Recover(leader)

		if lines := leader.lobby(); len(lines) != 52 || !slices.Equal(lines[50:], []string{"accepted", "not known to be committed"}) {
			t.Fatalf("%d lines are left, and the last one is %q", len(lines), lines[len(lines)-1])
		}
		if at, _ := leader.Digest(); at <= last+1<<32 {
			t.Errorf("the log goes on at %d after %d", at, last)
		}
		again, b := must(t, leader, alice, "alice")
		if b.Token <= a.Token {
			t.Errorf("alice is back under token %d, and had %d", b.Token, a.Token)
		}
		said(t, again, "and on")
		c.Net.HealAll()
		c.Join(member.Voter)
		c.Join(member.Voter)
		c.AwaitVoters(3)
		said(t, again, "with three")
		sameState(t, c)
		leader.Crash()
		if lines := c.Leader().lobby(); len(lines) != 54 {
			t.Errorf("a node that joined has %d lines", len(lines))
		}
	})
}

// TestClusterIsRestoredAgainAndAgain restores a snapshot of each cluster into the next one.
func TestClusterIsRestoredAgainAndAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 1, often)
		defer c.Close()
		for epoch := range 4 {
			post(t, c.Leader(), 30)
			n := c.Restore(c.Nodes[0].Backup())
			if got, want := len(n.lobby()), 30*(epoch+1); got != want {
				t.Fatalf("%d lines after %d restores, want %d", got, epoch+1, want)
			}
			n.Stop()
			n.Start()
			c.Await("it serves again", n.Serves)
		}
		c.Join(member.Voter)
		sameState(t, c)
	})
}

// Copies of folders were made one after the other while the nodes ran, and all are put back. The
// nodes refuse each other then, because the later copies know what the earlier ones lack. One of
// them is recovered, and others join it.
func TestNodesCopiedWhileTheyRanAreRecovered(t *testing.T) {
	takesLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, often)
		defer c.Close()
		putBack := map[*Node]func(){}
		for _, n := range c.Nodes {
			post(t, c.Leader(), 10)
			time.Sleep(2 * time.Minute) // virtual time in which each node records the progress of the others
			synctest.Wait()             // nothing is written during the copy
			putBack[n] = n.CopyDisk()
		}
		post(t, c.Leader(), 10)
		c.crashAll()
		for _, n := range c.Nodes {
			putBack[n]()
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
		if got := len(newest.lobby()); got != 30 {
			t.Errorf("%d lines are left, want 30", got)
		}
		c.Join(member.Voter)
		c.Join(member.Voter)
		c.AwaitVoters(3)
		post(t, c.Leader(), 10)
		sameState(t, c)
	})
}
