package verdict

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"moniker/test/chaos/record"
)

// The search replays the history of a name from start to end. At each point the name may be in
// several states, each with a set of open operations that have already taken effect. An operation
// takes effect only when its own end or another operation requires it (Lowe's just-in-time
// linearization). The search follows the most likely state to the end first, and returns to other
// possibilities later. It skips states that were visited before, and states that allow no more
// than a visited one. It guesses nothing and omits nothing, so the result is the same as that of a
// full search. Most correct histories are decided without going back.

// openMax limits the operations that are open at the same time on one name, and visitedMax the
// number of visited states. A history that exceeds them is undecided.
const (
	openMax    = 256
	visitedMax = 1_000_000
)

// outcome is what became of a history.
type outcome int

const (
	legal outcome = iota + 1
	illegal
	undecided
)

// search checks one history against a model.
type search struct {
	model     model
	until     time.Time
	steps     []*step
	stepEnds  []stepEnd
	lastLeave map[*hold]int // the last stepEnd at which the session leaves on purpose
	visited   int

	// States and position where the last part began, and where the history broke. They are needed
	// to draw it.
	partStates []nameState
	partStart  int
	brokenAt   int
}

// stepEnd is the end of a step. The step must have taken effect by then.
type stepEnd struct {
	number   int
	at       time.Duration
	step     int
	slot     int        // of the step
	open     []openStep // steps open at this time, including this one, earliest end first
	optional slots      // slots of operations that may never have happened
	token    uint64     // the token that the next read returns; zero if there is none
	visited  *candidates
	outlasts map[[2]int]bool // cache of outlives, by the ids of two holds
}

// openStep is an open step and its slot.
type openStep struct{ step, slot int }

// branch is a candidate before a stepEnd. The step of that stepEnd is taken first. With
// othersFirst, the other open steps are tried instead.
type branch struct {
	stepEnd int
	candidate
	othersFirst bool
}

// run returns the verdict and the step at which the history broke.
func (s *search) run() result {
	if t := s.prepare(); t != nil {
		return result{outcome: undecided, first: t}
	}
	if len(s.stepEnds) == 0 {
		return result{outcome: legal}
	}
	furthest := 0
	s.stepEnds[0].visited.add(candidate{})
	for stack := []branch{{}}; len(stack) > 0; {
		f := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		furthest = max(furthest, f.stepEnd)
		s.visited++
		if (s.visited%256 == 0 && time.Now().After(s.until)) || s.visited > visitedMax {
			return result{outcome: undecided, first: s.steps[s.stepEnds[furthest].step]}
		}
		next, done := s.next(f)
		if done {
			return result{outcome: legal}
		}
		stack = append(stack, next...)
	}
	s.brokenAt = furthest
	for s.partStart = furthest; s.partStart > 0 && len(s.stepEnds[s.partStart-1].open) > 1; s.partStart-- { // back to where no other step was open
	}
	for _, p := range s.stepEnds[s.partStart].visited.all {
		if p.taken == (slots{}) {
			s.partStates = append(s.partStates, p.state)
		}
	}
	return result{outcome: illegal, first: s.steps[s.stepEnds[furthest].step]}
}

// prepare computes everything that depends only on the steps. It returns the step that exceeds
// openMax, or nil.
func (s *search) prepare() *step {
	place := make([]int, len(s.steps))
	var taken [openMax]bool
	var open []openStep
	s.lastLeave = map[*hold]int{}
	for _, e := range events(s.steps) {
		t := s.steps[e.step]
		if !e.ends {
			p := slices.Index(taken[:], false)
			if p < 0 {
				return t
			}
			taken[p], place[e.step] = true, p
			open = append(open, openStep{e.step, p})
			continue
		}
		m := stepEnd{
			number: len(s.stepEnds), at: e.at, step: e.step, slot: place[e.step], open: slices.Clone(open),
			visited: newCandidates(), outlasts: map[[2]int]bool{},
		}
		slices.SortStableFunc(m.open, func(a, b openStep) int { return cmp.Compare(s.steps[a.step].by, s.steps[b.step].by) })
		for _, o := range open {
			if s.steps[o.step].mayNotHaveHappened() {
				m.optional.set(o.slot)
			}
		}
		s.stepEnds = append(s.stepEnds, m)
		taken[m.slot] = false
		open = slices.DeleteFunc(open, func(o openStep) bool { return o.slot == m.slot })
		if t.kind == left {
			s.lastLeave[t.hold] = m.number
		}
	}
	var told uint64
	for i := range slices.Backward(s.stepEnds) {
		if t := s.steps[s.stepEnds[i].step]; t.kind == read && t.op.Token != "" {
			told, _ = strconv.ParseUint(t.op.Token, 10, 64)
		}
		s.stepEnds[i].token = told
	}
	return nil
}

// next returns the candidates that follow a branch, the most likely one last. done reports that
// the end of the history was reached.
func (s *search) next(f branch) (next []branch, done bool) {
	m := &s.stepEnds[f.stepEnd]
	past := func(p candidate) {
		p.taken.clear(m.slot)
		if f.stepEnd+1 == len(s.stepEnds) {
			done = true
		} else if o := &s.stepEnds[f.stepEnd+1]; o.visited.addUnless(p, o.optional) {
			next = append(next, branch{f.stepEnd + 1, p, false})
		}
	}
	if f.taken.has(m.slot) {
		past(f.candidate)
		return next, done
	}
	if f.othersFirst {
		return s.takeOthers(m, f), false
	}
	next = append(next, branch{f.stepEnd, f.candidate, true})
	for _, h := range slices.Backward(m.sortByLikelihood(s.modelAt(m).step(f.state, s.steps[m.step]))) {
		p := candidate{s.simplify(m, h), f.taken}
		p.taken.set(m.slot)
		past(p)
	}
	return next, done
}

