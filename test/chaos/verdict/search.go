package verdict

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"moniker/test/chaos/record"
)

// The search replays the history of a nickname from start to end. At each point the nickname may be in several
// states, each with a set of in-flight operations that have already taken effect. An operation takes effect only when
// its own end or another operation requires it (Lowe's just-in-time linearization). The search is depth-first and
// tries the most likely state first. It skips states that were visited before, and states that a visited state
// subsumes. This pruning is exact, so the result is the same as that of an exhaustive search. Most correct histories
// are decided without backtracking.

// openMax limits the number of concurrent operations on one nickname, and visitedMax limits the number of visited
// states. A history that exceeds either limit is undecided.
const (
	openMax    = 256
	visitedMax = 1_000_000
)

// searchOutcome states whether a history is legal, illegal or undecided.
type searchOutcome int

const (
	legal searchOutcome = iota + 1
	illegal
	undecided
)

// linearizationSearch checks one history against a model.
type linearizationSearch struct {
	model       nameModel
	deadline    time.Time
	steps       []*step
	stepEnds    []stepEnd
	lastRelease map[*nameHold]int // index of the last stepEnd at which each session releases the nickname
	visited     int

	// These fields describe the illegal part of the history for the visualization. partStates holds its initial
	// states, and partStart and brokenAt are its first and last index in stepEnds.
	partStates []nameState
	partStart  int
	brokenAt   int
}

// stepEnd is the point in a history at which an operation returns. The operation must have taken effect by that
// point.
type stepEnd struct {
	number        int
	at            time.Duration
	step          int
	slot          int            // the step's position in a slotSet
	open          []inFlightStep // the steps in flight at this time, including the ending step, sorted by end time
	optional      slotSet        // slots of operations that may never have happened
	token         uint64         // the token that the next read returns; zero if there is none
	visited       *candidateSet
	outlivesCache map[[2]int]bool // caches the results of linearizationSearch.outlives, keyed by the IDs of the two holds
}

// inFlightStep is an in-flight step and its position in a slotSet.
type inFlightStep struct{ step, slot int }

// searchBranch is a state that the search has yet to explore, just before an operation returns. By default, the
// search applies the returning operation next. If othersFirst is set, the search first applies one of the other
// in-flight operations.
type searchBranch struct {
	stepEnd int
	candidate
	othersFirst bool
}

// run performs the search. Unless the history is legal, the result includes the step at which the search failed.
func (s *linearizationSearch) run() searchResult {
	if t := s.prepare(); t != nil {
		return searchResult{outcome: undecided, failedStep: t}
	}
	if len(s.stepEnds) == 0 {
		return searchResult{outcome: legal}
	}
	furthest := 0
	s.stepEnds[0].visited.add(candidate{})
	for stack := []searchBranch{{}}; len(stack) > 0; {
		f := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		furthest = max(furthest, f.stepEnd)
		s.visited++
		if (s.visited%256 == 0 && time.Now().After(s.deadline)) || s.visited > visitedMax {
			return searchResult{outcome: undecided, failedStep: s.steps[s.stepEnds[furthest].step]}
		}
		next, done := s.expandBranch(f)
		if done {
			return searchResult{outcome: legal}
		}
		stack = append(stack, next...)
	}
	s.brokenAt = furthest
	// rewind to the last point at which no other step was in flight
	for s.partStart = furthest; s.partStart > 0 && len(s.stepEnds[s.partStart-1].open) > 1; s.partStart-- {
	}
	for _, p := range s.stepEnds[s.partStart].visited.all {
		if p.applied == (slotSet{}) {
			s.partStates = append(s.partStates, p.state)
		}
	}
	return searchResult{outcome: illegal, failedStep: s.steps[s.stepEnds[furthest].step]}
}

