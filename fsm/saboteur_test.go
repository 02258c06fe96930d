package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/test/long"
)

// fault is a deliberate fault of a replica. The product has no switch for it: the replica
// wraps a sound State, and can change its entries, its rows or its snapshots.
type fault struct {
	name string
	law  string
	// apply applies an entry with the fault; nil: without.
	apply func(r *rogue, e Entry) Outcome
	// snapshot changes the sections of a snapshot.
	snapshot func(r *rogue, bodies [][]byte) [][]byte
	// noticed lists the checks that must notice the fault. Others may too.
	noticed []string
}

// Checks that can notice a fault, beside the laws of the observer.
const (
	byInvariants = "the state's own invariants"
	byTwin       = "the twin"
	byReplica    = "the comparison with an honest replica"
	byRestore    = "the restore of a snapshot"
)

// rogue is a replica with a fault.
type rogue struct {
	s     *State
	fault fault
	index id.Index
	term  uint64
	spent map[keyring.Proof]id.Identity // used codes
}

// honestly applies an entry without the fault.
func (r *rogue) honestly(e Entry) Outcome {
	var body []byte
	for _, p := range e.Proposals {
		body = p.Encode(body)
	}
	out, err := r.s.Apply(r.index, r.term, EncodeEntry(nil, e.Stamp, len(e.Proposals), body))
	if err != nil {
		panic(err)
	}
	return out
}

func (r *rogue) apply(index id.Index, term uint64, e Entry) Outcome {
	r.index, r.term = index, term
	e.Stamp.Check = r.s.Check() // as if the leader had the same fault
	if r.fault.apply == nil {
		return r.honestly(e)
	}
	return r.fault.apply(r, e)
}

// restart restores the replica from its own snapshot.
func (r *rogue) restart() error {
	bodies := bodiesOf(r.s)
	if r.fault.snapshot != nil {
		bodies = r.fault.snapshot(r, bodies)
	}
	back, err := Restore(snapshotOf(bodies, -1, nil))
	if err == nil {
		r.s = back
	}
	return err
}

// watch applies a random log to a replica and returns which checks noticed something. It stops
// early when all the wanted ones have, if there are any.
func watch(t testing.TB, draw func(string) uint64, f fault, m mood, entries int, wanted ...string) map[string]string {
	begin := openStory(t)
	honest, err := Restore(begin.s.Image().Encode())
	if err != nil {
		t.Fatal(err)
	}
	c := newChaos(draw, begin)
	c.mood = m
	r := &rogue{s: begin.s, fault: f}
	eye, w := observe(begin.s), newTwin()
	noticed := map[string]string{}
	note := func(who string, entry id.Index, what any) {
		if _, already := noticed[who]; !already {
			noticed[who] = fmt.Sprintf("entry %d: %v", entry, what)
		}
	}
	enough := func() bool {
		return len(wanted) > 0 && !slices.ContainsFunc(wanted, func(who string) bool { return noticed[who] == "" })
	}
	for index := begin.index + 1; index <= begin.index+id.Index(entries) && !enough(); index++ {
		c.s = r.s
		term, data, ps, stamp := c.entry()
		e, err := DecodeEntry(data)
		if err != nil {
			t.Fatal(err)
		}
		out := r.apply(index, term, e)
		if b := eye.entry(index, term, e, out, r.s); b != nil {
			note(b.law, index, b.how)
		}
		if err := r.s.Invariants(); err != nil {
			note(byInvariants, index, err)
		}
		w.apply(term, stamp, ps)
		if m == ownership || m == keyed {
			if d := w.differs(r.s); d != "" {
				note(byTwin, index, d)
			}
		}
		if noticed[byReplica] == "" && (len(wanted) == 0 || slices.Contains(wanted, byReplica)) {
			compare(honest, r.s, index, term, data, out, note)
		}
		if c.one(12) {
			if err := r.restart(); err != nil {
				note(byRestore, index, err)
				break
			}
		}
	}
	return noticed
}

// compare compares a replica with a sound one after the same entry, with the hash that the
// other would send as a leader.
func compare(honest, other *State, index id.Index, term uint64, data []byte, out Outcome, note func(string, id.Index, any)) {
	want, err := honest.Apply(index, term, data)
	switch {
	case err != nil:
		note(byReplica, index, err)
	case told(want) != told(out):
		note(byReplica, index, "it answers or tells something else")
	case honest.Check() != other.Check():
		note(byReplica, index, "its hash is another")
	case honest.Digest() != other.Digest():
		note(byReplica, index, "its digest is another")
	}
}

// No check finds a fault in a sound replica, whatever the log.
func TestInvariantsHoldOnRandomLogs(t *testing.T) {
	long.FewerRandomCases()
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		if noticed := watch(t, drawn(rt), fault{}, mood(rapid.IntRange(0, int(moods)-1).Draw(rt, "mood")), 80); len(noticed) > 0 {
			rt.Fatalf("an honest replica is suspected: %v", noticed)
		}
	})
}

// Every law is broken by at least one fault, and the observer notices it. (test/saboteur
// covers the law that nobody waits for others.)
func TestEveryLawHasAFault(t *testing.T) {
	for _, law := range []string{
		oneOwner, neverEarly, neverLate, returns, fenced, logsTime, oneState, acked, exactlyOnce, oneOrder, bounded,
	} {
		if !slices.ContainsFunc(faults(), func(f fault) bool {
			return f.law == law && (law == oneState || slices.Contains(f.noticed, law))
		}) {
			t.Errorf("%s: no fault shows that a breach would be seen", law)
		}
	}
}

// telling are the seeds of logs that show faults which few logs show. They save time, and are
// not needed: after a change of the logs, take new ones from the output of -v.
var telling = []uint64{1, 5, 62, 16, 60, 64, 35, 97, 159, 85, 68, 54, 26, 179, 37, 95, 100, 3, 4}

// Every fault is noticed by the required checks within a number of logs.
func TestSaboteursAreCaught(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	const logs, entries = 400, 80
	for n, f := range faults() {
		if !long.Enabled() && n%5 != 0 {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			noticed := map[string]string{}
			missing := func() []string {
				return slices.DeleteFunc(slices.Clone(f.noticed), func(who string) bool { return noticed[who] != "" })
			}
			for i := range uint64(logs) {
				seed := i + 1
				if i < uint64(len(telling)) {
					seed = telling[i]
				}
				left := missing()
				if len(left) == 0 {
					break
				}
				for who, what := range watch(t, seeded(seed), f, mood(seed%uint64(moods)), entries, left...) {
					noticed[who] = cmp.Or(noticed[who], fmt.Sprintf("log %d, %s", seed, what))
				}
			}
			for _, who := range missing() {
				t.Errorf("in %d logs %q did not notice; noticed: %v", logs, who, noticed)
			}
			for _, who := range slices.Sorted(maps.Keys(noticed)) {
				t.Logf("%s: %s", who, strings.SplitN(noticed[who], "\n", 2)[0])
			}
		})
	}
}
