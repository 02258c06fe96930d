package sim

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// healthRecorder records the health changes that one seat has seen.
type healthRecorder struct {
	mu    sync.Mutex
	seen  []cluster.HealthState
	since []time.Time
}

func (r *healthRecorder) record(n *cluster.Node) {
	s := n.Health().State
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.seen) == 0 || r.seen[len(r.seen)-1] != s {
		r.seen, r.since = append(r.seen, s), append(r.since, time.Now())
	}
}

func (r *healthRecorder) states() []cluster.HealthState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.seen)
}

func setDurationSetting(t *testing.T, n *Node, name setting.Name, d time.Duration) {
	t.Helper()
	if err := n.Do(fsm.SetSetting{Name: name, Value: int64(d / time.Microsecond)}); err != nil {
		t.Fatal(err)
	}
}

// TestSeatsAreWokenWhenNodeHealthChanges checks that every seat is woken at every change, even if
// other callers read the health meanwhile.
func TestSeatsAreWokenWhenNodeHealthChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		setDurationSetting(t, away, setting.LeaseGrace, time.Minute)
		seats := make([]*healthRecorder, 20)
		for i := range seats {
			w := &healthRecorder{}
			seats[i] = w
			w.record(away.Node)
			wake := make(chan struct{}, 1)
			seat := away.Open(id.Identity("SHA256:"+string(rune('a'+i))), "", func() { notifyNonBlocking(wake) })
			if i%2 == 0 { // the other seats have no nickname
				if a, err := seat.Claim(t.Context(), Nick("name"+string(rune('a'+i)))); err != nil || a.Code != fsm.OK {
					t.Fatal(a, err)
				}
			}
			ctx, cancel := context.WithCancel(context.Background())
			done := make(chan struct{})
			go func() {
				defer close(done)
				for {
					select {
					case <-wake:
						w.record(away.Node)
					case <-ctx.Done():
						return
					}
				}
			}()
			defer func() { cancel(); <-done }()
		}
		c.Isolate(away)
		cut := time.Now()
		for time.Since(cut) < 90*time.Second {
			away.Health() // Reading the health without a seat must not keep the seats from being woken.
			time.Sleep(37 * time.Millisecond)
		}
		c.Net.HealAll()
		c.Await("it serves", away.IsServing)
		time.Sleep(time.Second)
		for i, w := range seats {
			got := w.states()
			// After reconnecting, the node may pass through further states while it registers again.
			want := []cluster.HealthState{cluster.Serving, cluster.Waiting, cluster.ReadOnly, cluster.Lost}
			if len(got) < 5 || !slices.Equal(got[:4], want) || got[len(got)-1] != cluster.Serving {
				t.Fatalf("seat %d was woken to see %v, want %v and in the end %d", i, got, want, cluster.Serving)
			}
			if wait := w.since[1].Sub(cut); wait > 3*time.Second {
				t.Errorf("seat %d: waiting %v after the cut", i, wait)
			}
			if over := w.since[2].Sub(cut); over > ttl {
				t.Errorf("seat %d: read-only %v after the cut, when its lease was over", i, over)
			}
			if lost := w.since[3].Sub(cut); lost > ttl+time.Minute {
				t.Errorf("seat %d: lost %v after the cut, when grace was over", i, lost)
			}
		}
		if n := away.Counts(); n.TimesReadOnly < 1 || n.TimesWaiting < 1 || n.IncarnationsLost != 1 {
			t.Errorf("the counts are %+v, want the node to have waited, been read-only and lost one incarnation", n)
		}
	})
}

