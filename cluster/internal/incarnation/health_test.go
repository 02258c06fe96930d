package incarnation

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/view"
)

func TestHealthStateDependsOnLeaseAndLeader(t *testing.T) {
	good := healthInputs{started: true, live: true, leaderKnown: true, maxUnanswered: waitingAfter,
		ttl: 10 * time.Second, lease: 10 * time.Second, grace: 10 * time.Minute}
	const safeLease = 9550 * time.Millisecond // the 10 s TTL minus 2% drift and the 250 ms margin
	for _, c := range []struct {
		name string
		with func(*healthInputs)
		want HealthState
	}{
		{"all is well", func(*healthInputs) {}, Serving},
		{"nothing was registered", func(e *healthInputs) { e.started = false }, Starting},
		{"no leader is known", func(e *healthInputs) { e.leaderKnown = false }, Waiting},
		{"an answer is 2 s late", func(e *healthInputs) { e.unanswered = 2 * time.Second }, Serving},
		{"an answer is later", func(e *healthInputs) { e.unanswered = 2*time.Second + 1 }, Waiting},
		{"the lease is nearly over", func(e *healthInputs) { e.age = safeLease }, Serving},
		{"the lease may be over", func(e *healthInputs) { e.age = safeLease + 1 }, ReadOnly},
		{"the state has ended it", func(e *healthInputs) { e.live = false }, ReadOnly},
		{"the ttl was raised since", func(e *healthInputs) { e.ttl, e.age = time.Hour, safeLease+1 }, ReadOnly},
		{"the ttl was lowered since", func(e *healthInputs) { e.ttl, e.age = 3*time.Second, 2690*time.Millisecond+1 }, ReadOnly},
		{"the lease was extended", func(e *healthInputs) { e.lease, e.age = 19*time.Second, safeLease+1 }, ReadOnly},
		{"grace is nearly over", func(e *healthInputs) { e.age = safeLease + 588*time.Second }, ReadOnly},
		{"grace may be over", func(e *healthInputs) { e.age = safeLease + 588*time.Second + 1 }, Lost},
		{"and it ended", func(e *healthInputs) { e.live, e.lease, e.age = false, 0, time.Hour }, Lost},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := good
			c.with(&e)
			if e.healthState() != c.want {
				t.Errorf("%d, want %d", e.healthState(), c.want)
			}
		})
	}
}

func TestOutageIsLoggedOnceWithDuration(t *testing.T) {
	const s = time.Second
	type step struct {
		at time.Duration
		is HealthState
	}
	for _, c := range []struct {
		name  string
		steps []step
		want  []string // logged durations start at the last Serving sample, 100 ms before the outage
	}{
		{"an election", []step{{5 * s, Waiting}, {5*s + 4*time.Millisecond, Serving}, {6 * s, Waiting}, {7 * s, Serving}}, nil},
		{"a longer wait", []step{{5 * s, Waiting}, {7 * s, Serving}},
			[]string{"[WARN]  no answer from the other nodes", "[INFO]  this node serves again: after=2.1s"}},
		{"33 s, and back by way of a short wait", []step{{5 * s, Waiting}, {12 * s, ReadOnly}, {36 * s, Waiting}, {37 * s, Serving}},
			[]string{"[WARN]  no answer from the other nodes", "[WARN]  read-only", "[INFO]  this node serves again: after=32.1s"}},
		{"lost, and back", []step{{5 * s, Waiting}, {12 * s, ReadOnly}, {20 * s, Lost}, {40 * s, Waiting}, {41 * s, Serving}},
			[]string{"[WARN]  no answer", "[WARN]  read-only", "[WARN]  lost", "[INFO]  this node serves again: after=36.1s"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := &HealthMonitor{env: fake.Env("me", fake.NewClock())}
			log := fake.CaptureLog(n.env)
			v := healthSample{}
			logged := loggedHealth{}
			steps := append([]step{{s, Serving}}, c.steps...)
			for i := time.Duration(0); i <= 50*s; i += healthCheckInterval {
				for len(steps) > 0 && steps[0].at <= i {
					v.state, v.since = steps[0].is, i
					steps = steps[1:]
					logged = n.logHealthChange(logged, v)
				}
				v.at = i
				if v.state == Serving {
					v.lastServing = i
				}
				logged = n.logHealthChange(logged, v)
			}
			lines := strings.Split(strings.TrimSpace(log.String()), "\n")
			if log.Len() == 0 {
				lines = nil
			}
			if len(lines) != len(c.want) {
				t.Fatalf("logged:\n%s", log)
			}
			for i, want := range c.want {
				if !strings.HasPrefix(lines[i], want) {
					t.Errorf("%q, want %q", lines[i], want)
				}
			}
		})
	}
}

func TestProcessPauseIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t)
		log := fake.CaptureLog(n.env)
		go NewHealthMonitor(n.renewer, view.New("me", n.machine, nil), func() time.Duration { return 0 }).Run(t.Context())
		for _, round := range []time.Duration{healthCheckInterval, 40 * time.Second, healthCheckInterval} {
			synctest.Wait()
			n.clock.Advance(round)
			time.Sleep(healthCheckInterval)
		}
		synctest.Wait()
		if got := log.String(); strings.Count(got, "[WARN]  this node did not run") != 1 || !strings.Contains(got, "for=40s") {
			t.Errorf("logged\n%s", got)
		}
	})
}

func TestWaitForNextSampleIsNoProcessPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t)
		log := fake.CaptureLog(n.env)
		m := NewHealthMonitor(n.renewer, view.New("me", n.machine, nil), func() time.Duration { return 0 })
		m.newest.Store(&healthSample{state: Serving, stableFor: stableCheckInterval})
		go m.Run(t.Context())
		synctest.Wait()
		n.clock.Advance(stableCheckInterval + logPauseAfter - time.Millisecond)
		synctest.Sleep(stableCheckInterval)
		if got := log.String(); strings.Contains(got, "did not run") {
			t.Errorf("logged\n%s", got)
		}
	})
}
