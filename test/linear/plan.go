package linear

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/cluster"
)

// Plan describes the cluster and the fault schedule of a run.
type Plan struct {
	Seed          uint64
	Nodes         int
	Script        func(*testCluster) // runs first, on a healthy cluster; may be nil
	NoLoad        bool               // starts no random clients, so that only the script sends commands
	LeaderStalls  []time.Duration    // stalls of the disk of the leader, which come before all other faults
	Bursts        []Burst            // the bursts run before all rounds and steps
	InitialRounds []FaultRound       // the rounds that run before the steps
	Length        time.Duration
	Steps         []Step       // faults that may overlap and that all end within Plan.Length
	Rounds        []FaultRound // the rounds that run after the steps
	Scrubs        bool         // shortens erase.within, so that nodes often take snapshots and compact their logs
	SQLite        bool         // stores the archives in SQLite files instead of in memory
	// WrapArchive wraps every archive store in order to inject a bug. It may be nil.
	WrapArchive func(cluster.ArchiveStore) cluster.ArchiveStore
	// LenientStatus injects a bug that makes `status --strict` pass whenever there is a quorum.
	LenientStatus bool
}

// Step is one fault of a plan. Its Seed field determines the fault's random choices.
type Step struct {
	At, For          time.Duration // start time and duration of the fault; the start time is ignored within a round
	Fault            string
	Seed             uint64
	Persistent       bool // the fault stays active until progress was checked (rounds and bursts only)
	AwaitsMembership bool // the next step waits for the membership change (rounds only)
}

// FaultRound is a sequence of faults followed by two checks. First, a majority must accept commands while the round's
// persistent faults are still active. Then the faults end, and every node must serve clients again.
type FaultRound []Step

// newPlan creates a fault plan from a seed. Half of the seeds yield rapid bursts of faults (newBurstPlan), and the
// others yield steps and rounds (newStepPlan).
func newPlan(seed uint64) Plan {
	if seed%4 >= 2 {
		return newBurstPlan(seed)
	}
	return newStepPlan(seed)
}

// newStepPlan creates a plan of steps and rounds. Every such plan includes a fault that forces a leader change and a
// fault that outlasts a lease. A plan with more rounds has fewer steps, so that all plans cost about the same.
func newStepPlan(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := Plan{Seed: seed, Nodes: 3}
	if seed%3 == 0 {
		p.Nodes = 5
	}
	rounds := make([]FaultRound, 1+r.IntN(3))
	for i := range rounds {
		rounds[i] = newFaultRound(r)
	}
	numInitial := r.IntN(len(rounds) + 1)
	p.InitialRounds, p.Rounds = rounds[:numInitial], rounds[numInitial:]
	p.Steps = newSteps(r, 8-2*len(rounds))
	for _, s := range p.Steps {
		p.Length = max(p.Length, s.At+s.For)
	}
	p.addArchiveFaults(rand.New(rand.NewPCG(seed, 1000)))
	p.Length += time.Second
	if seed%4 == 0 {
		for range 3 {
			p.LeaderStalls = append(p.LeaderStalls, millis(2000+r.IntN(6000)))
		}
	}
	return p
}

// addArchiveFaults adds archive faults that overlap with the plan's other faults, without extending Plan.Length. In
// half of the plans it also sets Plan.Scrubs, which makes nodes take frequent snapshots. The other half leaves Scrubs
// unset, because new snapshots would replace the outdated snapshots that the plan creates on purpose.
func (p *Plan) addArchiveFaults(r *rand.Rand) {
	p.Scrubs = p.Seed%2 == 1
	weights := map[string]int{
		"archive deleted": 6, "archive torn": 3, "archive put back": 8, "archive damaged": 6, "archives deleted": 1, "archives fail": 6, "archives slow": 4,
	}
	begin := p.Steps[0].At + p.Steps[0].For
	for range 3 {
		at := begin + time.Duration(r.Int64N(int64(p.Length-begin)))
		duration := min(time.Duration(100+r.IntN(3000))*time.Millisecond, p.Length-at)
		p.Steps = append(p.Steps, Step{At: at, For: duration, Fault: weightedChoice(r, weights), Seed: r.Uint64()})
	}
	for _, rounds := range [][]FaultRound{p.InitialRounds, p.Rounds} {
		for i, round := range rounds {
			if r.IntN(2) == 0 {
				f := weightedChoice(r, map[string]int{"archive damaged": 1, "archives fail": 1, "archives slow": 1})
				rounds[i] = slices.Insert(round, min(1+r.IntN(4), len(round)), Step{Fault: f, For: 50 * time.Millisecond, Seed: r.Uint64(), Persistent: true})
			}
		}
	}
}

