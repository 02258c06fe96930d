package linear

import (
	"maps"
	"math/rand/v2"
	"time"
)

// burstBudget determines how many fault bursts a plan has: burstBudget divided by the number of nodes. Small clusters
// get more bursts because they are cheaper to simulate.
const burstBudget = 30

// Burst is a sequence of faults that are injected in such quick succession that they affect the same election.
type Burst struct {
	// Steps start in order, and each Step.At is relative to the previous step. A non-persistent fault ends after
	// Step.For, or when the burst ends if that is sooner. After the burst a majority must make progress.
	Steps []Step
	// Tail is how long the burst continues after its last step has begun.
	Tail time.Duration
	// CountsElections enables counting the elections after the burst, while its persistent faults are still active.
	CountsElections bool
}

// burstWeights holds the weights by which the faults in a plan's bursts are selected.
type burstWeights struct {
	speeds     map[string]int // network and disk speeds, set before any fault
	first      map[string]int // faults that trigger an election
	next       map[string]int
	persistent map[string]int // weights of the faults that remain active after the burst; a burst may take down a minority in addition
	brief      bool           // whether some faults end before their burst does
}

// newBurstPlan creates a plan that has only bursts.
func newBurstPlan(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := Plan{Seed: seed, Nodes: oneOf(r, 2, 3, 3, 4, 5, 5, 5), Scrubs: r.IntN(4) == 0}
	mix := newBurstWeights(r, p.Nodes)
	for range burstBudget / p.Nodes {
		p.Bursts = append(p.Bursts, mix.newBurst(r))
	}
	counted := &p.Bursts[r.IntN(len(p.Bursts))]
	counted.CountsElections = true
	if r.IntN(4) > 0 {
		counted.Steps = append(counted.Steps, Step{Fault: "uneven disks", Seed: r.Uint64(), Persistent: true})
	}
	return p
}

// newBurstWeights returns the fault weights for one plan. It omits whole families of faults at random, so that the
// remaining faults coincide more often.
func newBurstWeights(r *rand.Rand, nodes int) burstWeights {
	m := burstWeights{
		speeds:     map[string]int{"two sites": 4, "new speeds": 1},
		first:      map[string]int{"power cut": 4, "isolate leader": 2, "crash leader": 1, "hand over": 1},
		next:       map[string]int{"isolate candidate": 2, "isolate loser": 4, "hand over": 2, "power cut": 1},
		persistent: map[string]int{},
		brief:      r.IntN(2) == 0,
	}
	if nodes == 2 || r.IntN(4) == 0 { // a two-node cluster cannot fail over
		m.speeds["new speeds"] = 16
		m.first["demote"] = 16
		maps.Copy(m.next, map[string]int{"demote": 6, "promote": 6, "new speeds": 2})
	}
	for _, family := range []burstWeights{
		{next: map[string]int{"crash": 2, "crash leader": 2, "isolate": 1, "one way": 3, "halves": 1, "freeze": 1}},
		{next: map[string]int{"uneven disks": 3, "uneven links": 3}},
		{next: map[string]int{"frequent snapshots": 4}, persistent: map[string]int{"frequent snapshots": 1}},
		{next: map[string]int{"firewall": 3}, persistent: map[string]int{"firewall": 4}},
		{
			next:       map[string]int{"DNS down": 1, "DNS late": 1, "DNS wrong": 1},
			persistent: map[string]int{"DNS down": 2, "DNS late": 1, "DNS wrong": 1},
		},
	} {
		if r.IntN(3) == 0 {
			maps.Copy(m.next, family.next)
			maps.Copy(m.persistent, family.persistent)
		}
	}
	return m
}

func (w burstWeights) newBurst(r *rand.Rand) (b Burst) {
	add := func(fault string, persistent bool) {
		gap := millis(r.IntN(oneOf(r, 50, 200, 700)))
		duration := time.Hour // long enough that the fault lasts until the burst ends
		if w.brief && r.IntN(2) == 0 {
			duration = millis(r.IntN(1000))
		}
		b.Steps = append(b.Steps, Step{At: gap, For: duration, Fault: fault, Seed: r.Uint64(), Persistent: persistent})
	}
	add(weightedChoice(r, w.speeds), false)
	b.Steps[0].At += oneOf(r, 0, time.Second, time.Second) // gives restarted nodes time to reconnect
	add(weightedChoice(r, w.first), false)
	if r.IntN(4) > 0 {
		add("isolate loser", false)
	}
	for range r.IntN(oneOf(r, 2, 7)) {
		add(weightedChoice(r, w.next), false)
	}
	if r.IntN(4) > 0 {
		add("lose a minority", true)
	}
	if len(w.persistent) > 0 && r.IntN(3) == 0 {
		add(weightedChoice(r, w.persistent), true)
	}
	b.Tail = millis(500 + r.IntN(1000))
	return b
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func millis(n int) time.Duration { return time.Duration(n) * time.Millisecond }
