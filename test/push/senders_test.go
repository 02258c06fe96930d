package push

import (
	"slices"
	"time"
)

// handover is the time that a voter has to stand in, and to see and wait for the older messages.
const handover = reportAge + settle + poll

type period struct{ from, to time.Time }

// doubtsOf returns the periods in which other nodes may believe that a node cannot push, given all its requests.
func doubtsOf(requests []request) (doubts []period) {
	for i, r := range requests {
		if !r.outcome.isFailure() {
			continue
		}
		end := r.ended.Add(recheck + timeout)
		switch r.outcome {
		case rejectsToken:
			end = r.ended.Add(tokenRecheck + timeout)
		case forbids:
			end = r.ended.Add(refusalPeriod)
		}
		for _, later := range requests[i:] {
			clears := later.process != r.process || !later.isCheck && later.outcome == accepts
			if clears && later.at.After(r.ended) && later.at.Before(end) {
				end = later.at
			}
		}
		end = end.Add(spread)
		if n := len(doubts) - 1; n < 0 || r.at.After(doubts[n].to) {
			doubts = append(doubts, period{r.at, end})
		} else if end.After(doubts[n].to) {
			doubts[n].to = end
		}
	}
	return doubts
}

// isDoubted reports whether the failed requests of a node count against it at some time of a period.
func (o *oracle) isDoubted(node string, from, to time.Time) bool {
	return slices.ContainsFunc(o.doubts[node], func(p period) bool { return !to.Before(p.from) && !from.After(p.to) })
}

// isTrusted reports whether every node must believe at time t that the given node can push.
func (o *oracle) isTrusted(node string, t time.Time) bool {
	return !o.isDoubted(node, t, t) && !o.situations.within(t.Add(-spread), t, func(s situation) bool {
		return !s.of(node).connected || !s.of(node).hasURL()
	})
}

// isKnownToFail reports whether every node must know at time t that v cannot push.
func (o *oracle) isKnownToFail(v voter, t time.Time) bool {
	since := o.situations.since(t, func(s situation) bool { return s.of(v.name) == v })
	switch {
	case !v.reach.isFailure():
		return false
	case !v.hasURL():
		return t.Sub(since) >= spread
	case v.reach != forbids && t.Sub(since) >= 2*(checkInterval+timeout)+reportAge:
		return true
	}
	return slices.ContainsFunc(o.byNode[v.name], func(r request) bool {
		return r.at.After(since) && t.Sub(r.ended) >= spread && t.Sub(r.ended) < refusalPeriod && !o.blamesTopic(r)
	})
}

// blamesTopic reports whether r has a 403 that need not count against its node. That is so if no other topic is denied,
// and another push was accepted within a second before r, or after an earlier 403 for the same topic.
func (o *oracle) blamesTopic(r request) bool {
	denied := map[string]bool{}
	var accepted time.Time
	isSingledOut := false
	for _, e := range o.byNode[r.from.node] {
		switch {
		case e.process != r.process || e.at.After(r.at):
		case e.outcome == forbids:
			denied[e.topic] = true
		case e.outcome == accepts:
			delete(denied, e.topic)
			accepted, isSingledOut = e.ended, denied[r.topic]
		}
	}
	return r.outcome == forbids && len(denied) == 1 && (isSingledOut || r.at.Sub(accepted) <= time.Second)
}

// senders returns the nodes of which one has to push at time t, and how long it may take once none of them has a reason
// to wait. They include nodes that cannot push but need not know it yet.
func (o *oracle) senders(t time.Time) (nodes []string, patience time.Duration) {
	s := o.situations.at(t).value
	lead := s.of(s.leader.node)
	canStandIn := func(v voter) bool { return !v.reach.isFailure() && o.isTrusted(v.name, t) }
	switch {
	case !o.isSettled(t):
		return nil, 0
	case lead.reach.isFailure() && slices.ContainsFunc(s.voters[:], canStandIn):
		for _, v := range s.voters {
			if v.connected && !o.isKnownToFail(v, t) {
				nodes = append(nodes, v.name)
			}
		}
		return nodes, handover + 2*poll
	case lead.hasURL(): // the leader keeps trying
		return []string{lead.name}, 2 * poll
	}
	return nil, 0
}

// isByLeader reports whether r comes from a leader that may believe that it has a majority.
func (o *oracle) isByLeader(r request) bool {
	return o.leaders.near(r.at, stepDown, func(l leader) bool { return l == r.from })
}

// checkSender requires a leader with a majority, or the only stand-in of a leader that may be unable to push.
func (o *oracle) checkSender(r request) {
	if o.isByLeader(r) {
		return
	}
	isNeeded := o.situations.within(r.at.Add(-stepDown), r.at.Add(stepDown), func(s situation) bool {
		return s.leader != leader{} && s.of(r.from.node).connected && !o.isTrusted(s.leader.node, r.at)
	})
	if !isNeeded {
		o.violate(wrongSender, "no majority, or the leader can push: %v", r)
	}
	since := o.situations.at(r.at).at.Add(spread)
	hasRival := slices.ContainsFunc(o.requests, func(e request) bool {
		return e.at.After(since) && !e.at.After(r.at) && e.from.node != r.from.node && !o.isByLeader(e) &&
			o.isTrusted(r.from.node, e.at) && o.isTrusted(e.from.node, r.at)
	})
	if hasRival {
		o.violate(wrongSender, "a second stand-in: %v", r)
	}
}
