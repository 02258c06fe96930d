package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
)

// oneOrder checks that every node has the same lines in the same order, with every acknowledged
// line exactly once.
func oneOrder(t *testing.T, c *Cluster, acknowledged []string) {
	t.Helper()
	sameState(t, c)
	want := c.Nodes[0].lobby()
	for _, n := range c.Nodes[1:] {
		if got := n.lobby(); !slices.Equal(got, want) {
			t.Fatalf("%s has another order than %s", n.Name, c.Nodes[0].Name)
		}
	}
	times := map[string]int{}
	for _, text := range want {
		times[text]++
		if times[text] > 1 {
			t.Errorf("%q was said %d times", text, times[text])
		}
	}
	for _, text := range acknowledged {
		if times[text] == 0 {
			t.Errorf("%q was acknowledged, but is missing", text)
		}
	}
}

// flood posts lines through all seats with all of them in flight at once. It returns the
// acknowledged lines and the number of others.
func flood(t *testing.T, seats []*cluster.Seat, lines int, meanwhile func()) (acknowledged []string, lost int) {
	t.Helper()
	type line struct {
		text string
		done <-chan outcome
	}
	var flying []line
	for i := range lines {
		for s, seat := range seats {
			text := fmt.Sprintf("line %d of seat %d", i, s)
			flying = append(flying, line{text, say(seat, text)})
		}
	}
	meanwhile()
	limit := time.After(time.Minute)
	for _, l := range flying {
		select {
		case o := <-l.done:
			if o.err == nil && o.a.Code == fsm.OK {
				acknowledged = append(acknowledged, l.text)
				continue
			}
			lost++
		case <-limit:
			t.Fatalf("%q never completed", l.text)
		}
	}
	synctest.Wait()
	for _, l := range flying {
		select {
		case o := <-l.done:
			t.Fatalf("%q completed twice: %+v", l.text, o)
		default:
		}
	}
	return acknowledged, lost
}

func TestPendingPostsAreAppliedOnceAfterLeaderFailure(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, time.Millisecond, 4 * time.Millisecond, 12 * time.Millisecond} {
		t.Run(delay.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				leader := c.Leader()
				for _, a := range c.Nodes { // so that posts are in flight when it crashes
					for _, b := range c.Nodes {
						c.Net.SetLatency(a.Name, b.Name, 2*time.Millisecond)
					}
				}
				var seats []*cluster.Seat
				for i, n := range c.Others(leader) {
					for j := range 2 {
						who := fmt.Sprintf("p%d%d", i, j)
						s, _ := must(t, n, id.Identity("SHA256:"+who), who)
						seats = append(seats, s)
					}
				}
				acknowledged, lost := flood(t, seats, 100, func() {
					time.Sleep(delay)
					leader.Crash()
				})
				if lost > 0 {
					t.Errorf("%d posts through nodes that live were lost", lost)
				}
				leader.Start()
				c.Await("it is back", leader.Serves)
				oneOrder(t, c, acknowledged)
			})
		})
	}
}

// TestPostsThroughAFailedLeaderAreNotMisreported checks the posts of clients of a leader that
// crashes. Acknowledged posts are kept. Each other post exists once or not at all, and no existing
// post was reported as unsent.
func TestPostsThroughAFailedLeaderAreNotMisreported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, _ := must(t, leader, alice, "alice")
		var results []<-chan outcome
		for i := range 300 {
			results = append(results, say(seat, fmt.Sprint("line ", i)))
		}
		leader.Crash()
		leader.Start()
		c.Await("it is back", leader.Serves)
		sameState(t, c)
		kept := map[string]bool{}
		for _, text := range leader.lobby() {
			kept[text] = true
		}
		for i, ch := range results {
			o := <-ch
			text := fmt.Sprint("line ", i)
			switch {
			case o.err == nil && o.a.Code == fsm.OK && !kept[text]:
				t.Errorf("%q was acknowledged, but is missing", text)
			case errors.Is(o.err, cluster.ErrUnsent) && kept[text]:
				t.Errorf("%q was posted, but its author was told that it was not", text)
			}
		}
		oneOrder(t, c, nil)
	})
}

// TestStoppedNodeReportsPendingPostsAsUnknown checks a node that stops while the leader has its
// posts.
func TestStoppedNodeReportsPendingPostsAsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		seat, _ := must(t, away, alice, "alice")
		for _, o := range c.Others(away) { // it is heard and hears nothing
			c.Net.Cut(o.Name, away.Name)
		}
		result := say(seat, "into the void")
		other := c.Others(away)[0]
		c.Await("it is said", func() bool { return slices.Contains(other.lobby(), "into the void") })
		away.Crash()
		if o := <-result; !errors.Is(o.err, cluster.ErrUnknown) {
			t.Errorf("its author was told %+v, %v", o.a, o.err)
		}
	})
}

