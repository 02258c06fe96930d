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
	"moniker/test/support/long"
)

// fault describes a bug that is injected into a replica. Production code has no hooks for faults. Instead,
// faultyReplica wraps a correct State and tampers with its entries, rows or snapshots.
type fault struct {
	name      string
	invariant string
	// apply applies an entry incorrectly. If it is nil, entries are applied correctly.
	apply func(r *faultyReplica, e Entry) Outcome
	// snapshot changes the sections of a snapshot.
	snapshot func(r *faultyReplica, bodies [][]byte) [][]byte
	// detectedBy lists the checks that must detect the fault. Other checks may detect it too.
	detectedBy []string
	// seeds lists logs that expose a rarely triggered fault. They are tried first, only to save time. After changing
	// the log generator, copy new seeds from the output of go test -v.
	seeds []uint64
}

// These checks can detect a fault, in addition to the observer's invariants.
const (
	byInvariants = "the state's own invariants"
	byModel      = "the twin"
	byReplica    = "the comparison with an honest replica"
	byRestore    = "the restore of a snapshot"
)

// faultyReplica is a replica with an injected fault.
type faultyReplica struct {
	s         *State
	fault     fault
	index     id.Index
	term      uint64
	usedCodes map[keyring.Proof]id.Identity // the redeemed codes for adding a key, with the identity that created each
}

