package push

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/long"
)

var (
	seedCount = flag.Int("seeds", 0, "how many seeds the randomized test runs; 0: one, and more with MONIKER_LONG=1")
	firstSeed = flag.Uint64("from", 1, "the first of them")
)

// numFixedSeeds is the number of seeds, from 1, that a long run plays by default. Only these must judge enough mentions,
// because another seed can have too few by chance.
const numFixedSeeds = 20

func TestUnreadMentionsArePushedAcrossRandomSeeds(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster for about ten minutes")
	long.CollectGarbageLessOften()
	for i := range cmp.Or(*seedCount, long.Size(0, 1, numFixedSeeds)) {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := &run{T: t, dice: newDice(seed, 0)}
				defer r.printTraceOnFailure()
				if enough := simulate(r, seed).judge(); !enough && seed <= numFixedSeeds {
					t.Error("invalid run: too few mentions were judged")
				}
			})
		})
	}
}

// simulate injects a failover, an outage of ntfy and a loss of the majority, in random order. More faults may overlap
// them. It returns the record of the run.
func simulate(r *run, seed uint64) *oracle {
	server := &ntfy{}
	nodes := startNodes(r, server)
	defer nodes.close()
	users := newChat(r, nodes)
	chatFor := func(d time.Duration) {
		for end := time.Now().Add(d); time.Now().Before(end); {
			if nodes.serving() != nil {
				users.act()
			}
			nodes.wait(r.between(0, 3*time.Second))
		}
	}
	outage := func(b behaviour) func() {
		return func() {
			r.record("ntfy: %s", b)
			server.behave(b)
		}
	}
	failovers := []func(){nodes.killLeader, nodes.restartLeader, nodes.isolateLeader}
	outages := []func(){outage(refuses), outage(hangs), outage(fails), outage(limits), outage(losesAnswer)}
	kinds := [][]func(){failovers, outages, {nodes.killFollowers, nodes.isolateAll}}
	plan := newDice(seed, 1) // separate from the users' choices, whose number depends on the scheduling
	for round, kind := range plan.rng.Perm(len(kinds)) {
		chatFor(plan.between(time.Minute, 2*time.Minute))
		users.call() // the second call still waits for its push when the fault begins
		nodes.wait(poll)
		users.call()
		pick(plan, kinds[kind])()
		chatFor(plan.between(0, 90*time.Second))
		for plan.oneIn(2) {
			if fault := pick(plan, pick(plan, kinds)); nodes.serving() != nil {
				fault()
			}
			chatFor(plan.between(0, 40*time.Second))
		}
		if round == 0 && seed%4 == 0 { // the fault lasts until messages are given up
			nodes.wait(plan.between(giveUp-3*time.Minute, giveUp))
		}
		outage(accepts)()
		nodes.heal()
	}
	if seed%10 == 0 { // an absent user's interval reaches its maximum
		chatFor(3 * maxInterval)
	}
	nodes.wait(delay + maxPause)
	return &oracle{run: r, mentions: users.mentions, owners: users.owners, leaders: nodes.leaders, requests: server.received()}
}

type dice struct{ rng *rand.Rand }

func newDice(seed, stream uint64) dice { return dice{rand.New(rand.NewPCG(seed, stream))} }

func (d dice) oneIn(n int) bool { return d.rng.IntN(n) == 0 }

func (d dice) between(low, high time.Duration) time.Duration {
	return low + time.Duration(d.rng.Int64N(int64(high-low)))
}

func pick[T any](d dice, from []T) T { return from[d.rng.IntN(len(from))] }

// run holds the users' random source and the trace of one seed. Only the test's goroutine uses it.
type run struct {
	*testing.T
	dice
	trace []string
}

func (r *run) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *run) record(format string, args ...any) {
	r.trace = append(r.trace, stamp(time.Now())+" "+fmt.Sprintf(format, args...))
}

func (r *run) printTraceOnFailure() {
	if r.Failed() {
		slices.Sort(r.trace)
		r.Log("\n" + strings.Join(r.trace, "\n"))
	}
}

func stamp(t time.Time) string { return t.UTC().Format("15:04:05.000") }

// timeline records the changes of a value.
type timeline[T comparable] []change[T]

type change[T any] struct {
	at    time.Time
	value T
}

func (l *timeline[T]) set(value T) {
	if len(*l) == 0 || (*l)[len(*l)-1].value != value {
		*l = append(*l, change[T]{time.Now(), value})
	}
}

// at returns the last change up to t, or zero if there is none.
func (l timeline[T]) at(t time.Time) change[T] {
	for _, c := range slices.Backward(l) {
		if !c.at.After(t) {
			return c
		}
	}
	return change[T]{}
}

// near reports whether ok holds for a value that was current at most d before or after t.
func (l timeline[T]) near(t time.Time, d time.Duration, ok func(T) bool) bool {
	return ok(l.at(t.Add(-d)).value) || slices.ContainsFunc(l, func(c change[T]) bool {
		return c.at.Sub(t).Abs() <= d && ok(c.value)
	})
}