// newSteps returns two faults that every plan has, and n random ones.
func newSteps(r *rand.Rand, n int) []Step {
	// The first fault overlaps with no other fault, and lasts until other users can claim the affected node's
	// nicknames.
	first := []string{"crash", "crash leader", "isolate", "isolate leader"}[r.IntN(4)]
	steps := []Step{{At: time.Second, For: 2*ttl + grace + 2*time.Second, Fault: first, Seed: r.Uint64()}}
	at := steps[0].At + steps[0].For
	weights := map[string]int{}
	for name, f := range faults {
		weights[name] = f.weight
	}
	what := []string{"isolate leader"}
	for range n {
		what = append(what, weightedChoice(r, weights))
	}
	r.Shuffle(len(what), func(i, j int) { what[i], what[j] = what[j], what[i] })
	for _, f := range what {
		at += time.Duration(300+r.IntN(2000)) * time.Millisecond
		duration := time.Duration(300+r.IntN(3000)) * time.Millisecond
		if r.IntN(4) == 0 {
			duration += ttl + grace
		}
		steps = append(steps, Step{At: at, For: duration, Fault: f, Seed: r.Uint64()})
		if r.IntN(3) > 0 {
			at += duration
		}
	}
	return steps
}

// newFaultRound returns a random round with three phases. First a voter may go offline, then members or addresses
// change, and finally faults are injected before or after the voter returns. Snapshots are taken before the changes,
// so that they contain an outdated configuration.
func newFaultRound(r *rand.Rand) (round FaultRound) {
	step := func(fault string, persistent bool) Step {
		return Step{Fault: fault, For: time.Duration(50+r.IntN(600)) * time.Millisecond, Seed: r.Uint64(), Persistent: persistent}
	}
	absence := r.IntN(3) > 0
	if absence {
		round = append(round, step("absence", true))
	}
	if r.IntN(4) > 0 {
		round = append(round, step("snapshot", false))
	}
	for range r.IntN(2) + r.IntN(2) {
		s := step(weightedChoice(r, map[string]int{"replace": 4, "move back": 3, "move all": 3, "move": 1, "join": 1, "remove": 2}), false)
		s.AwaitsMembership = r.IntN(8) > 0
		round = append(round, s)
	}
	var failures []Step
	weights := map[string]int{"crash leader": 4, "freeze": 2, "crash all": 3, "hand over": 3, "firewall": 2}
	if r.IntN(5) < 2 {
		failures = append(failures, step("slow disk", true))
		weights["crash leader"] *= 4 // crash the leader more often, so that the remaining quorum needs the slow node
	}
	if r.IntN(6) > 0 {
		f := weightedChoice(r, weights)
		failures = append(failures, step(f, f != "crash all"))
	}
	if absence {
		f := weightedChoice(r, map[string]int{"return": 3, "late connection": 3, "frozen sender": 2})
		failures = slices.Insert(failures, r.IntN(2)*len(failures), step(f, true))
	}
	return append(round, failures...)
}

// weightedChoice returns a random key of weights, with a probability proportional to its value.
func weightedChoice(r *rand.Rand, weights map[string]int) string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(weights)) {
		names = append(names, slices.Repeat([]string{name}, weights[name])...)
	}
	return names[r.IntN(len(names))]
}
