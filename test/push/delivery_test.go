package push

import (
	"slices"
	"time"
)

// maxIntervals holds the longest interval between two pushes to a phone, by mailbox.
var maxIntervals = []time.Duration{messages: maxInterval, personalCalls: minInterval, botCalls: maxBotInterval}

// checkDelivered requires that m reaches its phone in time. For a call, that is law 1.
func (o *oracle) checkDelivered(m *mention) {
	if m.allowed.at(m.posted.Add(max(m.delay(), blur))).value == (entry{}) {
		o.tally[suppressed]++
		return
	}
	first := o.firstDelivery(m)
	if first != nil && o.isAnswered(m, first.at) && !o.maySkip(m, first.at) {
		o.tally[pushedAfterTap]++
	}
	deadline, isOwed := o.pushDeadline(m)
	if !isOwed {
		return
	}
	if first == nil || first.at.After(deadline) {
		o.violate(notPushed, "by %s, %v", stamp(deadline), m)
		return
	}
	o.tally[[]count{messages: covered, personalCalls: called, botCalls: botCalled}[m.mailbox()]]++
	if s := o.situations.at(deadline).value; s.of(s.leader.node).reach != accepts {
		o.tally[stoodIn]++
	}
}

// pushDeadline returns the end of the first period of patience in which m could be pushed all the time. It returns
// false if m is no longer owed by then.
func (o *oracle) pushDeadline(m *mention) (deadline time.Time, isOwed bool) {
	due := m.posted.Add(m.delay())
	for start := due; start.Sub(m.posted) < giveUp; start = start.Add(5 * poll) {
		deadline = start.Add(patience)
		changed := o.situations.at(deadline).at
		if changed.After(start) || !o.canPush(m, start) || o.mayBeLimited(start) || o.mayBeLimited(deadline) {
			continue
		}
		if !start.Before(o.intervalEnd(m, latest(due, changed).Add(settled))) {
			return deadline, o.isOwed(m, deadline)
		}
	}
	return time.Time{}, false
}

// canPush reports whether the leader reaches ntfy at time t, or m is a call for which a sound voter can stand in.
func (o *oracle) canPush(m *mention, t time.Time) bool {
	s := o.situations.at(t).value
	return s.of(s.leader.node).reach == accepts || m.isCall && s.canRing() && len(o.soundVoters(t)) > 0
}

// intervalEnd returns until when the other pushes that the phone has got by time t may hold m back.
func (o *oracle) intervalEnd(m *mention, t time.Time) (end time.Time) {
	var interval time.Duration
	for _, r := range o.pushesTo(m.to, m.mailbox()) {
		if r.at.After(t) || !r.isDelivered() {
			continue
		}
		if o.covers(r, m) {
			break
		}
		interval = min(max(2*interval, minInterval), maxIntervals[m.mailbox()])
		end = r.at.Add(interval)
	}
	return end
}

// firstDelivery returns the first push that has brought m to the phone, or nil.
func (o *oracle) firstDelivery(m *mention) *request {
	for _, r := range o.pushesTo(m.to, m.mailbox()) {
		if r.isDelivered() && o.covers(r, m) {
			return &r
		}
	}
	return nil
}

// isOwed reports whether every node that pushes must still have m at time t, unless it has delivered m.
func (o *oracle) isOwed(m *mention, t time.Time) bool {
	return t.Before(time.Now()) && t.Sub(m.posted) < giveUp && m.isAllowedUntil(t) && !o.maySkip(m, t) && !o.mayBeMissed(m, t)
}

// isAllowedUntil reports whether m was allowed, with one topic, all the time from its post to t. A mention that becomes
// allowed later, for example when a ban is lifted, may be pushed but need not be.
func (m *mention) isAllowedUntil(t time.Time) bool {
	topic := m.allowed[0].value.topic
	return topic != "" && !slices.ContainsFunc(m.allowed, func(c change[entry]) bool {
		return c.value.topic != topic && c.at.Sub(t) <= blur
	})
}

// mayBeMissed reports whether m had left the memory when a process of time t started, if it is a call, or else when the
// leader took over.
func (o *oracle) mayBeMissed(m *mention, t time.Time) bool {
	if !m.isCall {
		return m.evicted.at(o.leaders.at(t).at.Add(settled)).value
	}
	return slices.ContainsFunc(o.situations.at(t).value.majority(), func(v voter) bool {
		started := o.situations.since(t, func(s situation) bool { return s.of(v.name).process == v.process })
		return m.evicted.at(started.Add(settled)).value
	})
}