// prepare precomputes the search data that depends only on the history's steps. If more than openMax steps are ever
// in flight at once, it returns the first step over that limit. Otherwise it returns nil.
func (s *linearizationSearch) prepare() *step {
	slotOfStep := make([]int, len(s.steps))
	var taken [openMax]bool
	var open []inFlightStep
	s.lastRelease = map[*nameHold]int{}
	for _, e := range sortedStepEvents(s.steps) {
		t := s.steps[e.step]
		if !e.ends {
			p := slices.Index(taken[:], false)
			if p < 0 {
				return t
			}
			taken[p], slotOfStep[e.step] = true, p
			open = append(open, inFlightStep{e.step, p})
			continue
		}
		m := stepEnd{
			number: len(s.stepEnds), at: e.at, step: e.step, slot: slotOfStep[e.step], open: slices.Clone(open),
			visited: newCandidateSet(), outlivesCache: map[[2]int]bool{},
		}
		slices.SortStableFunc(m.open, func(a, b inFlightStep) int { return cmp.Compare(s.steps[a.step].end, s.steps[b.step].end) })
		for _, o := range open {
			if s.steps[o.step].mayNotHaveHappened() {
				m.optional.set(o.slot)
			}
		}
		s.stepEnds = append(s.stepEnds, m)
		taken[m.slot] = false
		open = slices.DeleteFunc(open, func(o inFlightStep) bool { return o.slot == m.slot })
		if t.kind == stepRelease {
			s.lastRelease[t.hold] = m.number
		}
	}
	var nextToken uint64
	for i := range slices.Backward(s.stepEnds) {
		if t := s.steps[s.stepEnds[i].step]; t.kind == stepRead && t.op.Token != "" {
			nextToken, _ = strconv.ParseUint(t.op.Token, 10, 64)
		}
		s.stepEnds[i].token = nextToken
	}
	return nil
}

// expandBranch returns the successors of a branch, the most likely one last. done is true if the end of the history
// was reached.
func (s *linearizationSearch) expandBranch(f searchBranch) (next []searchBranch, done bool) {
	m := &s.stepEnds[f.stepEnd]
	advance := func(p candidate) {
		p.applied.clear(m.slot)
		if f.stepEnd+1 == len(s.stepEnds) {
			done = true
		} else if o := &s.stepEnds[f.stepEnd+1]; o.visited.addUnlessSubsumed(p, o.optional) {
			next = append(next, searchBranch{f.stepEnd + 1, p, false})
		}
	}
	if f.applied.has(m.slot) {
		advance(f.candidate)
		return next, done
	}
	if f.othersFirst {
		return s.applyOtherOpenSteps(m, f), false
	}
	next = append(next, searchBranch{f.stepEnd, f.candidate, true})
	for _, h := range slices.Backward(m.sortByLikelihood(s.modelAtStepEnd(m).step(f.state, s.steps[m.step]))) {
		p := candidate{s.dropRedundantHolds(m, h), f.applied}
		p.applied.set(m.slot)
		advance(p)
	}
	return next, done
}

// modelAtStepEnd returns a copy of the model whose current time is the time of m.
func (s *linearizationSearch) modelAtStepEnd(m *stepEnd) nameModel {
	by := s.model
	by.now = m.at
	return by
}

// applyOtherOpenSteps returns the branches in which some other in-flight step takes effect before the step that ends
// at m.
func (s *linearizationSearch) applyOtherOpenSteps(m *stepEnd, f searchBranch) (next []searchBranch) {
	for _, o := range slices.Backward(m.open) {
		if f.applied.has(o.slot) || o.slot == m.slot {
			continue
		}
		t := s.steps[o.step]
		for _, h := range slices.Backward(m.sortByLikelihood(s.modelAtStepEnd(m).step(f.state, t))) {
			p := candidate{s.dropRedundantHolds(m, h), f.applied}
			p.applied.set(o.slot)
			if t.mayNotHaveHappened() && p.state.equal(f.state) {
				continue // an optional step that changes nothing need not be explored
			}
			if m.visited.addUnlessSubsumed(p, m.optional) {
				next = append(next, searchBranch{f.stepEnd, p, false})
			}
		}
	}
	return next
}