// often takes frequent snapshots and truncates the log behind them, so that an offline follower
// cannot catch up from the log.
func often(c *raft.Config) {
	c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 20, 10, 100*time.Millisecond
}

func TestSnapshotInstallAnswersPendingCommands(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewTuned(t, 3, often)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		seat, _ := must(t, away, alice, "alice")
		talker, _ := must(t, c.Leader(), mallory, "mallory")
		for _, o := range c.Others(away) { // it is heard and hears nothing
			c.Net.Cut(o.Name, away.Name)
		}
		time.Sleep(50 * time.Millisecond) // what is under way to it now will arrive after all
		var results []<-chan outcome
		for i := range 5 {
			results = append(results, say(seat, fmt.Sprint("blind ", i)))
		}
		time.Sleep(300 * time.Millisecond) // the leader has received them
		c.Isolate(away)
		for i := range 100 {
			said(t, talker, fmt.Sprint("line ", i))
			time.Sleep(20 * time.Millisecond) // enough time for a snapshot and less than its lease
		}
		since := away.Feed().Head()
		c.Net.HealAll()
		for i, ch := range results {
			if o := <-ch; o.err != nil || o.a.Code != fsm.OK {
				t.Errorf("blind %d: code %d, %v", i, o.a.Code, o.err)
			}
		}
		said(t, seat, "again")
		if got := len(away.lobby()); got != 106 {
			t.Errorf("%d lines, want 106", got)
		}
		sameState(t, c)
		if _, _, skipped := away.Feed().Next(since, 1); skipped == 0 {
			t.Error("the node caught up from the log: the test is inconclusive")
		}
	})
}

// TestSnapshotWithoutAnswersReportsUnknown checks a snapshot install that skips the end of the
// node's incarnation, so that the answers are gone.
func TestSnapshotWithoutAnswersReportsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewTuned(t, 3, often)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		seat, a := must(t, away, alice, "alice")
		talker, _ := must(t, c.Leader(), mallory, "mallory")
		for _, o := range c.Others(away) {
			c.Net.Cut(o.Name, away.Name)
		}
		said(t, talker, "first")          // its append hangs, and arrives after the heal, so the next line is in none
		time.Sleep(50 * time.Millisecond) // less than the node waits for a heartbeat
		result := say(seat, "blind")
		other := c.Others(away)[0]
		c.Await("it is said", func() bool { return slices.Contains(other.lobby(), "blind") })
		c.Isolate(away)
		c.Await("its lease is over", func() bool { return !other.held("alice")() })
		for i := range 60 {
			said(t, talker, fmt.Sprint("line ", i))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(6 * time.Second) // an older snapshot, still in transit when the link heals, would be enough
		since := away.Feed().Head()
		c.Net.HealAll()
		if o := <-result; !errors.Is(o.err, cluster.ErrUnknown) {
			t.Errorf("what was said and forgotten: code %d, %v", o.a.Code, o.err)
		}
		if _, _, skipped := away.Feed().Next(since, 1); skipped == 0 {
			t.Error("the node caught up from the log: the test is inconclusive")
		}
		c.Await("alice is back", func() bool { h := seat.Holds(); return h.Attached && h.Token == a.Token })
		sameState(t, c)
	})
}

// TestSnapshotInstallReportsEndedSession checks that a client learns of the end of its session if
// a snapshot install skips the entry that ended it.
func TestSnapshotInstallReportsEndedSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewTuned(t, 3, often)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		leader := c.Leader()
		woken := make(chan struct{}, 100)
		seat := away.Open(alice, "", func() { woken <- struct{}{} })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if a, err := seat.Take(ctx, Name("alice")); err != nil || a.Code != fsm.OK {
			t.Fatalf("%+v, %v", a, err)
		}
		talker, _ := must(t, leader, mallory, "mallory")
		c.Isolate(away)
		c.Await("the leader has renewed its lease since", func() bool { // else its own sessions end first
			renewed := map[id.Node]id.Time{}
			leader.View(func(s *fsm.State) {
				for _, inc := range s.Lease().Incarnations() {
					renewed[inc.Node] = max(renewed[inc.Node], inc.Renewed)
				}
			})
			return renewed[leader.ID] > renewed[away.ID]
		})
		for range 20 { // the session limit ends the sessions first whose node was heard from longest ago
			_, _ = take(t, leader, alice, "alice")
		}
		for i := range 60 {
			said(t, talker, fmt.Sprint("line ", i))
			time.Sleep(20 * time.Millisecond)
		}
		var there bool
		leader.View(func(s *fsm.State) { _, there = s.Lease().Session(seat.Holds().Session) })
		if there {
			t.Fatal("the session limit did not end the oldest session after twenty logins")
		}
		c.Net.HealAll()
		c.Await("the client is told", func() bool { h := seat.Holds(); return !h.Attached && h.Refused != nil })
		if len(woken) == 0 {
			t.Error("the session was not woken")
		}
	})
}
