package linear

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/sim"
)

// TestRestartedLeaderAppliesOnlyCommittedEntries reproduces a bug in hashicorp/raft v1.7.3. The leader's disk hangs
// while writing an entry that no other node has. The entry reaches the disk, and the process then crashes. The
// new leader's disk then hangs at the start of its term. As a result, the restarted old leader receives a commit
// index without the entries that the index covers. The old leader must not apply its own, conflicting entries at
// those indexes.
func TestRestartedLeaderAppliesOnlyCommittedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sim.New(t, 3)
		defer c.Close()
		old := c.Leader()
		others := c.Others(old)
		seat := old.Open("SHA256:alice", "", func() {})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if a, err := seat.Claim(ctx, sim.Nick("alice")); err != nil || a.Code != fsm.OK {
			t.Fatal(a, err)
		}
		pause(2 * time.Second)
		releaseOld := old.HangDisk()
		seat.Do(func(s id.Session, token id.Token) fsm.Command {
			return fsm.Post{Session: s, Token: token, Room: room, Text: "never committed"}
		}, func(fsm.Answer, error) {})
		pause(time.Second)
		var releases []func()
		for _, o := range others {
			releases = append(releases, o.HangDisk())
		}
		c.Isolate(old)
		pause(time.Second) // a new leader is elected
		releaseOld()
		synctest.Wait()
		old.Crash() // discards everything that was only in memory
		c.Net.HealAll()
		old.Start()
		for _, w := range releases {
			w()
		}
		applied := false
		for range 500 {
			pause(10 * time.Millisecond)
			applied = applied || hasMessage(old, "never committed")
		}
		for _, o := range others {
			if hasMessage(o, "never committed") {
				t.Fatalf("%s has the entry, so it was committed and the test is inconclusive", o.Name)
			}
		}
		if applied {
			t.Error("the old leader applied an entry that was never committed")
		}
		if !old.Running() {
			t.Fatalf("the old leader has stopped: %v", old.Err)
		}
		if h := old.Health(); h.State != cluster.Serving {
			t.Errorf("the old leader's health is %+v", h)
		}
	})
}

// hasMessage reports whether text is among the last ten messages of the room on node n.
func hasMessage(n *sim.Node, text string) (has bool) {
	n.View(func(s *fsm.State) {
		for _, m := range s.History().Last(room, 10) {
			has = has || m.Text == text
		}
	})
	return has
}
