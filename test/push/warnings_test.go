package push

import (
	"slices"
	"strings"
	"time"
)

// The two warnings of a caller.
const (
	failingText = "No phone rings, because pushes to the ntfy server fail."
	limitedText = "Phones may ring late or not at all"
)

// checkTerminal requires each warning that is due, which is law 2, and a reason for each warning that is shown.
func (o *oracle) checkTerminal(t *terminal) {
	for _, call := range t.calls {
		o.checkWarned(t, call)
	}
	for _, l := range t.lines {
		o.trace = append(o.trace, stamp(l.at)+" "+t.name()+" reads: "+l.value)
		switch {
		case strings.Contains(l.value, failingText) && o.isKnownToWork(t.node, l.at),
			strings.Contains(l.value, limitedText) && !o.mayBeLimited(l.at):
			o.violate(falseWarning, "%s reads %q at %s", t.name(), l.value, stamp(l.at))
		case strings.Contains(l.value, calledText) && o.isKnownToWork(t.node, l.at):
			o.tally[unwarned]++
		}
	}
}

// checkWarned judges one call in each situation in which a phone still waits for it.
func (o *oracle) checkWarned(t *terminal, call []*mention) {
	posted := call[0].posted
	for _, s := range o.situations {
		deadline, isDue := o.warningDeadline(s, call)
		isDue = isDue && s.value.of(t.node).connected && o.situations.at(deadline) == s && deadline.Before(t.closed)
		if !isDue || !slices.ContainsFunc(call, func(m *mention) bool { return o.waitsUntil(m, deadline) }) {
			continue
		}
		o.tally[warned]++
		want := failingText
		if call[0].isDirect() {
			want += " Phone " + call[0].to.nick + "."
		}
		isLimited := slices.ContainsFunc(s.value.voters[:], func(v voter) bool { return v.reach == limits })
		warns := func(l change[string]) bool {
			fits := strings.Contains(l.value, want) || strings.Contains(l.value, limitedText) && (isLimited || l.at.Before(s.at))
			return fits && !l.at.Before(posted) && !l.at.After(deadline)
		}
		if !slices.ContainsFunc(t.lines, warns) {
			o.violate(notWarned, "%s by %s, %v, in %v", t.name(), stamp(deadline), call[0], s.value)
		}
		return
	}
}

func (o *oracle) waitsUntil(m *mention, t time.Time) bool {
	first := o.firstDelivery(m)
	return t.Sub(m.posted) < giveUp && m.isOwedUntil(t) && (first == nil || first.at.After(t))
}

// warningDeadline returns when the author of a call must have been warned, if the situation lasts until then.
func (o *oracle) warningDeadline(s change[situation], call []*mention) (deadline time.Time, isDue bool) {
	if s.value.leader == (leader{}) || s.value.of(s.value.leader.node).reach == accepts {
		return time.Time{}, false
	}
	posted := call[0].posted
	majority := filter(s.value.voters[:], func(v voter) bool { return v.connected })
	isUnknown := func(v voter) bool { return v.reach == forbids || !o.isKnownToFail(v, posted) }
	if posted.Sub(s.at) >= spread && !slices.ContainsFunc(majority, isUnknown) {
		return posted.Add(2 * poll), true // the answer itself warns
	}
	canRing := slices.ContainsFunc(majority, func(v voter) bool { return v.reach == accepts })
	for _, r := range o.requests {
		sender := s.value.of(r.from.node)
		isRecent := !r.at.Before(s.at) && posted.Sub(r.ended) <= slowPeriod-spread
		if !isRecent || !sender.connected || r.outcome != sender.reach || o.blamesTopic(r) {
			continue
		}
		if !canRing || r.outcome == limits && o.isTrusted(sender.name, r.at) { // a 429 calls for no stand-in
			start := latest(posted, r.ended)
			return latest(start, o.standInsMayPush(s.value, call, start)).Add(spread), true
		}
	}
	return time.Time{}, false
}

// standInsMayPush returns when the last stand-in that learns of its failure only by pushing may push a call. Such a node
// must first wait for the end of a phone's interval, if it has itself rung that phone shortly before t.
func (o *oracle) standInsMayPush(s situation, call []*mention, t time.Time) (end time.Time) {
	for _, v := range s.voters {
		if v.name == s.leader.node || !v.connected || v.reach.ofCheck() != accepts || o.isTrusted(s.leader.node, t) {
			continue
		}
		var opens []time.Time
		for _, m := range filter(call, func(m *mention) bool { return o.waitsUntil(m, t) }) {
			var open time.Time
			for _, r := range o.byNode[v.name] {
				if r.counts() && r.mailbox() == personalCalls && r.topic == m.to.topic && !r.at.After(t) {
					open = r.at.Add(minInterval)
				}
			}
			opens = append(opens, open)
		}
		if len(opens) > 0 {
			end = latest(end, earliest(opens...))
		}
	}
	return end
}

// isKnownToWork reports whether a node must know at time t that the leader can push, or that a stand-in does.
func (o *oracle) isKnownToWork(node string, t time.Time) bool {
	s := o.situations.at(t)
	if s.value.leader == (leader{}) || !s.value.of(node).connected || t.Sub(s.at) < spread {
		return false
	}
	return o.isTrusted(s.value.leader.node, t) || slices.ContainsFunc(o.requests, func(r request) bool {
		return r.outcome == accepts && r.at.After(s.at) && t.Sub(r.at) >= spread && o.isTrusted(r.from.node, t)
	})
}

// mayBeLimited reports whether a 429 still counts at time t. An accepted push does not end it, because the node stays
// slowed.
func (o *oracle) mayBeLimited(t time.Time) bool {
	return slices.ContainsFunc(o.requests, func(r request) bool {
		return r.outcome == limits && !r.at.After(t) && t.Sub(r.at) <= slowPeriod+spread
	})
}
