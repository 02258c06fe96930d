package linear

import (
	"maps"
	"math/rand/v2"
	"time"
)

// burstWork is the number of a plan's bursts times the number of its nodes, so that small clusters get more
// bursts at the same cost.
const burstWork = 30

// Burst is a series of faults that follow each other so closely that they meet within one election.
type Burst struct {
	// Steps begin in their order, and At counts from the previous step. Unless a fault stays, it ends after For
	// or with the Tail. Then a majority must make progress, as in a Round.
	Steps []Step
	// Tail is how long the burst continues after its last step has begun.
	Tail time.Duration
	// CountsElections is set if the elections are counted afterwards, while the faults stay.
	CountsElections bool
}

// burstMix has the weights of the faults in the bursts of one plan.
type burstMix struct {
	speeds map[string]int // come before the faults
	first  map[string]int // start an election
	next   map[string]int
	stays  map[string]int // stay, with or without the loss of a minority
	brief  bool           // some faults end within their burst
}

// newBurstPlan creates a plan that has only bursts.
func newBurstPlan(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := Plan{Seed: seed, Nodes: oneOf(r, 2, 3, 3, 4, 5, 5, 5), Scrubs: r.IntN(4) == 0}
	mix := newBurstMix(r, p.Nodes)
	for range burstWork / p.Nodes {
		p.Bursts = append(p.Bursts, mix.newBurst(r))
	}
	counted := &p.Bursts[r.IntN(len(p.Bursts))]
	counted.CountsElections = true
	if r.IntN(4) > 0 {
		counted.Steps = append(counted.Steps, Step{Fault: "uneven disks", Seed: r.Uint64(), Stays: true})
	}
	return p
}

// newBurstMix leaves out whole families of faults at random, so that the remaining faults meet more often.
func newBurstMix(r *rand.Rand, nodes int) burstMix {
	m := burstMix{
		speeds: map[string]int{"two sites": 4, "new speeds": 1},
		first:  map[string]int{"power cut": 4, "isolate leader": 2, "crash leader": 1, "hand over": 1},
		next:   map[string]int{"isolate candidate": 2, "isolate loser": 4, "hand over": 2, "power cut": 1},
		stays:  map[string]int{},
		brief:  r.IntN(2) == 0,
	}
	if nodes == 2 || r.IntN(4) == 0 { // two nodes have no failover
		m.speeds["new speeds"] = 16
		m.first["demote"] = 16
		maps.Copy(m.next, map[string]int{"demote": 6, "promote": 6, "new speeds": 2})
	}
	for _, family := range []burstMix{
		{next: map[string]int{"crash": 2, "crash leader": 2, "isolate": 1, "one way": 3, "halves": 1, "freeze": 1}},
		{next: map[string]int{"uneven disks": 3, "uneven links": 3}},
		{next: map[string]int{"frequent snapshots": 4}, stays: map[string]int{"frequent snapshots": 1}},
		{next: map[string]int{"firewall": 3}, stays: map[string]int{"firewall": 4}},
		{
			next:  map[string]int{"DNS down": 1, "DNS late": 1, "DNS wrong": 1},
			stays: map[string]int{"DNS down": 2, "DNS late": 1, "DNS wrong": 1},
		},
	} {
		if r.IntN(3) == 0 {
			maps.Copy(m.next, family.next)
			maps.Copy(m.stays, family.stays)
		}
	}
	return m
}

func (m burstMix) newBurst(r *rand.Rand) (b Burst) {
	add := func(fault string, stays bool) {
		gap := millis(r.IntN(oneOf(r, 50, 200, 700)))
		duration := time.Hour // until the burst ends
		if m.brief && r.IntN(2) == 0 {
			duration = millis(r.IntN(1000))
		}
		b.Steps = append(b.Steps, Step{At: gap, For: duration, Fault: fault, Seed: r.Uint64(), Stays: stays})
	}
	add(draw(r, m.speeds), false)
	b.Steps[0].At += oneOf(r, 0, time.Second, time.Second) // restarted nodes connect to each other meanwhile
	add(draw(r, m.first), false)
	if r.IntN(4) > 0 {
		add("isolate loser", false)
	}
	for range r.IntN(oneOf(r, 2, 7)) {
		add(draw(r, m.next), false)
	}
	if r.IntN(4) > 0 {
		add("lose a minority", true)
	}
	if len(m.stays) > 0 && r.IntN(3) == 0 {
		add(draw(r, m.stays), true)
	}
	b.Tail = millis(500 + r.IntN(1000))
	return b
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func millis(n int) time.Duration { return time.Duration(n) * time.Millisecond }
