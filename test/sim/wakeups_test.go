package sim

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/setting"
)

// The test does not call Health during a fault, because that would take a sample.
func TestIdleNodeWakesSeatsWhenTimeoutExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 2, func(c *raft.Config) {
			c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 5*time.Second, 5*time.Second, 5*time.Second
		})
		defer c.Close()
		n := c.Others(c.Leader())[0]
		var wakeUps atomic.Int64
		n.Open(alice, "", func() { wakeUps.Add(1) })
		expect := func(fault string, timeout time.Duration, heal func()) {
			wakeUps.Store(0)
			done := make(chan error)
			go func() { done <- n.Do(fsm.SetMotd{Text: time.Now().String()}) }()
			time.Sleep(timeout + 110*time.Millisecond)
			if wakeUps.Load() == 0 {
				t.Errorf("%s: the seat was not woken after %v", fault, timeout)
			}
			heal()
			<-done
			time.Sleep(5300 * time.Millisecond)
		}
		for range 4 {
			expect("a stalled disk", 1500*time.Millisecond, n.HangDisk())
			c.Isolate(n)
			expect("no answer", 2*time.Second, c.Net.HealAll)
		}
	})
}

func TestIdleNodeRenewsOnTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		n := c.Leader()
		entriesIn := func(d time.Duration) uint64 {
			before := n.startedRaft.LastIndex()
			time.Sleep(d)
			return n.startedRaft.LastIndex() - before
		}
		time.Sleep(5 * time.Second)
		if got := entriesIn(7 * ttl); got != 21 {
			t.Errorf("%d renewals, want three in each TTL", got)
		}
		for range 3 {
			setDurationSetting(t, n, setting.LeaseTTL, time.Minute)
			c.Await("the last renewal is overdue by the shorter TTL", func() bool { return entriesIn(5300*time.Millisecond) == 0 })
			before := n.startedRaft.LastIndex()
			setDurationSetting(t, n, setting.LeaseTTL, ttl)
			time.Sleep(100 * time.Millisecond)
			if n.startedRaft.LastIndex() < before+2 {
				t.Error("the shorter TTL has caused no renewal")
			}
		}
	})
}

func TestDiskIsMeasuredOftenOnlyWhileLogGrows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		n := c.Leader()
		var count atomic.Int64
		n.Stop()
		n.DiskSpace = func() store.Space {
			count.Add(1)
			return store.Space{}
		}
		n.Start()
		c.Await("it serves", n.IsServing)
		count.Store(0)
		time.Sleep(10 * time.Second)
		idle := count.Swap(0)
		for range 100 {
			c.must(n.Do(fsm.SetMotd{Text: time.Now().String()}))
			time.Sleep(100 * time.Millisecond)
		}
		if busy := count.Load(); idle < 10 || idle > 16 || busy < 39 || busy > 42 {
			t.Errorf("in 10 s, %d measurements when idle and %d when busy", idle, busy)
		}
	})
}

func TestFormerLeaderWatchesItsSuccessor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		for _, n := range c.Nodes {
			c.must(n.Lead(t.Context(), n.ID))
			time.Sleep(time.Second)
		}
		leader := c.Leader()
		if took, _ := measureFailover(t, c, leader, leader.Crash); took > 60*time.Millisecond {
			t.Errorf("the post took %v", took)
		}
	})
}