// sortByLikelihood sorts the possible states of a nickname so that the likeliest come first. A state is likely if it
// is consistent with the fencing token that the next read returns.
func (m *stepEnd) sortByLikelihood(all []nameState) []nameState {
	penalty := func(h nameState) int {
		switch {
		case m.token == 0 || h.token == m.token:
			return 0
		case h.token == 0 && h.lastToken < m.token:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(all, func(a, b nameState) int { return cmp.Compare(penalty(a), penalty(b)) })
	return all
}

// stepEvent is the start or the end of a step.
type stepEvent struct {
	at   time.Duration
	ends bool
	step int
}

// sortedStepEvents returns the starts and ends of all steps in order of time. At equal times, starts come
// first, because the order of the two steps is unknown then.
func sortedStepEvents(steps []*step) []stepEvent {
	var all []stepEvent
	for i, t := range steps {
		all = append(all, stepEvent{t.start, false, i}, stepEvent{t.end, true, i})
	}
	slices.SortStableFunc(all, func(a, b stepEvent) int {
		switch {
		case a.at != b.at:
			return cmp.Compare(a.at, b.at)
		case a.ends == b.ends:
			return 0
		case a.ends:
			return 1
		}
		return -1
	})
	return all
}

// dropRedundantHolds removes from a state the sessions that cannot affect the result. A session is redundant if
// another session outlives it and neither of them releases the nickname later.
func (s *linearizationSearch) dropRedundantHolds(m *stepEnd, h nameState) nameState {
	leaves := func(a *nameHold) bool { by, ok := s.lastRelease[a]; return ok && by >= m.number }
	isRedundant := func(a *nameHold) bool {
		return !leaves(a) && slices.ContainsFunc(h.holds, func(b *nameHold) bool {
			return a != b && !leaves(b) && s.outlives(m, b, a) && (a.id > b.id || !s.outlives(m, a, b))
		})
	}
	if slices.ContainsFunc(h.holds, isRedundant) {
		var stays []*nameHold
		for _, a := range h.holds {
			if !isRedundant(a) {
				stays = append(stays, a)
			}
		}
		h.holds = stays
	}
	return h
}

// outlives reports whether session b holds the nickname at least as long as session a. The bounds on a session's end
// vary by operation, so the comparison must hold for every operation that has not taken effect yet.
func (s *linearizationSearch) outlives(m *stepEnd, b, a *nameHold) (does bool) {
	if a.endLatest > b.endLatest {
		return false
	}
	key := [2]int{b.id, a.id}
	if does, ok := m.outlivesCache[key]; ok {
		return does
	}
	defer func() { m.outlivesCache[key] = does }()
	sooner := func(before time.Duration) bool {
		return b.earliestNickLossTime(before, minSessionLifetime(b)) < a.earliestNickLossTime(before, minSessionLifetime(a))
	}
	for _, o := range m.open {
		if sooner(s.steps[o.step].start) {
			return false
		}
	}
	for i := len(a.livenessProofs) - 1; i >= 0 && a.livenessProofs[i].knownBy >= m.at; i-- {
		if sooner(a.livenessProofs[i].knownBy + 1) {
			return false
		}
	}
	return !sooner(m.at)
}

// mayNotHaveHappened reports whether the operation had no answer, so that it may never have taken
// effect.
func (t *step) mayNotHaveHappened() bool {
	return t.op.Outcome == record.Unknown && (t.kind == stepClaim || t.kind == stepRelease)
}

// slotSet is a bit set in which each in-flight operation has one position, called its slot.
type slotSet [openMax / 64]uint64

func (p *slotSet) set(i int)     { p[i/64] |= 1 << (i % 64) }
func (p *slotSet) clear(i int)   { p[i/64] &^= 1 << (i % 64) }
func (p slotSet) has(i int) bool { return p[i/64]&(1<<(i%64)) != 0 }

func (p slotSet) without(o slotSet) slotSet {
	for i := range p {
		p[i] &^= o[i]
	}
	return p
}

// isSubsetOf reports whether o contains all of p.
func (p slotSet) isSubsetOf(o slotSet) bool { return p.without(o) == slotSet{} }

// candidate is a possible state of the nickname, with the in-flight operations that have already taken effect.
type candidate struct {
	state   nameState
	applied slotSet
}

// candidateSet is a set of candidates.
type candidateSet struct {
	all    []candidate
	byHash map[uint64][]int
}

func newCandidateSet() *candidateSet { return &candidateSet{byHash: map[uint64][]int{}} }

func (s *candidateSet) add(p candidate) bool { return s.addUnlessSubsumed(p, slotSet{}) }

// addUnlessSubsumed adds p to the set unless an existing candidate makes p redundant, and reports whether p was
// added. p is redundant if an existing candidate has reached the same state with the same required operations and
// only a subset of p's optional operations.
func (s *candidateSet) addUnlessSubsumed(p candidate, optional slotSet) bool {
	required := p.applied.without(optional)
	h := p.state.hash()
	for _, m := range required {
		h = h*1_000_003 ^ m
	}
	for _, i := range s.byHash[h] {
		o := s.all[i]
		if o.applied.without(optional) == required && o.applied.isSubsetOf(p.applied) && o.state.equal(p.state) {
			return false
		}
	}
	s.byHash[h] = append(s.byHash[h], len(s.all))
	s.all = append(s.all, p)
	return true
}
