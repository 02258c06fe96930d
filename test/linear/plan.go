package linear

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/cluster"
)

// Plan describes a run.
type Plan struct {
	Seed   uint64
	Nodes  int
	Bursts []Burst // come first
	Past   []Round // come before the steps
	Length time.Duration
	Steps  []Step  // may overlap, and all end within Length
	Rounds []Round // come after the steps
	Scrubs bool    // erase.within is short, so that nodes often take snapshots and cut their logs
	SQLite bool    // the archives are files
	// PlantInArchive plants an error in every archive; may be nil.
	PlantInArchive func(cluster.ArchiveStore) cluster.ArchiveStore
	// StaleReads plants an error: clients read without checking that the data is current.
	StaleReads bool
	// LenientStatus plants an error: the strict status passes with any majority.
	LenientStatus bool
}

// Step is one fault of a plan. Seed determines its random choices.
type Step struct {
	At, For time.Duration // At is not used in a round
	Fault   string
	Seed    uint64
	Stays   bool // in a round or a burst: the fault does not end after For
	Settles bool // in a round: the next step waits for the change of members
}

// Round is a sequence of steps. After the last one a majority must make progress, while the faults
// stay. Then they end, and every node must serve.
type Round []Step

// newPlan creates a plan from a seed. Half of the plans have bursts.
func newPlan(seed uint64) Plan {
	if seed%4 >= 2 {
		return newBurstPlan(seed)
	}
	return newStepPlan(seed)
}

// newStepPlan creates a plan of steps and rounds. It has faults that replace a leader and that outlast
// a lease. A plan with more rounds has fewer steps, so that all cost about the same.
func newStepPlan(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := Plan{Seed: seed, Nodes: 3}
	if seed%3 == 0 {
		p.Nodes = 5
	}
	rounds := make([]Round, 1+r.IntN(3))
	for i := range rounds {
		rounds[i] = newRound(r)
	}
	past := r.IntN(len(rounds) + 1)
	p.Past, p.Rounds = rounds[:past], rounds[past:]
	p.Steps = newSteps(r, 8-2*len(rounds))
	for _, s := range p.Steps {
		p.Length = max(p.Length, s.At+s.For)
	}
	p.addArchiveFaults(rand.New(rand.NewPCG(seed, 1000)))
	p.Length += time.Second
	return p
}

// addArchiveFaults adds faults of archives beside the steps, and to some rounds. They take no further time.
// Only half of the plans scrub, because that replaces the old snapshots which the rounds leave.
func (p *Plan) addArchiveFaults(r *rand.Rand) {
	p.Scrubs = p.Seed%2 == 1
	weights := map[string]int{
		"archive deleted": 6, "archive torn": 3, "archive put back": 8, "archive damaged": 6, "archives deleted": 1, "archives fail": 6, "archives slow": 4,
	}
	begin := p.Steps[0].At + p.Steps[0].For
	for range 3 {
		at := begin + time.Duration(r.Int64N(int64(p.Length-begin)))
		long := min(time.Duration(100+r.IntN(3000))*time.Millisecond, p.Length-at)
		p.Steps = append(p.Steps, Step{At: at, For: long, Fault: draw(r, weights), Seed: r.Uint64()})
	}
	for _, rounds := range [][]Round{p.Past, p.Rounds} {
		for i, round := range rounds {
			if r.IntN(2) == 0 {
				f := draw(r, map[string]int{"archive damaged": 1, "archives fail": 1, "archives slow": 1})
				rounds[i] = slices.Insert(round, min(1+r.IntN(4), len(round)), Step{Fault: f, For: 50 * time.Millisecond, Seed: r.Uint64(), Stays: true})
			}
		}
	}
}

// newSteps returns two faults that every plan has, and n random ones.
func newSteps(r *rand.Rand, n int) []Step {
	// The first fault has no overlap and lasts until other users can get the names.
	first := []string{"crash", "crash leader", "isolate", "isolate leader"}[r.IntN(4)]
	steps := []Step{{At: time.Second, For: 2*ttl + grace + 2*time.Second, Fault: first, Seed: r.Uint64()}}
	at := steps[0].At + steps[0].For
	weights := map[string]int{}
	for name, f := range faults {
		weights[name] = f.weight
	}
	what := []string{"isolate leader"}
	for range n {
		what = append(what, draw(r, weights))
	}
	r.Shuffle(len(what), func(i, j int) { what[i], what[j] = what[j], what[i] })
	for _, f := range what {
		at += time.Duration(300+r.IntN(2000)) * time.Millisecond
		long := time.Duration(300+r.IntN(3000)) * time.Millisecond
		if r.IntN(4) == 0 {
			long += ttl + grace
		}
		steps = append(steps, Step{At: at, For: long, Fault: f, Seed: r.Uint64()})
		if r.IntN(3) > 0 {
			at += long
		}
	}
	return steps
}

// newRound returns a round in three parts: a voter may go away, the cluster changes, and faults
// strike before or after the voter returns. Snapshots come before the changes, so that they are
// older than the configuration.
func newRound(r *rand.Rand) (round Round) {
	step := func(fault string, stays bool) Step {
		return Step{Fault: fault, For: time.Duration(50+r.IntN(600)) * time.Millisecond, Seed: r.Uint64(), Stays: stays}
	}
	absence := r.IntN(3) > 0
	if absence {
		round = append(round, step("absence", true))
	}
	if r.IntN(4) > 0 {
		round = append(round, step("snapshot", false))
	}
	for range r.IntN(2) + r.IntN(2) {
		s := step(draw(r, map[string]int{"replace": 4, "move back": 3, "move all": 3, "move": 1, "join": 1, "remove": 2}), false)
		s.Settles = r.IntN(8) > 0
		round = append(round, s)
	}
	var blows []Step
	weights := map[string]int{"crash leader": 4, "freeze": 2, "crash all": 3, "hand over": 3, "firewall": 2}
	if r.IntN(5) < 2 {
		blows = append(blows, step("slow disk", true))
		weights["crash leader"] *= 4 // so that the slow node is needed
	}
	if r.IntN(6) > 0 {
		f := draw(r, weights)
		blows = append(blows, step(f, f != "crash all"))
	}
	if absence {
		f := draw(r, map[string]int{"return": 3, "late connection": 3, "frozen sender": 2})
		blows = slices.Insert(blows, r.IntN(2)*len(blows), step(f, true))
	}
	return append(round, blows...)
}

// draw returns a random name according to the weights.
func draw(r *rand.Rand, weights map[string]int) string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(weights)) {
		names = append(names, slices.Repeat([]string{name}, weights[name])...)
	}
	return names[r.IntN(len(names))]
}
