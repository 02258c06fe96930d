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

// This file models one nickname for the linearizability check. A nickname is free or owned. It stays owned until its
// owner's last session releases it, or until the grace period has passed since that session was lost. The record
// gives only bounds on when a session was lost (see nameHold). A step may therefore find the nickname free if the
// session may have been lost by the end of the step. The step must find it free if the session was certainly lost
// before the step began.
//
// An operation that got no reply may or may not have taken effect. In the model, such an operation can only add
// another session that holds the nickname. It can never make the nickname free sooner.

// ruleSet selects the invariants that the model checks in addition to "One owner". A history that satisfies all rules
// satisfies each subset of them.
type ruleSet byte

const (
	noEarlyExpiry ruleSet = 1 << iota // a nickname is granted to another user only after its grace period
	noLateExpiry                      // after its grace period, a nickname is granted to any user who claims it
	ownerOnly     ruleSet = 0
	allRules              = noEarlyExpiry | noLateExpiry
)

func (r ruleSet) checksEarlyExpiry() bool { return r&noEarlyExpiry != 0 }
func (r ruleSet) checksLateExpiry() bool  { return r&noLateExpiry != 0 }

// step is one operation on the nickname.
type step struct {
	kind          stepKind
	op            record.Op
	hold          *nameHold // set for stepClaim, stepPost and stepRelease
	start, end    time.Duration
	mayActAsDrop  bool        // whether the server may have seen a lost connection instead of this release; set only for stepRelease
	possibleHolds []*nameHold // sessions that may have reclaimed the nickname before the step
}

type stepKind int

const (
	stepClaim   stepKind = iota + 1 // a session was granted the nickname
	stepRefusal                     // a session was refused the nickname, because another user owns it
	stepPost                        // a session posted under the nickname
	stepRelease                     // a session released the nickname
	stepRead                        // the operator read the owner of the nickname
)

// nameState is the state of a nickname in the model. Its holds are ordered by id.
type nameState struct {
	owner     string // empty if the nickname is free
	token     uint64 // the current fencing token; zero if unknown
	lastToken uint64 // the largest known token of earlier grants
	holds     []*nameHold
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
	return "owned by " + shortFingerprint(h.owner) + ", sessions: " + strconv.Itoa(len(h.holds))
}

// nameModel is the specification that the history of one nickname is checked against.
type nameModel struct {
	rules ruleSet
	run   *record.Run
	now   time.Duration // the time by which steps take effect; zero if unknown
}

