package push

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/long"
)

var (
	seedCount = flag.Int("seeds", 0, "how many seeds the randomized tests run; 0: one, and more with MONIKER_LONG=1")
	firstSeed = flag.Uint64("from", briefSeed, "the first of them")
)

const (
	// briefSeed has fewer rounds than the others, because every run of the tests plays it.
	briefSeed = 0

	// lastFixedSeed is the last seed that a long run plays by default.
	lastFixedSeed = 20
)

func TestUnreadMentionsArePushedAcrossRandomSeeds(t *testing.T) {
	playSeeds(t, simulateChat, tally{covered: 6, suppressed: 10, called: 6})
}

// playSeeds judges a simulation for each seed. A run that counts less than want is invalid.
func playSeeds(t *testing.T, simulate simulation, want tally) {
	long.SkipIfShort(t, "it simulates a cluster for several minutes")
	long.CollectGarbageLessOften()
	t.Parallel()
	for i := range cmp.Or(*seedCount, long.Size(0, 1, 1+lastFixedSeed)) {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := &run{T: t, dice: newDice(seed, 0)}
				defer r.printTraceOnFailure()
				o := simulate(r, seed)
				o.judge()
				t.Logf("%d mentions, %d pushes: %v", len(o.mentions), len(o.requests), o.tally)
				for _, v := range o.violations {
					t.Errorf("%s: %s", v.rule, v.details)
				}
				for _, name := range slices.Sorted(maps.Keys(want)) {
					if least := minimum(name, want[name], seed); o.tally[name] < least {
						t.Errorf("invalid run: %d %s, want at least %d", o.tally[name], name, least)
					}
				}
			})
		})
	}
}

// minimum returns how many cases a seed must judge, given that number for a fixed seed. Any other seed needs only one
// case, which the simulations arrange.
func minimum(name count, full int, seed uint64) int {
	switch {
	case seed == briefSeed:
		return min(full, 2)
	case name == noButtons, name == pushedAfterTap: // no simulation arranges these
		return 0
	case seed <= lastFixedSeed:
		return full
	}
	return 1
}

// simulation plays one seed, and returns the record of the run.
type simulation func(r *run, seed uint64) *oracle

// simulateChat injects a failover, an outage of ntfy and a loss of the majority, in random order. More faults may overlap
// them.
func simulateChat(r *run, seed uint64) *oracle {
	nodes := startNodes(r)
	defer nodes.close()
	users := newChat(r, nodes, []string{"#ops", "#dev", privateRoom}, "alice", "bob", "carol", "dave", "erin", "frank")
	chatFor := func(d time.Duration) {
		for end := time.Now().Add(d); time.Now().Before(end); {
			if nodes.serving() != nil {
				users.act()
			}
			nodes.wait(r.between(0, 3*time.Second))
		}
	}
	outage := func(b behaviour) func() {
		return func() { nodes.setNtfy(b, nodes.cluster.Nodes...) }
	}
	failovers := []func(){nodes.killLeader, nodes.restartLeader, nodes.isolateLeader}
	outages := []func(){outage(refuses), outage(hangs), outage(fails), outage(limits), outage(losesAnswer)}
	kinds := [][]func(){failovers, outages, {nodes.killFollowers, nodes.isolateAll}}
	plan := newDice(seed, 1) // separate from the users' choices, whose number depends on the scheduling
	rounds := plan.rng.Perm(len(kinds))
	if seed == briefSeed {
		rounds = []int{0}
	} else {
		users.greet()
	}
	for round, kind := range rounds {
		if round == 1 && seed%2 == 0 { // a follower stands in
			nodes.setNtfy(pick(plan, failures), nodes.awaitLeader())
		}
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
		if round == 0 && seed%4 == 0 && seed != briefSeed { // the fault lasts until messages are given up
			nodes.wait(plan.between(giveUp-3*time.Minute, giveUp))
		}
		outage(accepts)()
		nodes.heal()
	}
	if seed%10 == 0 && seed != briefSeed { // an absent user's interval reaches its maximum
		chatFor(3 * maxInterval)
	}
	nodes.wait(delay + patience)
	return newOracle(users)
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
	plant bug // may be nil

	pushText bool // the nodes have --push-text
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
		r.Log("\n" + strings.Join(slices.Compact(r.trace), "\n"))
	}
}

func stamp(t time.Time) string { return t.UTC().Format("15:04:05.000") }

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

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
	return l.within(t.Add(-d), t.Add(d), ok)
}

// within reports whether ok holds for a value that was current at some time of a period.
func (l timeline[T]) within(from, to time.Time, ok func(T) bool) bool {
	return ok(l.at(from).value) || slices.ContainsFunc(l, func(c change[T]) bool {
		return !c.at.Before(from) && !c.at.After(to) && ok(c.value)
	})
}

// since returns from when on ok has held without a break until t.
func (l timeline[T]) since(t time.Time, ok func(T) bool) time.Time {
	start := t
	for _, c := range slices.Backward(l) {
		if c.at.After(t) {
			continue
		}
		if !ok(c.value) {
			break
		}
		start = c.at
	}
	return start
}
