package push

import (
	"slices"
	"time"
)

// The bounds of law 3.
const (
	ticketLife   = 12 * time.Hour
	lookBack     = 15 * time.Minute // a subscription begins with the posts of this period
	tapTime      = 20 * time.Second // from a post, or from the end of a fault
	testInterval = time.Hour
)

// stall is how long a tap is held on its node, so that a change overtakes it.
const stall = 5 * blur

// answer is one call in a ticket that was posted.
type answer struct {
	call  *mention
	topic string
	at    time.Time
	due   time.Time // by when the log must have it; zero if it is not owed
}

// checkTaps requires a message for each valid ticket, and a valid ticket for each message. It fills in o.answers.
func (o *oracle) checkTaps() {
	for _, p := range filter(o.topic.posts, func(p post) bool { return p.process == 0 }) {
		deadline, isHeard := o.deadlineOf(p)
		t, isTicket := o.parseTicket(p.body)
		if !isTicket && isHeard {
			o.tally[forged]++
		}
		for _, call := range t.calls {
			a := answer{call: o.mentionOf(o.owners[t.topic], call), topic: t.topic, at: p.at}
			switch {
			case !isHeard:
			case a.isOwed(deadline):
				a.due = deadline
				o.checkPosted(a, deadline)
			case o.obstacleTo(a) != "":
				o.tally[o.obstacleTo(a)]++
			}
			if a.call != nil {
				o.answers = append(o.answers, a)
			}
		}
	}
	o.checkExplained()
}

// deadlineOf returns by when a post must have had its effect. It returns false if the faults have lasted too long.
func (o *oracle) deadlineOf(p post) (deadline time.Time, isHeard bool) {
	for t := p.at; t.Sub(p.at) < lookBack-tapTime && t.Before(time.Now()); t = t.Add(poll) {
		switch {
		case len(o.listeners(t)) == 0:
			deadline = time.Time{}
		case deadline.IsZero(), t.Sub(o.situations.at(t).at) <= poll:
			deadline = t.Add(tapTime)
		case !t.Before(deadline):
			return deadline, true
		}
	}
	return time.Time{}, false
}

// listeners returns the nodes that serve in a majority at time t, and have a subscription that works.
func (o *oracle) listeners(t time.Time) (nodes []string) {
	s := o.situations.at(t).value
	for _, v := range s.voters {
		if s.leader != (leader{}) && v.connected && o.replicas[v.name].at(t).value.serves && o.isSubscribed(v.process, t, t) {
			nodes = append(nodes, v.name)
		}
	}
	return nodes
}

// isSubscribed reports whether a process had a subscription that worked at some time of a period.
func (o *oracle) isSubscribed(process int, from, to time.Time) bool {
	return slices.ContainsFunc(o.topic.streams, func(s *stream) bool {
		return s.process == process && !s.opened.After(to) && s.ended.After(from)
	})
}

// isOwed reports whether the call was addressed to the user when it was made, and the ticket was valid until the deadline.
func (a answer) isOwed(deadline time.Time) bool {
	m := a.call
	return m != nil && m.isCall && m.allowed[0].value != entry{} && deadline.Sub(m.posted) < ticketLife && m.mustAnswer(a.topic, a.at, deadline)
}

// obstacleTo returns why a ticket was void. It returns "" for a call that had been answered before.
func (o *oracle) obstacleTo(a answer) count {
	if a.call == nil {
		return notCalled
	}
	switch r := a.call.rights.at(a.at).value; {
	case o.isAnswered(a.call, a.at.Add(-blur)):
		return ""
	case r.topic == "":
		return r.obstacle
	case r.topic != a.topic:
		return voidAddress
	case a.at.Sub(a.call.posted) > ticketLife:
		return expired
	case !a.call.mustAnswer(a.topic, a.at, a.at.Add(stall)):
		return overtaken
	}
	return ""
}

// checkPosted requires that a tap follows the call by the deadline.
func (o *oracle) checkPosted(a answer, deadline time.Time) {
	m := a.call
	listeners := o.listeners(deadline)
	if !o.isAnswered(m, deadline) {
		o.violate(notPosted, "by %s through %v, the tap of %s for %v", stamp(deadline), listeners, stamp(a.at), m)
		return
	}
	if o.isAnswered(m, a.at.Add(-blur)) {
		o.tally[repeated]++
		return
	}
	wasConnected := func(node string) bool { return o.situations.at(a.at).value.of(node).connected }
	for kind, applies := range map[count]bool{
		postedAtOnce:  deadline.Sub(a.at) == tapTime,
		postedLate:    deadline.Sub(a.at) > tapTime,
		postedByStale: len(listeners) == 1 && !wasConnected(listeners[0]),
		postedEvicted: m.evicted.at(a.at).value,
		postedOld:     a.at.Sub(m.posted) > ticketLife-time.Hour,
	} {
		if applies {
			o.tally[kind]++
		}
	}
}