// porcupineModel converts the model for the porcupine checker. The nickname starts in one of the given states, or
// free if there are none.
func (m nameModel) porcupineModel(first ...nameState) porcupine.Model {
	if len(first) == 0 {
		first = []nameState{{}}
	}
	n := porcupine.NondeterministicModel{
		Init: func() (states []any) {
			for _, h := range uniqueStates(first) {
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

// minGracePeriod returns the minimum time that a nickname stays owned after its session is lost.
func (m nameModel) minGracePeriod() time.Duration {
	if !m.rules.checksEarlyExpiry() {
		return 0
	}
	return max(m.run.Grace-clockTolerance, 0)
}

// minSessionLifetime returns the minimum time that a session survives after it was last known to be alive. It applies
// under every rule set, because a live session never loses its nickname.
func minSessionLifetime(s *nameHold) time.Duration { return max(s.minLife-clockTolerance, 0) }

// mayHaveEnded reports whether session s may have lost its nickname by the time operation t ended.
func (m nameModel) mayHaveEnded(s *nameHold, t *step) bool {
	return t.end >= s.earliestNickLossTime(t.start, minSessionLifetime(s))
}

// mustHaveEnded reports whether the session must have lost the nickname before the step began.
func (m nameModel) mustHaveEnded(s *nameHold, t *step) bool {
	return m.rules.checksLateExpiry() && t.start > s.endLatest
}

func (m nameModel) mayBeFree(h nameState, t *step) bool {
	return !slices.ContainsFunc(h.holds, func(s *nameHold) bool {
		return t.end < s.earliestNickLossTime(t.start, minSessionLifetime(s))+m.minGracePeriod()
	})
}

func (m nameModel) mustBeFree(h nameState, t *step) bool {
	return m.rules.checksLateExpiry() && !slices.ContainsFunc(h.holds, func(s *nameHold) bool { return !m.isGraceOver(s, t) })
}

// isGraceOver reports whether both the session and its grace period had certainly ended before the step began.
func (m nameModel) isGraceOver(s *nameHold, t *step) bool {
	return s.endLatest != forever && t.start > s.freeLatest
}

func (h nameState) released() nameState { return nameState{lastToken: max(h.lastToken, h.token)} }

// statesBeforeStep returns the states that the nickname may be in just before a step.
func (m nameModel) statesBeforeStep(h nameState, t *step) []nameState {
	var views []nameState
	switch {
	case h.owner == "":
		views = []nameState{h}
	case m.mustBeFree(h, t):
		views = []nameState{h.released()}
	case m.mayBeFree(h, t):
		views = []nameState{h, h.released()}
	default:
		return []nameState{h}
	}
	free := h.released()
	for _, s := range t.possibleHolds {
		if m.now > 0 && s.claim.Call > m.now {
			continue // the session had not claimed the nickname yet
		}
		views = append(views, nameState{owner: s.identity, lastToken: free.lastToken, holds: []*nameHold{s}})
	}
	return views
}

func (m nameModel) step(h nameState, t *step) []nameState {
	var next []nameState
	for _, v := range m.statesBeforeStep(h, t) {
		next = append(next, m.apply(v, t)...)
	}
	if t.mayNotHaveHappened() {
		next = append(next, h)
	}
	over := func(s *nameHold) bool { return m.isGraceOver(s, t) }
	for i := range next {
		if slices.ContainsFunc(next[i].holds, over) {
			next[i].holds = slices.DeleteFunc(slices.Clone(next[i].holds), over)
		}
	}
	return uniqueStates(next)
}

func (m nameModel) apply(h nameState, t *step) []nameState {
	switch t.kind {
	case stepClaim:
		switch h.owner {
		case "":
			return []nameState{{owner: t.hold.identity, lastToken: h.lastToken, holds: []*nameHold{t.hold}}}
		case t.hold.identity:
			return []nameState{h.withHold(t.hold)}
		}
	case stepRefusal:
		if h.owner != "" && h.owner != t.op.Identity && (t.op.Owner == "" || t.op.Owner == h.owner) && m.isReportedStatePossible(h, t) {
			return []nameState{h}
		}
	case stepPost:
		if h.owner == t.hold.identity {
			return []nameState{h.withHold(t.hold)}
		}
	case stepRelease:
		return m.applyRelease(h, t)
	case stepRead:
		return m.applyRead(h, t)
	}
	return nil
}

// applyRelease returns the possible states after a session releases the nickname. The nickname becomes free if no
// other session holds it.
func (m nameModel) applyRelease(h nameState, t *step) []nameState {
	if h.owner != t.hold.identity {
		if t.mayActAsDrop || m.mayHaveEnded(t.hold, t) {
			return []nameState{h}
		}
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(h.holds), func(s *nameHold) bool { return s == t.hold })
	var next []nameState
	if !slices.ContainsFunc(others, func(s *nameHold) bool { return !m.mayHaveEnded(s, t) }) {
		next = append(next, h.released())
	}
	if slices.ContainsFunc(others, func(s *nameHold) bool { return !m.mustHaveEnded(s, t) }) {
		left := h
		left.holds = others
		next = append(next, left)
	}
	if t.mayActAsDrop {
		next = append(next, h)
	}
	return next
}

func (m nameModel) applyRead(h nameState, t *step) []nameState {
	if h.owner != t.op.Owner {
		return nil
	}
	if h.owner == "" {
		return []nameState{h}
	}
	token, err := strconv.ParseUint(t.op.Token, 10, 64)
	switch {
	case !m.isReportedStatePossible(h, t):
		return nil
	case t.op.Token == "":
		return []nameState{h}
	case err != nil, h.token == 0 && token <= h.lastToken, h.token != 0 && h.token != token:
		return nil
	}
	h.token = token
	return []nameState{h}
}

// isReportedStatePossible reports whether the state shown to the client, "held" or "grace", is consistent with the
// model's state.
func (m nameModel) isReportedStatePossible(h nameState, t *step) bool {
	switch t.op.State {
	case "held":
		return (len(h.holds) == 0 && !m.rules.checksLateExpiry()) || slices.ContainsFunc(h.holds, func(s *nameHold) bool { return !m.mustHaveEnded(s, t) })
	case "grace":
		return !slices.ContainsFunc(h.holds, func(s *nameHold) bool { return !m.mayHaveEnded(s, t) })
	}
	return true
}

func (h nameState) withHold(s *nameHold) nameState {
	if !slices.Contains(h.holds, s) {
		h.holds = append(slices.Clone(h.holds), s)
		slices.SortFunc(h.holds, func(a, b *nameHold) int { return cmp.Compare(a.id, b.id) })
	}
	return h
}

func uniqueStates(all []nameState) []nameState {
	var out []nameState
	for _, h := range all {
		if !slices.ContainsFunc(out, h.equal) {
			out = append(out, h)
		}
	}
	return out
}

func (t *step) String() string {
	who := shortFingerprint(t.op.Identity)
	switch t.kind {
	case stepClaim:
		return fmt.Sprintf("%s claims the name: %s", who, t.op.Outcome)
	case stepRefusal:
		return fmt.Sprintf("%s is refused the name: owned by %s, %s", who, shortFingerprint(t.op.Owner), t.op.State)
	case stepPost:
		return who + " posts " + t.op.Text
	case stepRelease:
		return fmt.Sprintf("%s leaves the name: %s", who, t.op.Outcome)
	}
	if t.op.Owner == "" {
		return "free"
	}
	return fmt.Sprintf("owned by %s, %s, token %s", shortFingerprint(t.op.Owner), t.op.State, t.op.Token)
}
