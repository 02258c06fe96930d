package incarnation

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/view"
)

func TestStandingFollowsTheLease(t *testing.T) {
	good := evidence{started: true, live: true, known: true, late: waitingAfter, ttl: 10 * time.Second, lease: 10 * time.Second, grace: 10 * time.Minute}
	const sure = 9550 * time.Millisecond // 10 s less 2 % and 250 ms
	for _, c := range []struct {
		name string
		with func(*evidence)
		want Standing
	}{
		{"all is well", func(*evidence) {}, Serving},
		{"nothing was registered", func(e *evidence) { e.started = false }, Starting},
		{"no leader is known", func(e *evidence) { e.known = false }, Waiting},
		{"an answer is 2 s late", func(e *evidence) { e.unanswered = 2 * time.Second }, Serving},
		{"an answer is later", func(e *evidence) { e.unanswered = 2*time.Second + 1 }, Waiting},
		{"the lease is nearly over", func(e *evidence) { e.age = sure }, Serving},
		{"the lease may be over", func(e *evidence) { e.age = sure + 1 }, ReadOnly},
		{"the state has ended it", func(e *evidence) { e.live = false }, ReadOnly},
		{"the ttl was raised since", func(e *evidence) { e.ttl, e.age = time.Hour, sure+1 }, ReadOnly},
		{"the ttl was lowered since", func(e *evidence) { e.ttl, e.age = 3*time.Second, 2690*time.Millisecond+1 }, ReadOnly},
		{"the lease was extended", func(e *evidence) { e.lease, e.age = 19*time.Second, sure+1 }, ReadOnly},
		{"grace is nearly over", func(e *evidence) { e.age = sure + 588*time.Second }, ReadOnly},
		{"grace may be over", func(e *evidence) { e.age = sure + 588*time.Second + 1 }, Lost},
		{"and it ended", func(e *evidence) { e.live, e.lease, e.age = false, 0, time.Hour }, Lost},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := good
			c.with(&e)
			if e.judge() != c.want {
				t.Errorf("%d, want %d", e.judge(), c.want)
			}
		})
	}
}

func TestOutageIsLoggedOnceWithItsLength(t *testing.T) {
	const s = time.Second
	type step struct {
		at time.Duration
		is Standing
	}
	for _, c := range []struct {
		name  string
		steps []step
		want  []string // the node was last found Serving 100 ms before each trouble
	}{
		{"an election", []step{{5 * s, Waiting}, {5*s + 4*time.Millisecond, Serving}, {6 * s, Waiting}, {7 * s, Serving}}, nil},
		{"a longer wait", []step{{5 * s, Waiting}, {7 * s, Serving}},
			[]string{"[WARN]  no answer from the other nodes", "[INFO]  connected to the other nodes again: after=2.1s"}},
		{"33 s, and back by way of a short wait", []step{{5 * s, Waiting}, {12 * s, ReadOnly}, {36 * s, Waiting}, {37 * s, Serving}},
			[]string{"[WARN]  no answer from the other nodes", "[WARN]  read-only", "[INFO]  connected to the other nodes again: after=32.1s"}},
		{"lost, and back", []step{{5 * s, Waiting}, {12 * s, ReadOnly}, {20 * s, Lost}, {40 * s, Waiting}, {41 * s, Serving}},
			[]string{"[WARN]  no answer", "[WARN]  read-only", "[WARN]  lost", "[INFO]  connected to the other nodes again: after=36.1s"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := &Judge{env: fake.Env("me", fake.NewClock())}
			log := fake.Record(n.env)
			v := verdict{}
			told := loggedStanding{}
			steps := append([]step{{s, Serving}}, c.steps...)
			for i := time.Duration(0); i <= 50*s; i += judgeEvery {
				for len(steps) > 0 && steps[0].at <= i {
					v.standing, v.since = steps[0].is, i
					steps = steps[1:]
					told = n.logStanding(told, v)
				}
				v.at = i
				if v.standing == Serving {
					v.lastServing = i
				}
				told = n.logStanding(told, v)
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

func TestPauseOfTheProcessIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t)
		log := fake.Record(n.env)
		go NewJudge(n.keeper, view.New("me", n.machine, nil)).Run(t.Context())
		for _, round := range []time.Duration{judgeEvery, 40 * time.Second, judgeEvery} {
			synctest.Wait()
			n.clock.Advance(round)
			time.Sleep(judgeEvery)
		}
		synctest.Wait()
		if got := log.String(); strings.Count(got, "[WARN]  this node did not run") != 1 || !strings.Contains(got, "for=40s") {
			t.Errorf("logged\n%s", got)
		}
	})
}
