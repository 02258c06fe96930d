package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/test/support/long"
)

// leaderSim simulates a sequence of leaders that timestamp and commit entries. Leaders change, stall or lose their
// majority at random. nodeA stays up and renews its lease throughout, while nodeB is dead from the start. test/model
// checks the same rules exhaustively.
type leaderSim struct {
	*harness
	rand           *rand.Rand
	faults         clockFaults
	real           id.Time // simulated real time since the start
	timeWithLeader id.Time // total time during which there was a working leader
	clockStart     id.Time
	lastAdvance    id.Time // when the leader last advanced its clock
	clockElapsed   id.Duration
	skew           id.Duration // the error of the leader's wall clock
	booted         id.Time     // when the leader's process started
	lastRenewal    id.Time     // when a renewal of nodeA was last accepted
	renewalPending bool        // whether the leader has an uncommitted renewal from nodeA
}

// clockFaults selects bugs to inject into the clock of the simulated leaders.
type clockFaults struct {
	noAnchor  bool // the clock counts from process start instead of from the state's cluster time
	wallClock bool // stamps are wall-clock time
	noCap     bool // the full length of a stall is added to cluster time
	stepsBack bool // wall clocks are always behind real time; used with wallClock
}

const simStep = 250 * id.Millisecond

// run runs the simulation for the given duration and returns the first invariant violation, or nil.
func (r *leaderSim) run(duration id.Duration) *violation {
	stallEnd := id.Time(0) // when the current period without a working leader ends
	r.electLeader()
	for tried := id.Time(0); r.real < id.Time(duration); r.real += id.Time(simStep) {
		if r.real < stallEnd {
			continue // renewals sent during a stall are lost
		}
		// nodeA renews three times per TTL, and retries every second until it gets an answer.
		if r.real-tried >= id.Time(id.Second) && r.real-r.lastRenewal >= id.Time(ttl)/3 {
			tried, r.renewalPending = r.real, true
		}
		r.timeWithLeader += id.Time(simStep)
		switch pick := r.rand.IntN(100); {
		case pick < 3:
			stallEnd = r.real.Add(id.Duration(r.rand.IntN(60)) * id.Second)
			tried = stallEnd - id.Time(r.rand.IntN(4))*id.Time(simStep)
			continue
		case pick < 6:
			r.renewalPending = false // the pending renewal is lost with the old leader
			r.real += id.Time(300+r.rand.IntN(20_000)) * id.Time(id.Millisecond)
			r.electLeader()
			continue
		case pick < 8 && !r.faults.stepsBack:
			r.skew = id.Duration(r.rand.IntN(120)-60) * id.Second
		}
		if b := r.commitPending(); b != nil {
			return b
		}
	}
	return nil
}

// electLeader starts a new leader.
func (r *leaderSim) electLeader() {
	r.term++
	r.clockStart, r.lastAdvance, r.clockElapsed = r.s.Time(), r.real, 0
	r.skew = id.Duration(r.rand.IntN(120)-60) * id.Second
	r.booted = r.real - id.Time(r.rand.IntN(100))*id.Time(id.Second)
	if r.faults.stepsBack {
		r.skew = -id.Duration(r.rand.IntN(3600)) * id.Second
	}
	r.applyCommands(LeaderStart{nodeA})
}

// advanceClock advances the leader's clock and returns the timestamp for its next entry.
func (r *leaderSim) advanceClock() id.Time {
	elapsed := r.real.Sub(r.lastAdvance)
	r.lastAdvance = r.real
	if !r.faults.noCap {
		elapsed = min(elapsed, id.Second)
	}
	r.clockElapsed += elapsed
	switch {
	case r.faults.wallClock:
		return r.real.Add(r.skew)
	case r.faults.noAnchor:
		return r.real - r.booted
	}
	return r.clockStart.Add(r.clockElapsed)
}

func (r *leaderSim) applyCommands(cs ...Command) Outcome {
	var ps []Proposal
	for _, c := range cs {
		ps = append(ps, Proposal{Command: c})
	}
	now := r.advanceClock()
	return r.applyWithStamp(Stamp{Term: r.term, Now: now}, r.term, ps...)
}

// commitPending applies an entry with the pending renewal, if any, and a Tick if one is due. It returns a violation
// if a lease expires too early or too late.
func (r *leaderSim) commitPending() *violation {
	var cs []Command
	if r.renewalPending {
		r.renewCounters[incA]++
		cs = append(cs, Renew{Incarnation: incA, Counter: r.renewCounters[incA]})
		r.renewalPending, r.lastRenewal = false, r.real
	}
	if due, ok := r.s.Due(); ok && due <= r.s.Time() {
		cs = append(cs, Tick{})
	}
	out := r.applyCommands(cs...)
	for _, e := range out.Events {
		if e.Kind == turn.NodeDown && e.Session.Incarnation == incA {
			return &violation{neverEarly, fmt.Sprintf("nodeA renewed all the time, and ends after %d s", r.real/1_000_000)}
		}
	}
	// The bound allows for one extension of the lease, and for one second of cluster time lost per leader.
	if limit := id.Time(2*ttl) + id.Time(r.term+4)*id.Time(id.Second); r.s.Lease().Live(incB) && r.timeWithLeader > limit {
		return &violation{neverLate, fmt.Sprintf("nodeB is dead for %d s, of which there was a leader for %d", r.real/1_000_000, r.timeWithLeader/1_000_000)}
	}
	return nil
}

func simulateLeaders(t testing.TB, seed uint64, rules clockFaults) *violation {
	r := &leaderSim{harness: newHarness(t), rand: rand.New(rand.NewPCG(seed, 2)), faults: rules}
	return r.run(5 * id.Minute)
}

// Across any sequence of leader changes, a node that renews its lease must retain it, and a dead node's lease must
// expire.
func TestLeasesExpireOnTimeThroughLeaderChanges(t *testing.T) {
	t.Parallel()
	for seed := range long.Size[uint64](20, 50, 200) {
		if b := simulateLeaders(t, seed, clockFaults{}); b != nil {
			t.Fatalf("seed %d: %v", seed, b)
		}
	}
}

// The simulation must report a violation for each bug that is injected into the leaders' clocks.
func TestSimulationDetectsFaultyLeaderClocks(t *testing.T) {
	for name, c := range map[string]struct {
		rules clockFaults
		law   string
	}{
		"wall-clock stamps":                    {clockFaults{wallClock: true}, neverEarly},
		"wall clocks that were set back":       {clockFaults{wallClock: true, stepsBack: true}, neverLate},
		"a stamp that is not anchored":         {clockFaults{noAnchor: true}, neverEarly},
		"a stamp that is anchored in its past": {clockFaults{noAnchor: true}, neverLate},
		"a stall that counts":                  {clockFaults{noCap: true}, neverEarly},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(300) {
				if b := simulateLeaders(t, seed, c.rules); b != nil && b.invariant == c.law {
					t.Logf("seed %d: %s", seed, b.detail)
					return
				}
			}
			t.Error("nobody noticed")
		})
	}
}
