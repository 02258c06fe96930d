package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// transferLeadership asks one node to transfer leadership to another and returns how long it took.
func transferLeadership(via, target *Node) (time.Duration, error) {
	at := time.Now()
	err := via.Lead(context.Background(), target.ID)
	return time.Since(at), err
}

// TestLeadershipTransfersLoseNoPosts transfers leadership again and again under load. Clients must
// notice only short delays.
func TestLeadershipTransfersLoseNoPosts(t *testing.T) {
	t.Parallel()
	const rounds = 20
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for _, a := range c.Nodes {
			for _, b := range c.Nodes {
				c.Net.SetLatency(a.Name, b.Name, time.Millisecond)
			}
		}
		ctx, cancel := context.WithCancel(context.Background())
		results := make(chan postStats)
		for i, n := range c.Nodes {
			for j := range 2 {
				nick := fmt.Sprintf("p%d%d", i, j)
				seat, _ := mustClaimNick(t, n, id.Identity("SHA256:"+nick), nick)
				go func() { results <- postContinuously(ctx, seat, nick) }()
			}
		}
		var took []time.Duration
		for i := range rounds {
			leader := c.Leader()
			target := c.Others(leader)[i%2]
			via := c.Nodes[(i+i/3)%3]
			d, err := transferLeadership(via, target)
			if err != nil {
				t.Fatalf("round %d: %s was to have %s lead: %v", i, via.Name, target.Name, err)
			}
			if got := c.Leader(); got != target {
				t.Fatalf("round %d: %s leads, want %s", i, got.Name, target.Name)
			}
			took = append(took, d)
			time.Sleep(100 * time.Millisecond)
		}
		cancel()
		var all []string
		var longest time.Duration
		order := map[string][]string{}
		for range 2 * len(c.Nodes) {
			stats := <-results
			if stats.lost > 0 {
				t.Errorf("%d lines of %s were lost", stats.lost, stats.nick)
			}
			all = append(all, stats.accepted...)
			order[stats.nick] = stats.accepted
			longest = max(longest, stats.maxLatency)
		}
		assertExactlyOnceInSameOrder(t, c, all)
		lines := c.Nodes[0].lobbyMessages()
		if len(all) < rounds*20 {
			t.Errorf("only %d lines in all: the test is inconclusive", len(all))
		}
		for nick, accepted := range order {
			at := -1
			for _, text := range accepted {
				next := slices.Index(lines, text)
				if next <= at {
					t.Errorf("%s: %q is out of order", nick, text)
				}
				at = next
			}
		}
		slices.Sort(took)
		t.Logf("%d lines; Lead took %v at most, %v in the middle; the longest wait for a line was %v", len(all), took[rounds-1], took[rounds/2], longest)
		if took[rounds-1] > 500*time.Millisecond || longest > 500*time.Millisecond {
			t.Errorf("a handover took %v, and a line waited %v", took[rounds-1], longest)
		}
	})
}

// postStats is the result of one client's posts.
type postStats struct {
	nick       string
	accepted   []string
	lost       int
	maxLatency time.Duration // longest wait for the outcome of a post
}

// postContinuously posts a message every 20 ms until ctx is done, with up to four posts in flight.
func postContinuously(ctx context.Context, seat *cluster.Seat, nick string) postStats {
	out := postStats{nick: nick}
	type line struct {
		text string
		at   time.Time
		done <-chan commandResult
	}
	var inFlight []line
	awaitOldest := func() {
		l := inFlight[0]
		inFlight = inFlight[1:]
		if o := <-l.done; o.err == nil && o.a.Code == fsm.OK {
			out.accepted = append(out.accepted, l.text)
		} else {
			out.lost++
		}
		out.maxLatency = max(out.maxLatency, time.Since(l.at))
	}
	for i := 0; ctx.Err() == nil; i++ {
		text := fmt.Sprintf("%s says %d", nick, i)
		inFlight = append(inFlight, line{text, time.Now(), postAsync(seat, text)})
		if len(inFlight) == 4 {
			awaitOldest()
		}
		time.Sleep(20 * time.Millisecond)
	}
	for len(inFlight) > 0 {
		awaitOldest()
	}
	return out
}

