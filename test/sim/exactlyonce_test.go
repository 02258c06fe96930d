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

// assertExactlyOnceInSameOrder checks that every node has the same messages in the same order, and that every
// acknowledged message appears exactly once.
func assertExactlyOnceInSameOrder(t *testing.T, c *Cluster, acknowledged []string) {
	t.Helper()
	awaitSameState(t, c)
	want := c.Nodes[0].lobbyMessages()
	for _, n := range c.Nodes[1:] {
		if got := n.lobbyMessages(); !slices.Equal(got, want) {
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

// postConcurrently posts messages through all seats without waiting, and runs the callback while they are in flight.
// It returns the acknowledged messages and the number of failed posts.
func postConcurrently(t *testing.T, seats []*cluster.Seat, lines int, meanwhile func()) (acknowledged []string, lost int) {
	t.Helper()
	type line struct {
		text string
		done <-chan commandResult
	}
	var inFlight []line
	for i := range lines {
		for s, seat := range seats {
			text := fmt.Sprintf("line %d of seat %d", i, s)
			inFlight = append(inFlight, line{text, postAsync(seat, text)})
		}
	}
	meanwhile()
	limit := time.After(time.Minute)
	for _, l := range inFlight {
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
	for _, l := range inFlight {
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
				for _, a := range c.Nodes { // add latency, so that posts are in flight when the leader crashes
					for _, b := range c.Nodes {
						c.Net.SetLatency(a.Name, b.Name, 2*time.Millisecond)
					}
				}
				var seats []*cluster.Seat
				for i, n := range c.Others(leader) {
					for j := range 2 {
						who := fmt.Sprintf("p%d%d", i, j)
						s, _ := mustClaimNick(t, n, id.Identity("SHA256:"+who), who)
						seats = append(seats, s)
					}
				}
				acknowledged, lost := postConcurrently(t, seats, 100, func() {
					time.Sleep(delay)
					leader.Crash()
				})
				if lost > 0 {
					t.Errorf("%d posts through nodes that live were lost", lost)
				}
				leader.Start()
				c.Await("it is back", leader.IsServing)
				assertExactlyOnceInSameOrder(t, c, acknowledged)
			})
		})
	}
}

// A leader crashes while its own client has posts in flight. Acknowledged posts must survive, no post may appear
// twice, and no stored post may have been reported as unsent.
func TestPostOutcomesAreAccurateAfterLeaderCrash(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, _ := mustClaimNick(t, leader, alice, "alice")
		var results []<-chan commandResult
		for i := range 300 {
			results = append(results, postAsync(seat, fmt.Sprint("line ", i)))
		}
		leader.Crash()
		leader.Start()
		c.Await("it is back", leader.IsServing)
		awaitSameState(t, c)
		stored := map[string]bool{}
		for _, text := range leader.lobbyMessages() {
			stored[text] = true
		}
		for i, ch := range results {
			o := <-ch
			text := fmt.Sprint("line ", i)
			switch {
			case o.err == nil && o.a.Code == fsm.OK && !stored[text]:
				t.Errorf("%q was acknowledged, but is missing", text)
			case errors.Is(o.err, cluster.ErrUnsent) && stored[text]:
				t.Errorf("%q was posted, but its author was told that it was not", text)
			}
		}
		assertExactlyOnceInSameOrder(t, c, nil)
	})
}

// A follower crashes after the leader has committed its post, but before the follower learns the result.
func TestPendingPostsHaveUnknownOutcomeWhenNodeStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		seat, _ := mustClaimNick(t, away, alice, "alice")
		for _, o := range c.Others(away) { // the node can send but not receive
			c.Net.Cut(o.Name, away.Name)
		}
		result := postAsync(seat, "into the void")
		other := c.Others(away)[0]
		c.Await("it is said", func() bool { return slices.Contains(other.lobbyMessages(), "into the void") })
		away.Crash()
		if o := <-result; !errors.Is(o.err, cluster.ErrUnknown) {
			t.Errorf("its author was told %+v, %v", o.a, o.err)
		}
	})
}

// enableFrequentSnapshots makes Raft take snapshots and compact the log frequently, so that an offline follower cannot
// catch up from the log.
func enableFrequentSnapshots(c *raft.Config) {
	c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 20, 10, 100*time.Millisecond
}

func TestPendingCommandsGetResultsFromInstalledSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, enableFrequentSnapshots)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		seat, _ := mustClaimNick(t, away, alice, "alice")
		talker, _ := mustClaimNick(t, c.Leader(), mallory, "mallory")
		for _, o := range c.Others(away) { // the node can send but not receive
			c.Net.Cut(o.Name, away.Name)
		}
		time.Sleep(50 * time.Millisecond) // messages that are in flight to the node will still arrive once the link heals
		var results []<-chan commandResult
		for i := range 5 {
			results = append(results, postAsync(seat, fmt.Sprint("blind ", i)))
		}
		time.Sleep(300 * time.Millisecond) // let the leader receive the posts
		c.Isolate(away)
		for i := range 100 {
			mustPost(t, talker, fmt.Sprint("line ", i))
			time.Sleep(20 * time.Millisecond) // in total long enough for a snapshot, but shorter than the lease
		}
		since := away.Feed().Head()
		c.Net.HealAll()
		for i, ch := range results {
			if o := <-ch; o.err != nil || o.a.Code != fsm.OK {
				t.Errorf("blind %d: code %d, %v", i, o.a.Code, o.err)
			}
		}
		mustPost(t, seat, "again")
		if got := len(away.lobbyMessages()); got != 106 {
			t.Errorf("%d lines, want 106", got)
		}
		awaitSameState(t, c)
		if _, _, skipped := away.Feed().Next(since, 1); skipped == 0 {
			t.Error("the node caught up from the log: the test is inconclusive")
		}
	})
}

// A node installs a snapshot that was taken after its incarnation ended, so the snapshot no longer contains the
// results of its pending commands.
func TestOutcomeIsUnknownIfInstalledSnapshotLacksResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, enableFrequentSnapshots)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		seat, a := mustClaimNick(t, away, alice, "alice")
		talker, _ := mustClaimNick(t, c.Leader(), mallory, "mallory")
		for _, o := range c.Others(away) {
			c.Net.Cut(o.Name, away.Name)
		}
		mustPost(t, talker, "first")      // this append stalls until the link heals, so no append carries the next post
		time.Sleep(50 * time.Millisecond) // shorter than the node's heartbeat timeout
		result := postAsync(seat, "blind")
		other := c.Others(away)[0]
		c.Await("it is said", func() bool { return slices.Contains(other.lobbyMessages(), "blind") })
		c.Isolate(away)
		c.Await("its lease is over", func() bool { return !other.nickHeldCondition("alice")() })
		for i := range 60 {
			mustPost(t, talker, fmt.Sprint("line ", i))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(6 * time.Second) // let older snapshots in transit time out, because they still contain the result
		since := away.Feed().Head()
		c.Net.HealAll()
		if o := <-result; !errors.Is(o.err, cluster.ErrUnknown) {
			t.Errorf("what was said and forgotten: code %d, %v", o.a.Code, o.err)
		}
		if _, _, skipped := away.Feed().Next(since, 1); skipped == 0 {
			t.Error("the node caught up from the log: the test is inconclusive")
		}
		c.Await("alice is back", func() bool { h := seat.Holds(); return h.Attached && h.Token == a.Token })
		awaitSameState(t, c)
	})
}

// TestSnapshotInstallNotifiesClientOfEndedSession checks that a client is notified that its session has
// ended, even though its node never applies the log entry that ended the session.
func TestSnapshotInstallNotifiesClientOfEndedSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, enableFrequentSnapshots)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		leader := c.Leader()
		woken := make(chan struct{}, 100)
		seat := away.Open(alice, "", func() { woken <- struct{}{} })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if a, err := seat.Claim(ctx, Nick("alice")); err != nil || a.Code != fsm.OK {
			t.Fatalf("Claim = %+v, %v, want OK", a, err)
		}
		talker, _ := mustClaimNick(t, leader, mallory, "mallory")
		c.Isolate(away)
		c.Await("the leader has renewed its lease since", func() bool { // otherwise the leader's own sessions are evicted first
			renewed := map[id.Node]id.Time{}
			leader.View(func(s *fsm.State) {
				for _, inc := range s.Lease().Incarnations() {
					renewed[inc.Node] = max(renewed[inc.Node], inc.Renewed)
				}
			})
			return renewed[leader.ID] > renewed[away.ID]
		})
		for range 20 { // the session limit first evicts sessions on the node with the oldest renewal
			_, _ = claimNick(t, leader, alice, "alice")
		}
		for i := range 60 {
			mustPost(t, talker, fmt.Sprint("line ", i))
			time.Sleep(20 * time.Millisecond)
		}
		var exists bool
		leader.View(func(s *fsm.State) { _, exists = s.Lease().Session(seat.Holds().Session) })
		if exists {
			t.Fatal("the session limit did not end the oldest session after twenty logins")
		}
		c.Net.HealAll()
		c.Await("the client is told", func() bool { h := seat.Holds(); return !h.Attached && h.Refused != nil })
		if len(woken) == 0 {
			t.Error("the session was not woken")
		}
	})
}