// modelAt returns the model for steps that take effect by a stepEnd.
func (s *search) modelAt(m *stepEnd) model {
	by := s.model
	by.now = m.at
	return by
}

// takeOthers returns the candidates after another open step has taken effect.
func (s *search) takeOthers(m *stepEnd, f branch) (next []branch) {
	for _, o := range slices.Backward(m.open) {
		if f.taken.has(o.slot) || o.slot == m.slot {
			continue
		}
		t := s.steps[o.step]
		for _, h := range slices.Backward(m.sortByLikelihood(s.modelAt(m).step(f.state, t))) {
			p := candidate{s.simplify(m, h), f.taken}
			p.taken.set(o.slot)
			if t.mayNotHaveHappened() && p.state.equal(f.state) {
				continue // it changes nothing, so it need not have happened
			}
			if m.visited.addUnless(p, m.optional) {
				next = append(next, branch{f.stepEnd, p, false})
			}
		}
	}
	return next
}

// sortByLikelihood puts states first that agree with the token of the next read.
func (m *stepEnd) sortByLikelihood(all []nameState) []nameState {
	against := func(h nameState) int {
		switch {
		case m.token == 0 || h.token == m.token:
			return 0
		case h.token == 0 && h.lastToken < m.token:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(all, func(a, b nameState) int { return cmp.Compare(against(a), against(b)) })
	return all
}

// event is the start or the end of a step.
type event struct {
	at   time.Duration
	ends bool
	step int
}

// events returns the starts and ends of all steps in order of time. At equal times, starts come
// first, because the order of the two steps is unknown then.
func events(steps []*step) []event {
	var all []event
	for i, t := range steps {
		all = append(all, event{t.from, false, i}, event{t.by, true, i})
	}
	slices.SortStableFunc(all, func(a, b event) int {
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

// simplify removes sessions that make no difference from a state. Only the session that may lose
// the name last and the one that must lose it last matter, unless those leave on purpose.
func (s *search) simplify(m *stepEnd, h nameState) nameState {
	leaves := func(a *hold) bool { by, ok := s.lastLeave[a]; return ok && by >= m.number }
	makesNone := func(a *hold) bool {
		return !leaves(a) && slices.ContainsFunc(h.holds, func(b *hold) bool {
			return a != b && !leaves(b) && s.outlives(m, b, a) && (a.id > b.id || !s.outlives(m, a, b))
		})
	}
	if slices.ContainsFunc(h.holds, makesNone) {
		var stays []*hold
		for _, a := range h.holds {
			if !makesNone(a) {
				stays = append(stays, a)
			}
		}
		h.holds = stays
	}
	return h
}

// outlives reports whether b can lose the name no earlier than a, for every operation that is
// still to take effect.
func (s *search) outlives(m *stepEnd, b, a *hold) (does bool) {
	if a.endLatest > b.endLatest {
		return false
	}
	key := [2]int{b.id, a.id}
	if does, ok := m.outlasts[key]; ok {
		return does
	}
	defer func() { m.outlasts[key] = does }()
	sooner := func(before time.Duration) bool {
		return b.mayEndFrom(before, minLife(b)) < a.mayEndFrom(before, minLife(a))
	}
	for _, o := range m.open {
		if sooner(s.steps[o.step].from) {
			return false
		}
	}
	for i := len(a.lifeSigns) - 1; i >= 0 && a.lifeSigns[i].knownBy >= m.at; i-- {
		if sooner(a.lifeSigns[i].knownBy + 1) {
			return false
		}
	}
	return !sooner(m.at)
}

// mayNotHaveHappened reports whether the operation had no answer, so that it may never have taken
// effect.
func (t *step) mayNotHaveHappened() bool {
	return t.op.Outcome == record.Unknown && (t.kind == claimed || t.kind == left)
}

// slots is a set of slots for open operations.
type slots [openMax / 64]uint64

func (p *slots) set(i int)     { p[i/64] |= 1 << (i % 64) }
func (p *slots) clear(i int)   { p[i/64] &^= 1 << (i % 64) }
func (p slots) has(i int) bool { return p[i/64]&(1<<(i%64)) != 0 }

func (p slots) without(o slots) slots {
	for i := range p {
		p[i] &^= o[i]
	}
	return p
}

// in reports whether o contains all of p.
func (p slots) in(o slots) bool { return p.without(o) == slots{} }

// candidate is a possible state of the name, with the open operations that have taken effect.
type candidate struct {
	state nameState
	taken slots
}

// candidates is a set of candidates.
type candidates struct {
	all []candidate
	by  map[uint64][]int
}

func newCandidates() *candidates { return &candidates{by: map[uint64][]int{}} }

func (k *candidates) add(p candidate) bool { return k.addUnless(p, slots{}) }

// addUnless adds a candidate and reports whether it did. It does not if the set has one with the
// same state in which the same operations took effect, or fewer of the optional ones, because that
// one allows everything that p allows.
func (k *candidates) addUnless(p candidate, may slots) bool {
	must := p.taken.without(may)
	h := p.state.hash()
	for _, m := range must {
		h = h*1_000_003 ^ m
	}
	for _, i := range k.by[h] {
		o := k.all[i]
		if o.taken.without(may) == must && o.taken.in(p.taken) && o.state.equal(p.state) {
			return false
		}
	}
	k.by[h] = append(k.by[h], len(k.all))
	k.all = append(k.all, p)
	return true
}