func notifyNonBlocking(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// The status shows how long a crashed node has been unreachable. That duration must be measured from the node's last
// lease renewal, not from the last status request.
func TestNodeDowntimeIsMeasuredFromLastRenewal(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		observer := c.Leader()
		dead := c.Others(observer)[0]
		mustClaimNick(t, dead, alice, "alice") // the session prevents the incarnation's record from being deleted
		time.Sleep(2 * time.Minute)            // no status requests meanwhile
		dead.Crash()
		died := time.Now()
		time.Sleep(3 * time.Second)
		for _, via := range []*Node{observer, c.Others(dead, observer)[0]} {
			at := time.Now()
			st, _ := peerStatus(via, dead)
			if took := time.Since(at); took > time.Second {
				t.Errorf("%s took %v to say how things are", via.Name, took)
			}
			if ago, gone := st.Unheard, time.Since(died); st.Reachable || ago < gone-2*time.Second || ago > gone+5*time.Second {
				t.Errorf("%s has not heard from it for %v; it died %v ago", via.Name, ago, gone)
			}
		}
		// Cluster time stops without a leader, but the reported unreachable time must still grow.
		other := c.Others(dead, observer)[0]
		for _, n := range c.Others(observer) {
			if n.Running() {
				n.Crash()
			}
		}
		const alone = 4 * time.Minute
		time.Sleep(alone)
		if st, _ := peerStatus(observer, other); st.Unheard < alone || st.Unheard > alone+10*time.Second {
			t.Errorf("alone for %v, it has heard from another %v ago", alone, st.Unheard)
		}
	})
}

// When a node without sessions loses its lease, its incarnation record is deleted. The other nodes must still report
// correctly how long that node has been unreachable, whether or not anyone requested the status earlier.
func TestNodeDowntimeIsStillReportedAfterIncarnationIsDeleted(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	for _, how := range []string{"killed", "stopped"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				observer := c.Leader()
				gone, other := c.Others(observer)[0], c.Others(observer)[1]
				time.Sleep(3 * time.Minute) // Let a long time pass without a status request.
				if how == "killed" {
					gone.Crash()
				} else {
					gone.Stop()
				}
				end := time.Now()
				check := func(nodes ...*Node) {
					t.Helper()
					for _, via := range nodes {
						st, _ := peerStatus(via, gone)
						if ago, want := st.Unheard, time.Since(end); st.Reachable || ago < want-time.Second || ago > want+4*time.Second {
							t.Errorf("%s has not heard from it for %v; it was %s %v ago", via.Name, ago, how, want)
						}
					}
				}
				for range 8 {
					time.Sleep(4 * time.Second)
					check(observer, other)
				}
				other.Crash() // Restart the node, so that it has only the log to derive the unreachable time from.
				other.Start()
				c.Await("it serves", other.IsServing)
				check(observer, other)
			})
		})
	}
}

// An isolated node passes through several unhealthy states. The outage duration in Health.Away must not reset when
// the state changes, and the log must report the total duration.
func TestOutageDurationSpansAllUnhealthyStates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		setDurationSetting(t, away, setting.LeaseGrace, 10*time.Second)
		if h := away.Health(); h.Away != 0 {
			t.Errorf("it serves, and has been away for %v", h.Away)
		}
		before := len(logs.nodeLines(away.Name))
		c.Isolate(away)
		cut := time.Now()
		seen := map[cluster.HealthState]bool{}
		last := cut // when the node was last serving
		for time.Since(cut) < 33*time.Second || !away.IsServing() {
			if time.Since(cut) > 33*time.Second {
				c.Net.HealAll()
			}
			h := away.Health()
			seen[h.State] = true
			if h.State == cluster.Serving {
				last = time.Now()
			} else if d := h.Away - time.Since(last); d < -150*time.Millisecond || d > 150*time.Millisecond || h.For > h.Away {
				t.Errorf("%v: away %v, for %v; it last served %v ago", h.State, h.Away, h.For, time.Since(last))
			}
			time.Sleep(50 * time.Millisecond)
		}
		if !seen[cluster.Waiting] || !seen[cluster.ReadOnly] || !seen[cluster.Lost] {
			t.Errorf("it went through %v only", seen)
		}
		logs.awaitLine(c, away, `this node serves again: after=3[2-4]`)
		if lines := matchingLines(logs.nodeLines(away.Name)[before:], "no answer|read-only|lost:|this node serves again"); len(lines) != 4 {
			t.Errorf("it tells of that in %d lines: %q", len(lines), lines)
		}
	})
}