// applyCorrectly applies an entry without the fault.
func (r *faultyReplica) applyCorrectly(e Entry) Outcome {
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

func (r *faultyReplica) apply(index id.Index, term uint64, e Entry) Outcome {
	r.index, r.term = index, term
	e.Stamp.Check = r.s.Check() // use the replica's own hash as the leader's hash, as if the leader had the same fault
	if r.fault.apply == nil {
		return r.applyCorrectly(e)
	}
	return r.fault.apply(r, e)
}

// restart restores the replica from its own snapshot.
func (r *faultyReplica) restart() error {
	bodies := encodeSections(r.s)
	if r.fault.snapshot != nil {
		bodies = r.fault.snapshot(r, bodies)
	}
	back, err := Restore(buildSnapshot(r.s.Level(), bodies, -1, nil))
	if err == nil {
		r.s = back
	}
	return err
}

// runChecksOnRandomLog applies a random log to a replica with the given fault. It returns the first failure reported
// by each check. If check names are given, it stops as soon as all of those checks have failed.
func runChecksOnRandomLog(t testing.TB, begin *harness, c *logGenerator, f fault, entries int, wanted ...string) map[string]string {
	correct, err := Restore(begin.s.Image().Encode())
	if err != nil {
		t.Fatal(err)
	}
	r := &faultyReplica{s: begin.s, fault: f}
	obs, w := newObserver(begin.s), newOwnershipModel(begin)
	detected := map[string]string{}
	record := func(check string, entry id.Index, what any) {
		if _, already := detected[check]; !already {
			detected[check] = fmt.Sprintf("entry %d: %v", entry, what)
		}
	}
	enough := func() bool {
		return len(wanted) > 0 && !slices.ContainsFunc(wanted, func(check string) bool { return detected[check] == "" })
	}
	for index := begin.index + 1; index <= begin.index+id.Index(entries) && !enough(); index++ {
		c.s = r.s
		term, data, ps, stamp := c.randomEntry()
		e, err := DecodeEntry(data)
		if err != nil {
			t.Fatal(err)
		}
		out := r.apply(index, term, e)
		if b := obs.checkEntry(index, term, e, out, r.s); b != nil {
			record(b.invariant, index, b.detail)
		}
		if err := r.s.Invariants(); err != nil {
			record(byInvariants, index, err)
		}
		if c.mix.isModelled() {
			w.apply(term, stamp, ps)
			if d := w.diff(r.s); d != "" {
				record(byModel, index, d)
			}
		}
		if detected[byReplica] == "" && (len(wanted) == 0 || slices.Contains(wanted, byReplica)) {
			compareWithCorrectReplica(correct, r.s, index, term, data, out, record)
		}
		if c.oneIn(12) {
			if err := r.restart(); err != nil {
				record(byRestore, index, err)
				break
			}
		}
	}
	return detected
}

// compareWithCorrectReplica applies a log entry to a correct replica, and records any difference in outcome, hash or
// digest from the replica under test (other). The entry carries the hash of the replica under test, as if that
// replica were the leader.
func compareWithCorrectReplica(correct, other *State, index id.Index, term uint64, data []byte, out Outcome, record func(string, id.Index, any)) {
	want, err := correct.Apply(index, term, data)
	switch {
	case err != nil:
		record(byReplica, index, err)
	case formatOutcome(want) != formatOutcome(out):
		record(byReplica, index, "it answers or tells something else")
	case correct.Check() != other.Check():
		record(byReplica, index, "its hash is another")
	case correct.Digest() != other.Digest():
		record(byReplica, index, "its digest is another")
	}
}

// No check may fail on a correct replica, for any random log.
func TestInvariantsHoldOnRandomLogs(t *testing.T) {
	long.ReduceRandomCases()
	t.Parallel()
	checkAtLevels(t, func(t *testing.T, rt *rapid.T, level uint64) {
		mix := commandMix(rapid.IntRange(0, int(numMixes)-1).Draw(rt, "mix"))
		begin, c := startRandomLog(t, rapidSource(rt), level, mix)
		if !mix.isModelled() && c.oneIn(2) { // ownershipModel has no allowlist
			begin.admitOnlySomeUsers()
		}
		if detected := runChecksOnRandomLog(t, begin, c, fault{}, 80); len(detected) > 0 {
			rt.Fatalf("an honest replica is suspected: %v", detected)
		}
	})
}

// For every invariant, at least one injected fault must violate it and be detected. The exception is the invariant
// that no client blocks another client, which test/saboteur covers.
func TestEveryInvariantHasInjectedFault(t *testing.T) {
	for _, invariant := range []string{
		oneOwner, neverEarly, neverLate, ownerCanReclaim, fenced, timeFromLog, oneState, acked, exactlyOnce, oneOrder, bounded,
	} {
		if !slices.ContainsFunc(allFaults(), func(f fault) bool {
			return f.invariant == invariant && (invariant == oneState || slices.Contains(f.detectedBy, invariant))
		}) {
			t.Errorf("%s: no fault shows that a breach would be seen", invariant)
		}
	}
}

// Every injected fault must be detected by its required checks within a bounded number of random logs. The seeds are
// fixed, and do not depend on RAPID_SEED.
func TestSaboteursAreCaught(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	const logs, entries = 1000, 80
	for n, f := range allFaults() {
		if !long.Enabled() && n%5 != 0 {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			detected := map[string]string{}
			missing := func() []string {
				return slices.DeleteFunc(slices.Clone(f.detectedBy), func(check string) bool { return detected[check] != "" })
			}
			seeds := slices.Clone(f.seeds)
			for i := range uint64(logs) {
				seeds = append(seeds, i+1)
			}
			for _, seed := range seeds {
				left := missing()
				if len(left) == 0 {
					break
				}
				begin, c := startRandomLog(t, seededSource(seed), Newest, commandMix(seed%uint64(numMixes)))
				for check, what := range runChecksOnRandomLog(t, begin, c, f, entries, left...) {
					detected[check] = cmp.Or(detected[check], fmt.Sprintf("log %d, %s", seed, what))
				}
			}
			for _, check := range missing() {
				t.Errorf("in %d logs %q did not notice; noticed: %v", logs, check, detected)
			}
			for _, check := range slices.Sorted(maps.Keys(detected)) {
				t.Logf("%s: %s", check, strings.SplitN(detected[check], "\n", 2)[0])
			}
		})
	}
}
