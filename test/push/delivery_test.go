package push

import (
	"slices"
	"time"
)

// checkDeliveries requires that each mention is pushed in time. For calls, that is law 1.
func (o *oracle) checkDeliveries() {
	// The calls of one burst that share a push have the same verdict, so only the first is judged.
	type burst struct {
		from, to *user
		place    string
		second   int64
		push     *request
	}
	judged := map[burst]bool{}
	for _, m := range o.mentions {
		if m.allowed.at(m.posted.Add(max(m.delay(), blur))).value == (entry{}) {
			o.tally[suppressed]++
			continue
		}
		push := o.firstDelivery(m)
		b := burst{m.from, m.to, m.place, m.posted.Unix(), push}
		if m.mailbox() == botCalls && judged[b] {
			continue
		}
		judged[b] = true
		if !o.checkDelivered(m, push) {
			continue
		}
		o.tally[[]count{messages: covered, personalCalls: called, botCalls: botCalled}[m.mailbox()]]++
		if m.isCall && !o.isByLeader(*push) {
			o.tally[stoodIn]++
		}
		if o.isAnswered(m, push.at) && !o.maySkip(m, push.at) {
			o.tally[pushedAfterTap]++
		}
	}
}

// firstDelivery returns the first push that has brought m to the phone, or nil.
func (o *oracle) firstDelivery(m *mention) *request {
	for i := range o.requests {
		if r := &o.requests[i]; !r.at.Before(m.posted) && r.isDelivered() && o.covers(*r, m) {
			return r
		}
	}
	return nil
}

// isOwedUntil reports whether m was allowed, with one topic, all the time from its post to t. A mention that becomes
// allowed later, for example when a ban is lifted, may be pushed but need not be.
func (m *mention) isOwedUntil(t time.Time) bool {
	topic := m.allowed[0].value.topic
	return topic != "" && !slices.ContainsFunc(m.allowed, func(c change[entry]) bool {
		return c.value.topic != topic && c.at.Sub(t) <= blur
	})
}

// checkDelivered records a violation if the senders had no reason to wait for as long as they may take, and m was still
// not delivered. It reports whether m was delivered in time.
func (o *oracle) checkDelivered(m *mention, first *request) bool {
	var freeSince time.Time
	var allowed time.Duration
	for t := m.posted.Add(m.delay()); t.Sub(m.posted) < giveUp && t.Before(time.Now()) && m.isOwedUntil(t); t = t.Add(poll) {
		if first != nil && !first.at.After(t) {
			return true
		}
		senders, patience := o.senders(t)
		switch {
		case len(senders) == 0, slices.ContainsFunc(senders, func(node string) bool { return o.mayWait(node, m, t) }):
			freeSince = time.Time{}
		case o.situations.at(t).at.After(freeSince), patience > allowed:
			freeSince, allowed = t, patience
		case t.Sub(freeSince) >= allowed:
			o.violate(notPushed, "by %s through %v, %v", stamp(t), senders, m)
			return false
		}
	}
	return false
}

// mayWait reports whether the design lets a node hold m back at time t.
func (o *oracle) mayWait(node string, m *mention, t time.Time) bool {
	sent := o.byNode[node]
	if i := slices.IndexFunc(sent, func(r request) bool { return r.at.After(t) }); i >= 0 {
		sent = sent[:i]
	}
	if isPaused(sent, t) || o.mayHaveMissed(node, m, t) || o.maySkip(m, t) {
		return true
	}
	own := filter(sent, func(r request) bool {
		mayConcernTopic := r.outcome.isDenial() // its pause may outlast pushes to other topics
		return (r.counts() || mayConcernTopic) && r.mailbox() == m.mailbox() && o.owners[r.topic] == m.to
	})
	if m.mailbox() == botCalls {
		return t.Before(o.latestRing(m, own))
	}
	var last request
	pushes := 0
	for _, r := range own {
		if o.leavesOut(r, m) {
			continue
		}
		last = r
		if r.outcome == accepts && !r.isCall {
			pushes++
			if m.to.hasRead(r.at, t) {
				pushes = 0
			}
		}
	}
	return t.Sub(last.at) < intervalAfter(pushes, maxInterval)
}

// leavesOut reports whether r lacks m although m is due. Such a push is no reason for m to wait.
func (o *oracle) leavesOut(r request, m *mention) bool {
	return r.outcome == accepts && o.isDue(m, r) && !o.covers(r, m)
}

// isPaused reports whether a node may send nothing at time t, because of a failure or a 429 among its pushes so far.
func isPaused(sent []request, t time.Time) bool {
	if len(sent) == 0 {
		return false
	}
	last := sent[len(sent)-1]
	isSlowed := func(r request) bool { return r.outcome == limits && last.at.Sub(r.at) <= slowPeriod }
	isLastFailure := func(r request) bool { // calls are sent side by side, so an earlier request may end later
		return r.outcome != accepts && !r.ended.Before(last.at) && t.Sub(r.at) < timeout+maxPause
	}
	return slices.ContainsFunc(sent, isLastFailure) || t.Sub(last.at) < slowGap && slices.ContainsFunc(sent, isSlowed)
}

// mayHaveMissed reports whether m may have left the memory before the node began to push. A call is missed only if it
// has left before the node's process began.
func (o *oracle) mayHaveMissed(node string, m *mention, t time.Time) bool {
	switch elected := o.leaders.at(t); {
	case m.isCall:
		process := o.situations.at(t).value.of(node).process
		t = o.situations.since(t, func(s situation) bool { return s.of(node).process == process })
	case elected.value.node == node:
		t = elected.at.Add(poll)
	}
	return m.evicted.at(t).value
}

// latestRing returns until when a bot's call may wait, given one node's pushes from its mailbox. It counts every push
// that may have rung for the room, and takes only 15 minutes without calls and pushes as quiet.
func (o *oracle) latestRing(m *mention, pushes []request) time.Time {
	var last, roomOpens, mailboxOpens time.Time
	rings := 0
	for _, r := range pushes {
		if !r.at.After(roomOpens) || !o.leavesOut(r, m) {
			mailboxOpens = r.at.Add(minInterval)
		}
		if !r.isDelivered() || !r.more && !slices.Contains(r.botRooms, m.place) {
			continue
		}
		if r.at.Sub(last) >= quietPeriod && o.wasQuiet(m.place, last, r.at) {
			rings = 0
		}
		rings++
		last, roomOpens = r.at, r.at.Add(intervalAfter(rings, maxBotInterval))
	}
	return latest(roomOpens, mailboxOpens)
}