// checkExplained requires a separate call for each tap, for which its user had a valid ticket.
func (o *oracle) checkExplained() {
	candidates := make([][]*mention, len(o.taps))
	explained := map[*mention]int{} // the index of the tap
	// assign finds a call for a tap. It may move earlier taps to other calls.
	var assign func(i int, tried map[*mention]bool) bool
	assign = func(i int, tried map[*mention]bool) bool {
		for _, m := range candidates[i] {
			if tried[m] {
				continue
			}
			tried[m] = true
			if other, isTaken := explained[m]; !isTaken || assign(other, tried) {
				explained[m] = i
				return true
			}
		}
		return false
	}
	for i, t := range o.taps {
		valid := filter(o.answers, t.mayComeFrom)
		for _, a := range valid {
			hasSpentCall := func(other answer) bool {
				return other.call == a.call && !other.due.IsZero() && t.stamped.After(other.due)
			}
			if !slices.ContainsFunc(o.answers, hasSpentCall) {
				candidates[i] = append(candidates[i], a.call)
			}
		}
		switch {
		case len(valid) == 0, !t.Emote, t.Text != tapText:
			o.violate(wrongTap, "%v", t)
		case !assign(i, map[*mention]bool{}):
			o.violate(tappedTwice, "%v", t)
		}
	}
}

// mayComeFrom reports whether a ticket was valid for t.
func (t *tap) mayComeFrom(a answer) bool {
	checked := t.stamped
	if a.call.rights.at(checked).value.obstacle == ignoredCaller { // only the node checks this right
		checked = checked.Add(-stall)
	}
	isInTime := a.at.Sub(checked) <= blur && t.stamped.Sub(a.call.posted) <= ticketLife+blur
	return t.follows(a.call) && isInTime && a.call.mayAnswer(a.topic, checked)
}

// tapsAfter returns the taps that follow m, and that were in the log by time t.
func (o *oracle) tapsAfter(m *mention, t time.Time) []*tap {
	return filter(o.taps, func(other *tap) bool { return other.follows(m) && !other.stamped.After(t) })
}

// isAnswered reports whether a tap is known to follow m at time t.
func (o *oracle) isAnswered(m *mention, t time.Time) bool {
	taps := o.tapsAfter(m, t)
	return len(taps) > 0 && !taps[0].seen.After(t)
}

// covers reports whether the answer is for m, or for a later call that is pushed together with m.
func (a answer) covers(m *mention) bool {
	return a.call.to == m.to && a.call.place == m.place && a.call.mailbox() == m.mailbox() && !m.id.After(a.call.id)
}

// maySkip reports whether a ticket that covers m was posted by time t.
func (o *oracle) maySkip(m *mention, t time.Time) bool {
	return slices.ContainsFunc(o.answers, func(a answer) bool { return a.covers(m) && !a.at.After(t) })
}

// mustSkip reports whether a node must have applied a tap that covers m, some time before time t.
func (o *oracle) mustSkip(node string, m *mention, t time.Time) bool {
	isBinding := func(a answer) bool {
		return a.covers(m) && !a.due.IsZero() && (a.call == m || a.call.isAllowedUntil(t))
	}
	for _, a := range filter(o.answers, isBinding) {
		for at := a.due; at.Before(t.Add(-time.Second - poll)); at = at.Add(poll) {
			if o.situations.at(at).value.of(node).connected && o.replicas[node].at(at).value.serves {
				return true
			}
		}
	}
	return false
}

// checkUnanswered requires that each line of a push stands for a message that its sender need not skip.
func (o *oracle) checkUnanswered(r request) {
	for _, line := range r.lines {
		shown := filter(o.mentions, func(m *mention) bool { return r.mayInclude(m) && o.isLineOf(r, line, m) })
		isOpen := func(m *mention) bool { return !o.mustSkip(r.from.node, m, r.at) }
		if len(shown) > 0 && !slices.ContainsFunc(shown, isOpen) {
			o.violate(needlessPush, "%q in %v", line, r)
		}
	}
}

// countTakeovers counts the calls that a new leader would have had to push, if they had not been tapped.
func (o *oracle) countTakeovers() {
	for _, elected := range o.leaders {
		t := elected.at.Add(settled)
		if elected.value == (leader{}) || o.leaders.at(t) != elected {
			continue
		}
		o.tally[skipped] += len(filter(o.mentions, func(m *mention) bool {
			return t.Sub(m.posted) < giveUp && m.isAllowedUntil(t) && o.mustSkip(elected.value.node, m, elected.at)
		}))
	}
}

// checkListeners requires that each process subscribes while it has no trouble with ntfy.
func (o *oracle) checkListeners() {
	for i := range len(situation{}.voters) {
		for t := o.situations[0].at; t.Before(time.Now()); t = t.Add(5 * poll) {
			v, from := o.situations.at(t).value.voters[i], t.Add(-patience)
			hasRun := v.process != 0 && o.situations.at(from).value.voters[i].process == v.process
			if hasRun && !o.isSubscribed(v.process, from, t) && !o.hasMet(v, t, behaviour.isTrouble) {
				o.violate(notListening, "%s from %s to %s", v.name, stamp(from), stamp(t))
				break
			}
		}
	}
}

// checkTests requires that a process tests the topic at most once an hour, unless it has had trouble with ntfy between.
func (o *oracle) checkTests() {
	tested := map[int]time.Time{} // by process
	for _, p := range filter(o.topic.posts, func(p post) bool { return p.process != 0 }) {
		last := tested[p.process]
		hadTrouble := o.situations.within(last, p.at, func(s situation) bool {
			return slices.ContainsFunc(s.voters[:], func(v voter) bool { return v.process == p.process && v.reach.isTrouble() })
		})
		if p.at.Sub(last) < testInterval && !hadTrouble {
			o.violate(tooOften, "process %d tests the topic again at %s", p.process, stamp(p.at))
		}
		tested[p.process] = p.at
	}
}
