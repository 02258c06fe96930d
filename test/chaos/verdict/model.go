package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/anishathalye/porcupine"

	"moniker/test/chaos/record"
)

// The model of one name, for porcupine. A name is free or owned. It stays owned until its owner's
// last session leaves it on purpose, or until the grace period has passed since that session was
// lost. The record does not tell exactly when a session was lost, only within which bounds (see
// hold). So a step may find the name free if the session may have been lost by the end of the
// step. It must find it free if the session was certainly lost before the step began.
//
// An operation without an answer may have happened or not. It can only add a session to those that
// hold the name, so it never makes a name free earlier.

// rules are the laws that the model checks in addition to "One owner". A history that satisfies
// all rules satisfies each subset of them.
type rules byte

const (
	noEarly   rules = 1 << iota // a name is granted to another user only after its grace period
	noLate                      // and then to any user who claims it
	ownerOnly rules = 0
	allRules        = noEarly | noLate
)

func (r rules) checksEarly() bool { return r&noEarly != 0 }
func (r rules) checksLate() bool  { return r&noLate != 0 }

// step is one operation on the name.
type step struct {
	kind          stepKind
	op            record.Op
	hold          *hold // for claimed, posted and left
	from, by      time.Duration
	mayActAsDrop  bool    // left: the session may have ended like a lost connection
	possibleHolds []*hold // sessions that may have taken the name again before the step
}

type stepKind int

const (
	claimed stepKind = iota + 1 // a session got the name
	refused                     // a session was refused the name, because another user owns it
	posted                      // a session posted under the name
	left                        // a session left the name on purpose
	read                        // the operator read the owner of the name
)

// nameState is the state of a name. Its holds are ordered by id.
type nameState struct {
	owner     string // empty if the name is free
	token     uint64 // zero if not known
	lastToken uint64 // the largest known token of earlier grants
	holds     []*hold
}

func (h nameState) equal(o nameState) bool {
	return h.owner == o.owner && h.token == o.token && h.lastToken == o.lastToken && slices.Equal(h.holds, o.holds)
}

func (h nameState) hash() uint64 {
	const prime = 1_099_511_628_211
	sum := uint64(len(h.owner))
	for i := range len(h.owner) {
		sum = (sum ^ uint64(h.owner[i])) * prime
	}
	sum = ((sum^h.token)*prime ^ h.lastToken) * prime
	for _, s := range h.holds {
		sum = (sum ^ uint64(s.id)) * prime
	}
	return sum
}

func (h nameState) String() string {
	if h.owner == "" {
		return "free"
	}
	return "owned by " + shortKey(h.owner) + ", sessions: " + strconv.Itoa(len(h.holds))
}

// model is the model of one name.
type model struct {
	rules rules
	run   *record.Run
	now   time.Duration // the time by which steps are taken; zero if not known
}

// porcupine returns the model in porcupine's form. The name starts in one of the given states, or
// free if there are none.
func (m model) porcupine(first ...nameState) porcupine.Model {
	if len(first) == 0 {
		first = []nameState{{}}
	}
	n := porcupine.NondeterministicModel{
		Init: func() (states []any) {
			for _, h := range unique(first) {
				states = append(states, h)
			}
			return states
		},
		Step: func(state, input, _ any) []any {
			var next []any
			for _, h := range m.step(state.(nameState), input.(*step)) {
				next = append(next, h)
			}
			return next
		},
		Equal:             func(a, b any) bool { return a.(nameState).equal(b.(nameState)) },
		Hash:              func(a any) uint64 { return a.(nameState).hash() },
		DescribeOperation: func(input, _ any) string { return input.(*step).String() },
		DescribeState:     func(a any) string { return fmt.Sprint(a) },
	}
	return n.ToModel()
}

// grace returns how long a name is kept at least.
func (m model) grace() time.Duration {
	if !m.rules.checksEarly() {
		return 0
	}
	return max(m.run.Grace-clockError, 0)
}

// minLife returns how long a session lives at least after a sign of life. Even without the rules
// about time, a name is not lost while its session is alive.
func minLife(s *hold) time.Duration { return max(s.minLife-clockError, 0) }

// mayHaveEnded and mustHaveEnded report whether a session may have lost the name, or must have
// lost it, when a step is taken.
func (m model) mayHaveEnded(s *hold, t *step) bool { return t.by >= s.mayEndFrom(t.from, minLife(s)) }

func (m model) mustHaveEnded(s *hold, t *step) bool {
	return m.rules.checksLate() && t.from > s.endLatest
}

func (m model) mayBeFree(h nameState, t *step) bool {
	return !slices.ContainsFunc(h.holds, func(s *hold) bool {
		return t.by < s.mayEndFrom(t.from, minLife(s))+m.grace()
	})
}

func (m model) mustBeFree(h nameState, t *step) bool {
	return m.rules.checksLate() && !slices.ContainsFunc(h.holds, func(s *hold) bool { return !m.graceIsOver(s, t) })
}

// graceIsOver reports whether a session can no longer keep the name, not even by its grace period.
func (m model) graceIsOver(s *hold, t *step) bool {
	return s.endLatest != forever && t.from > s.freeLatest
}

