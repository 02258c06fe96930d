package sim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/test/support/long"
)

const (
	ttl   = 10 * time.Second
	grace = 10 * time.Minute
)

// slowDownHeartbeats makes Raft's heartbeats infrequent, so that long periods are faster to simulate.
func slowDownHeartbeats(c *raft.Config) {
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 15*time.Second, 15*time.Second, 15*time.Second
	c.CommitTimeout = time.Second
}

// A leader that waits for an entry stops only when it steps down, which here takes longer than Run waits for it.
func TestCloseWaitsForLeaderWithSlowHeartbeats(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 2, slowDownHeartbeats)
		leader := c.Leader()
		c.Others(leader)[0].Crash()
		go func() { _ = leader.Do(fsm.SetMotd{Text: "never committed"}) }()
		synctest.Wait()
		c.Close()
		if in := leader.Inspector(); !in.IsStopped() {
			t.Errorf("after Close, raft's state is %v", in.Raft.State())
		}
	})
}

// Raft is shut down in the middle of a step-down, which then overwrites the state Shutdown with Follower.
func TestCloseReturnsIfRaftOverwritesItsShutdownState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 2, slowDownHeartbeats)
		leader := c.Leader()
		r := leader.Inspector().Raft
		r.RegisterObserver(raft.NewObserver(make(chan raft.Observation), false, func(o *raft.Observation) bool {
			if _, ok := o.Data.(raft.LeaderObservation); ok {
				r.Shutdown()
			}
			return false
		}))
		c.Others(leader)[0].Crash()
		c.Await("the leader steps down", func() bool { return r.State() == raft.Follower })
		c.Close()
		if state := r.State(); state != raft.Follower {
			t.Errorf("raft's state is %v, so it was not overwritten", state)
		}
	})
}

func TestLeaseRenewalsKeepIdleNicknamesHeld(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, slowDownHeartbeats)
		defer c.Close()
		for i, n := range c.Nodes {
			mustClaimNick(t, n, id.Identity("SHA256:"+n.Name), "name"+string(rune('a'+i)))
		}
		idle := long.Size(10*time.Minute, 10*time.Minute, 24*time.Hour)
		since := c.Nodes[0].Feed().Head()
		from, _ := c.Nodes[0].Digest()
		time.Sleep(idle)
		for _, kind := range []turn.Kind{turn.NodeDown, turn.Detached, turn.Graced, turn.Freed, turn.LeaderStarted} {
			if got := c.Nodes[0].countEvents(since, kind); got != 0 {
				t.Errorf("%d events of kind %d in %v of idling", got, kind, idle)
			}
		}
		to, _ := c.Nodes[0].Digest()
		if rate := float64(to-from) / idle.Seconds(); rate > 1 {
			t.Errorf("an idle cluster commits %.2f entries a second, want at most 1", rate)
		}
		awaitSameState(t, c)
	})
}

func TestLeaderChangesNeitherExtendNorShortenLeases(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		dead, live := c.Nodes[0], c.Nodes[1:]
		mustClaimNick(t, dead, alice, "alice")
		seat, _ := mustClaimNick(t, live[0], mallory, "mallory")
		dead.Crash()
		died := time.Now()
		observer := live[0]
		since := observer.Feed().Head()
		for observer.NickStatus("alice").State == lease.Held {
			if gone := time.Since(died); gone > time.Minute {
				t.Fatalf("alice is still held %v after its node crashed", gone)
			}
			// Partition the two remaining nodes until the leader steps down.
			c.Net.Cut(live[0].Name, live[1].Name)
			c.Net.Cut(live[1].Name, live[0].Name)
			time.Sleep(2500 * time.Millisecond)
			// A round trip measured across the previous partition may have increased the timeouts.
			c.Await("the leader steps down", func() bool { return live[0].Counts().Leads+live[1].Counts().Leads == 0 })
			c.Net.HealAll()
			time.Sleep(2500 * time.Millisecond)
		}
		if gone := time.Since(died); gone < ttl {
			t.Errorf("alice was held for only %v, less than its lease", gone)
		}
		if starts := observer.countEvents(since, turn.LeaderStarted); starts < 3 {
			t.Errorf("only %d leaders started: the test is inconclusive", starts)
		}
		if !seat.Holds().Attached || !observer.nickHeldCondition("mallory")() {
			t.Errorf("mallory, whose node lives, holds %+v", seat.Holds())
		}
		if downs := observer.countEvents(since, turn.NodeDown); downs != 1 {
			t.Errorf("%d nodes went down, want the dead one only", downs)
		}
	})
}

func TestSessionsSurviveShortPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		seat, a := mustClaimNick(t, away, alice, "alice")
		since := away.Feed().Head()
		c.Isolate(away)
		pending := postAsync(seat, "from the dark")
		time.Sleep(6 * time.Second)
		if got := away.Health().State; got != cluster.Waiting {
			t.Errorf("cut off for 6 s it stands as %d, want %d", got, cluster.Waiting)
		}
		c.Net.HealAll()
		if o := <-pending; o.err != nil || o.a.Code != fsm.OK {
			t.Errorf("what was typed in the dark: %+v", o)
		}
		c.Await("it serves", away.IsServing)
		if h := seat.Holds(); !h.Attached || h.Token != a.Token {
			t.Errorf("alice holds %+v, had token %d", h, a.Token)
		}
		if got := away.countEvents(since, turn.Detached) + away.countEvents(since, turn.NodeDown); got != 0 {
			t.Errorf("%d endings, want none", got)
		}
		mustPost(t, seat, "still here")
		awaitSameState(t, c)
	})
}

func TestWallClockSkewDoesNotAffectExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		var began time.Time
		for _, n := range slices.Backward(c.Nodes) {
			began = time.Now()
			mustClaimNick(t, n, id.Identity("SHA256:"+n.Name), n.Name)
		}
		observer := c.Nodes[0] // this node has applied an entry that was stamped after the start time
		since := observer.Feed().Head()
		var before, after id.Time
		observer.View(func(s *fsm.State) { before = s.Time() })
		at := time.Now()
		for i, skew := range []time.Duration{5 * time.Hour, -9 * time.Hour, 30 * time.Second, -time.Minute, 0} {
			c.Nodes[i%3].Clock.Skew(skew)
			c.Nodes[(i+1)%3].Clock.Skew(-skew)
			time.Sleep(4 * time.Second)
		}
		observer.View(func(s *fsm.State) { after = s.Time() })
		if got := observer.countEvents(since, turn.NodeDown) + observer.countEvents(since, turn.Detached); got != 0 {
			t.Errorf("%d endings under skewed clocks", got)
		}
		grew, lower, upper := time.Duration(after.Sub(before))*time.Microsecond, time.Since(at)-4*time.Second, time.Since(began)
		if grew > upper || grew < lower {
			t.Errorf("cluster time grew by %v, want %v to %v", grew, lower, upper)
		}
		dead := c.Others(c.Leader())[0]
		observer = c.Others(dead)[0]
		dead.Clock.Skew(-3 * time.Hour)
		dead.Crash()
		died := time.Now()
		c.Await("a dead node's name is in grace", func() bool { return observer.NickStatus(dead.Name).State == lease.Grace })
		if gone := time.Since(died); gone < ttl-4*time.Second || gone > ttl+time.Second {
			t.Errorf("it left held after %v", gone)
		}
	})
}

func TestRestartedNodeEndsItsOldIncarnation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		restarted := c.Others(c.Leader())[0]
		other := c.Others(restarted, c.Leader())[0]
		_, a := mustClaimNick(t, restarted, alice, "alice")
		restarted.Crash()
		at := time.Now()
		restarted.Start()
		c.Await("alice is in grace", func() bool { return other.NickStatus("alice").State == lease.Grace })
		if gone := time.Since(at); gone > 2*time.Second {
			t.Errorf("it took %v, want no waiting for the lease", gone)
		}
		c.Await("it serves", restarted.IsServing)
		if _, back := mustClaimNick(t, restarted, alice, "alice"); back.Token != a.Token {
			t.Errorf("the owner returned with token %d, want %d", back.Token, a.Token)
		}
		awaitSameState(t, c)
	})
}

func TestGracefulStopEndsLeaseAndTransfersLeadership(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		others := c.Others(leader)
		mustClaimNick(t, leader, alice, "alice")
		seat, _ := mustClaimNick(t, others[0], mallory, "mallory")
		at := time.Now()
		stopped := make(chan struct{})
		go func() {
			leader.Stop()
			close(stopped)
		}()
		c.Await("alice is in grace", func() bool { return others[0].NickStatus("alice").State == lease.Grace })
		if gone := time.Since(at); gone > 200*time.Millisecond {
			t.Errorf("alice left held after %v", gone)
		}
		mustPost(t, seat, "next")
		if gap := time.Since(at); gap > 500*time.Millisecond {
			t.Errorf("the next post was accepted %v after the stop", gap)
		}
		<-stopped
		if leader.Err != nil {
			t.Errorf("it stopped with %v", leader.Err)
		}
		if took := time.Since(at); took > 3*time.Second {
			t.Errorf("stopping took %v", took)
		}
	})
}

func TestStopDoesNotWaitForSilentPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Isolate(leader)
		time.Sleep(time.Second)
		at := time.Now()
		leader.Stop()
		if took := time.Since(at); took > 4*time.Second {
			t.Errorf("stopping took %v", took)
		}
		if leader.Err != nil {
			t.Errorf("it stopped with %v", leader.Err)
		}
	})
}

func TestTwoSessionsOfSameUserShareOneName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		first, a := mustClaimNick(t, c.Nodes[0], alice, "alice")
		second, b := mustClaimNick(t, c.Nodes[1], alice, "alice")
		if a.Token != b.Token {
			t.Errorf("tokens %d and %d", a.Token, b.Token)
		}
		mustPost(t, first, "one")
		mustPost(t, second, "two")
		if a, err := first.Leave(t.Context(), fsm.ReleasedNick); err != nil || a.Code != fsm.OK {
			t.Fatalf("leaving: %+v, %v", a, err)
		}
		if st := c.Nodes[0].NickStatus("alice"); st.State != lease.Held || len(st.Live) != 1 {
			t.Errorf("after the first left: %+v", st)
		}
		mustPost(t, second, "still here")
		if a, err := second.Leave(t.Context(), fsm.LinkLost); err != nil || a.Code != fsm.OK {
			t.Fatalf("leaving: %+v, %v", a, err)
		}
		if st := c.Nodes[1].NickStatus("alice"); st.State != lease.Grace {
			t.Errorf("after the second's line broke: %+v", st)
		}
		third, d := mustClaimNick(t, c.Nodes[2], alice, "alice")
		if d.Token != a.Token {
			t.Errorf("the owner returned with token %d, want %d", d.Token, a.Token)
		}
		_, _ = third.Leave(t.Context(), fsm.ReleasedNick)
		if st := c.Nodes[2].NickStatus("alice"); st.State != lease.Free {
			t.Errorf("after quitting: %+v", st)
		}
		awaitSameState(t, c)
	})
}
