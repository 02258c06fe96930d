package push

import (
	"slices"
	"time"
)

// isSteady reports whether the situation at time t has lasted for so long that every node must know it.
func (o *oracle) isSteady(t time.Time) bool { return t.Sub(o.situations.at(t).at) >= settled }

// hasMet reports whether ntfy has treated the process of v in some way during the aftermath before time t.
func (o *oracle) hasMet(v voter, t time.Time, is func(behaviour) bool) bool {
	return o.situations.within(t.Add(-aftermath), t, func(s situation) bool {
		return s.of(v.name).process == v.process && is(s.of(v.name).reach)
	})
}

// soundVoters returns the voters of the majority that no failure may count against at time t, in the order in which
// they are to push: the leader, and then the others by name.
func (o *oracle) soundVoters(t time.Time) []voter {
	s := o.situations.at(t).value
	if s.leader == (leader{}) {
		return nil
	}
	followers := filter(s.majority(), func(v voter) bool { return v.name != s.leader.node })
	voters := append([]voter{s.of(s.leader.node)}, followers...)
	return filter(voters, func(v voter) bool { return !o.hasMet(v, t, behaviour.isFailure) })
}

// mayBeLimited reports whether a push has got a 429 during the aftermath before time t.
func (o *oracle) mayBeLimited(t time.Time) bool {
	return slices.ContainsFunc(o.requests, func(r request) bool {
		return r.outcome == limits && !r.at.After(t) && t.Sub(r.at) <= aftermath
	})
}

// checkSender requires a node of the majority. A follower may push only while no sound voter comes before it.
func (o *oracle) checkSender(r request) {
	s := o.situations.at(r.at).value
	isLeader := o.leaders.near(r.at, poll, func(l leader) bool { return l.node == r.from.node })
	if isLeader || !o.isSteady(r.at) {
		return
	}
	if len(s.majority()) < 2 || !s.of(r.from.node).connected {
		o.violate(wrongSender, "no majority: %v", r)
		return
	}
	for _, v := range o.soundVoters(r.at) {
		if v.name == s.leader.node || v.name < r.from.node {
			o.violate(wrongSender, "%s can push: %v", v.name, r)
		}
	}
}