func (h nameState) free() nameState { return nameState{lastToken: max(h.lastToken, h.token)} }

// possibleBefore returns the states in which a step may find the name.
func (m model) possibleBefore(h nameState, t *step) []nameState {
	var views []nameState
	switch {
	case h.owner == "":
		views = []nameState{h}
	case m.mustBeFree(h, t):
		views = []nameState{h.free()}
	case m.mayBeFree(h, t):
		views = []nameState{h, h.free()}
	default:
		return []nameState{h}
	}
	free := h.free()
	for _, s := range t.possibleHolds {
		if m.now > 0 && s.claim.Call > m.now {
			continue // it had not claimed the name yet
		}
		views = append(views, nameState{owner: s.identity, lastToken: free.lastToken, holds: []*hold{s}})
	}
	return views
}

func (m model) step(h nameState, t *step) []nameState {
	var next []nameState
	for _, v := range m.possibleBefore(h, t) {
		next = append(next, m.apply(v, t)...)
	}
	if t.mayNotHaveHappened() {
		next = append(next, h)
	}
	over := func(s *hold) bool { return m.graceIsOver(s, t) }
	for i := range next {
		if slices.ContainsFunc(next[i].holds, over) {
			next[i].holds = slices.DeleteFunc(slices.Clone(next[i].holds), over)
		}
	}
	return unique(next)
}

func (m model) apply(h nameState, t *step) []nameState {
	switch t.kind {
	case claimed:
		switch h.owner {
		case "":
			return []nameState{{owner: t.hold.identity, lastToken: h.lastToken, holds: []*hold{t.hold}}}
		case t.hold.identity:
			return []nameState{h.withHold(t.hold)}
		}
	case refused:
		if h.owner != "" && h.owner != t.op.Identity && (t.op.Owner == "" || t.op.Owner == h.owner) && m.stateMatches(h, t) {
			return []nameState{h}
		}
	case posted:
		if h.owner == t.hold.identity {
			return []nameState{h.withHold(t.hold)}
		}
	case left:
		return m.applyLeave(h, t)
	case read:
		return m.applyRead(h, t)
	}
	return nil
}

// applyLeave ends a session on purpose. The name becomes free if no other session holds it.
func (m model) applyLeave(h nameState, t *step) []nameState {
	if h.owner != t.hold.identity {
		if t.mayActAsDrop || m.mayHaveEnded(t.hold, t) {
			return []nameState{h}
		}
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(h.holds), func(s *hold) bool { return s == t.hold })
	var next []nameState
	if !slices.ContainsFunc(others, func(s *hold) bool { return !m.mayHaveEnded(s, t) }) {
		next = append(next, h.free())
	}
	if slices.ContainsFunc(others, func(s *hold) bool { return !m.mustHaveEnded(s, t) }) {
		left := h
		left.holds = others
		next = append(next, left)
	}
	if t.mayActAsDrop {
		next = append(next, h)
	}
	return next
}

func (m model) applyRead(h nameState, t *step) []nameState {
	if h.owner != t.op.Owner {
		return nil
	}
	if h.owner == "" {
		return []nameState{h}
	}
	token, err := strconv.ParseUint(t.op.Token, 10, 64)
	switch {
	case !m.stateMatches(h, t):
		return nil
	case t.op.Token == "":
		return []nameState{h}
	case err != nil, h.token == 0 && token <= h.lastToken, h.token != 0 && h.token != token:
		return nil
	}
	h.token = token
	return []nameState{h}
}

// stateMatches reports whether the state told to a client, held or grace, is possible.
func (m model) stateMatches(h nameState, t *step) bool {
	switch t.op.State {
	case "held":
		return (len(h.holds) == 0 && !m.rules.checksLate()) || slices.ContainsFunc(h.holds, func(s *hold) bool { return !m.mustHaveEnded(s, t) })
	case "grace":
		return !slices.ContainsFunc(h.holds, func(s *hold) bool { return !m.mayHaveEnded(s, t) })
	}
	return true
}

func (h nameState) withHold(s *hold) nameState {
	if !slices.Contains(h.holds, s) {
		h.holds = append(slices.Clone(h.holds), s)
		slices.SortFunc(h.holds, func(a, b *hold) int { return cmp.Compare(a.id, b.id) })
	}
	return h
}

func unique(all []nameState) []nameState {
	var out []nameState
	for _, h := range all {
		if !slices.ContainsFunc(out, h.equal) {
			out = append(out, h)
		}
	}
	return out
}

func (t *step) String() string {
	who := shortKey(t.op.Identity)
	switch t.kind {
	case claimed:
		return fmt.Sprintf("%s claims the name: %s", who, t.op.Outcome)
	case refused:
		return fmt.Sprintf("%s is refused the name: owned by %s, %s", who, shortKey(t.op.Owner), t.op.State)
	case posted:
		return who + " posts " + t.op.Text
	case left:
		return fmt.Sprintf("%s leaves the name: %s", who, t.op.Outcome)
	}
	if t.op.Owner == "" {
		return "free"
	}
	return fmt.Sprintf("owned by %s, %s, token %s", shortKey(t.op.Owner), t.op.State, t.op.Token)
}
