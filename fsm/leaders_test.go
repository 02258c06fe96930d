package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/test/long"
)

// leaderSim simulates leaders in real time. They change, stall or lose their majority, and
// stamp the entries that they commit. nodeA lives and renews all the time, and nodeB died
// at the start. test/model checks the same rules in every combination.
type leaderSim struct {
	*story
	rand    *rand.Rand
	rules   rules
	real    id.Time // since the start
	led     id.Time // the time with a working leader
	anchor  id.Time
	mark    id.Time // when the leader last advanced its clock
	credit  id.Duration
	skew    id.Duration // of the leader's wall clock
	booted  id.Time     // when the leader's process started
	heard   id.Time     // when a renewal of nodeA was last accepted
	waiting bool        // the leader has a renewal of nodeA
}

// rules turns off rules that leaders keep.
type rules struct {
	noAnchor  bool // the clock starts at the start of the process, not at the state's time
	wallClock bool // stamps are wall-clock time
	noCap     bool // a stall adds its whole length
	stepsBack bool // with wallClock: clocks are only behind
}

const step = 250 * id.Millisecond

// run simulates for so long and returns the first law that is broken.
func (r *leaderSim) run(long id.Duration) *breach {
	away := id.Time(0) // the end of a time without a working leader
	r.newLeader()
	for tried := id.Time(0); r.real < id.Time(long); r.real += id.Time(step) {
		if r.real < away {
			continue // what nodeA sends now is lost
		}
		// nodeA renews every third of the ttl, and every second while there is no answer.
		if r.real-tried >= id.Time(id.Second) && r.real-r.heard >= id.Time(ttl)/3 {
			tried, r.waiting = r.real, true
		}
		r.led += id.Time(step)
		switch pick := r.rand.IntN(100); {
		case pick < 3:
			away = r.real.Add(id.Duration(r.rand.IntN(60)) * id.Second)
			tried = away - id.Time(r.rand.IntN(4))*id.Time(step)
			continue
		case pick < 6:
			r.waiting = false // lost with the leader
			r.real += id.Time(300+r.rand.IntN(20_000)) * id.Time(id.Millisecond)
			r.newLeader()
			continue
		case pick < 8 && !r.rules.stepsBack:
			r.skew = id.Duration(r.rand.IntN(120)-60) * id.Second
		}
		if b := r.commit(); b != nil {
			return b
		}
	}
	return nil
}

// newLeader starts a new leader.
func (r *leaderSim) newLeader() {
	r.term++
	r.anchor, r.mark, r.credit = r.s.Time(), r.real, 0
	r.skew = id.Duration(r.rand.IntN(120)-60) * id.Second
	r.booted = r.real - id.Time(r.rand.IntN(100))*id.Time(id.Second)
	if r.rules.stepsBack {
		r.skew = -id.Duration(r.rand.IntN(3600)) * id.Second
	}
	r.entryAt(LeaderStart{nodeA})
}

// stamp returns the leader's time.
func (r *leaderSim) stamp() id.Time {
	elapsed := r.real.Sub(r.mark)
	r.mark = r.real
	if !r.rules.noCap {
		elapsed = min(elapsed, id.Second)
	}
	r.credit += elapsed
	switch {
	case r.rules.wallClock:
		return r.real.Add(r.skew)
	case r.rules.noAnchor:
		return r.real - r.booted
	}
	return r.anchor.Add(r.credit)
}

func (r *leaderSim) entryAt(cs ...Command) Outcome {
	var ps []Proposal
	for _, c := range cs {
		ps = append(ps, Proposal{Command: c})
	}
	now := r.stamp()
	return r.stamped(Stamp{Term: r.term, Now: now}, r.term, ps...)
}

// commit applies an entry with what is waiting, and a Tick if one is due.
func (r *leaderSim) commit() *breach {
	var cs []Command
	if r.waiting {
		r.counts[incA]++
		cs = append(cs, Renew{Incarnation: incA, Counter: r.counts[incA]})
		r.waiting, r.heard = false, r.real
	}
	if due, some := r.s.Due(); some && due <= r.s.Time() {
		cs = append(cs, Tick{})
	}
	out := r.entryAt(cs...)
	for _, e := range out.Events {
		if e.Kind == turn.NodeDown && e.Session.Incarnation == incA {
			return &breach{neverEarly, fmt.Sprintf("nodeA renewed all the time, and ends after %d s", r.real/1_000_000)}
		}
	}
	// Each leader may lose its last second and extend the lease once.
	if most := id.Time(2*ttl) + id.Time(r.term+4)*id.Time(id.Second); r.s.Lease().Live(incB) && r.led > most {
		return &breach{neverLate, fmt.Sprintf("nodeB is dead for %d s, of which there was a leader for %d", r.real/1_000_000, r.led/1_000_000)}
	}
	return nil
}

func live(t testing.TB, seed uint64, rules rules) *breach {
	r := &leaderSim{story: newStory(t), rand: rand.New(rand.NewPCG(seed, 2)), rules: rules}
	return r.run(5 * id.Minute)
}

// Through all changes of leaders, a node that renews keeps its lease, and a dead node
// loses it.
func TestLeasesExpireOnTimeThroughLeaderChanges(t *testing.T) {
	t.Parallel()
	for seed := range long.Size[uint64](20, 50, 200) {
		if b := live(t, seed, rules{}); b != nil {
			t.Fatalf("seed %d: %v", seed, b)
		}
	}
}

// The simulation finds leaders that break a rule.
func TestWrongStampsAreCaught(t *testing.T) {
	for name, c := range map[string]struct {
		rules rules
		law   string
	}{
		"wall-clock stamps":                    {rules{wallClock: true}, neverEarly},
		"wall clocks that were set back":       {rules{wallClock: true, stepsBack: true}, neverLate},
		"a stamp that is not anchored":         {rules{noAnchor: true}, neverEarly},
		"a stamp that is anchored in its past": {rules{noAnchor: true}, neverLate},
		"a stall that counts":                  {rules{noCap: true}, neverEarly},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(300) {
				if b := live(t, seed, c.rules); b != nil && b.law == c.law {
					t.Logf("seed %d: %s", seed, b.how)
					return
				}
			}
			t.Error("nobody noticed")
		})
	}
}