func TestLeadershipTransferReportsFailureReason(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		listener := c.Join(member.NonVoter)
		leader := c.Leader()
		others := c.Others(leader, listener)
		for _, via := range c.Nodes {
			if d, err := transferLeadership(via, leader); err != nil || d > time.Second {
				t.Errorf("on %s, to the current leader: %v after %v", via.Name, err, d)
			}
			if _, err := transferLeadership(via, listener); !errors.Is(err, cluster.ErrNotVoter) {
				t.Errorf("on %s, to a non-voter: %v", via.Name, err)
			}
			if err := via.Lead(t.Context(), "nobody"); !errors.Is(err, cluster.ErrNotVoter) {
				t.Errorf("on %s, to an unknown node: %v", via.Name, err)
			}
		}
		seat, _ := mustClaimNick(t, others[1], alice, "alice")
		others[0].Crash()
		for _, via := range []*Node{leader, others[1], listener} {
			d, err := transferLeadership(via, others[0])
			if !errors.Is(err, cluster.ErrTransferFailed) || d > 6*time.Second {
				t.Errorf("on %s, to a stopped node: %v after %v", via.Name, err, d)
			}
		}
		if c.Leader() != leader {
			t.Error("the leader has changed")
		}
		mustPost(t, seat, "it goes on")
		leader.Crash()
		time.Sleep(2 * time.Second)
		for _, via := range []*Node{others[1], listener} {
			if d, err := transferLeadership(via, others[1]); !errors.Is(err, cluster.ErrNoLeader) || d > 6*time.Second {
				t.Errorf("on %s, without another node: %v after %v", via.Name, err, d)
			}
		}
	})
}

// The transfer target responds to RPCs, but its disk hangs before it stores the last entry, so it could not win an
// election.
func TestFailedTransferDoesNotDelayCommandsOrNextTransfer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		successor := c.Others(leader)[0]
		term := leader.Counts().Term
		c.mustAcceptCommand(successor, time.Second)
		release := successor.HangDisk()
		c.must(leader.Inspector().Raft.Barrier(0).Error()) // append an entry that does not show up in the nodes' status reports
		_, err := transferLeadership(leader, successor)
		release()
		if !errors.Is(err, cluster.ErrTransferFailed) {
			t.Errorf("the handover ends with %v", err)
		}
		synctest.Wait()
		c.mustAcceptCommand(leader, time.Second)
		assertLeaderUnchanged(t, c, leader, term)
		c.must(leader.Lead(t.Context(), successor.ID))
	})
}

// The transfer target is isolated during a leadership transfer. Posts may be delayed only until the failure is
// detected, and repeated attempts must not block the cluster.
func TestTransferToUnreachableNodeDoesNotBlockCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for i := range numTrials(12) {
			leader := c.Leader()
			successor, third := c.Others(leader)[i%2], c.Others(leader)[1-i%2]
			seat, _ := mustClaimNick(t, third, id.Identity(fmt.Sprint("SHA256:", i)), fmt.Sprint("p", i))
			done := make(chan error, 1)
			go func() {
				_, err := transferLeadership(leader, successor)
				done <- err
			}()
			time.Sleep(time.Duration(i) * time.Millisecond)
			c.Isolate(successor)
			at := time.Now()
			mustPost(t, seat, fmt.Sprint("line ", i))
			if gap := time.Since(at); gap > 4*time.Second {
				t.Errorf("round %d: the next line took %v", i, gap)
			}
			if err := <-done; err != nil && !errors.Is(err, cluster.ErrTransferFailed) && !errors.Is(err, cluster.ErrNoLeader) {
				t.Errorf("round %d: %v", i, err)
			}
			c.Net.HealAll()
			c.Await("all serve", func() bool { return c.Nodes[0].IsServing() && c.Nodes[1].IsServing() && c.Nodes[2].IsServing() })
			time.Sleep(time.Duration(i%3) * 10 * time.Second)
		}
		for _, n := range c.Nodes {
			if !n.Running() {
				t.Errorf("%s has stopped: %v", n.Name, n.Err)
			}
			mustPost(t, newLoggedInSeat(t, n), "still here, on "+n.Name)
		}
		awaitSameState(t, c)
	})
}

// TestLeaderRecoversFromRepeatedTransfersToUnreachableNode reproduces hashicorp/raft#696. Leadership is repeatedly
// transferred to an unreachable, lagging node, and the leader steps down during a transfer. The bug leaks Raft
// goroutines and makes the node refuse all commands when it next becomes leader.
func TestLeaderRecoversFromRepeatedTransfersToUnreachableNode(t *testing.T) {
	t.Parallel()
	for i := range numTrials(6) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				leader := c.Leader()
				successor, third := c.Others(leader)[0], c.Others(leader)[1]
				seat, _ := mustClaimNick(t, third, alice, "alice")
				c.Isolate(successor)
				for j := range 10 {
					mustPost(t, seat, fmt.Sprint("line ", j))
				}
				tries := make(chan error, 4)
				for range 2 + i%3 {
					go func() { _, err := transferLeadership(leader, successor); tries <- err }()
					time.Sleep(400 * time.Millisecond)
				}
				c.Isolate(leader)
				time.Sleep(time.Duration(i) * 300 * time.Millisecond)
				c.Net.HealAll()
				for range 2 + i%3 {
					<-tries
				}
				c.Await("it leads again", func() bool { _, err := transferLeadership(third, leader); return err == nil })
				mustPost(t, seat, "all is well")
				for _, n := range c.Nodes {
					if !n.Running() {
						t.Fatalf("%s stopped: %v", n.Name, n.Err)
					}
				}
				awaitSameState(t, c)
			})
		})
	}
}
