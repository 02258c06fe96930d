package push

import (
	"slices"
	"strings"
	"time"
)

// checkTerminal requires each warning that is due, which is law 2, and a reason for each warning that is shown.
func (o *oracle) checkTerminal(t *terminal) {
	for _, call := range t.calls {
		o.checkWarned(t, call)
		if o.mustTrustPushes(t.node, call[0].posted) {
			o.tally[unwarned]++
		}
	}
	for _, w := range t.warnings {
		o.trace = append(o.trace, stamp(w.at)+" "+t.name()+" reads: "+w.value)
		if strings.Contains(w.value, failingText) && o.mustTrustPushes(t.node, w.at) ||
			strings.Contains(w.value, limitedText) && !o.mayBeLimited(w.at) {
			o.violate(falseWarning, "%s reads %q at %s", t.name(), w.value, stamp(w.at))
		}
	}
}

// mustTrustPushes reports whether a node must know of a sound voter at time t.
func (o *oracle) mustTrustPushes(node string, t time.Time) bool {
	return o.isSteady(t) && o.situations.at(t).value.of(node).connected && len(o.soundVoters(t)) > 0
}

// checkWarned judges a call in the first outage that keeps one of its phones silent.
func (o *oracle) checkWarned(t *terminal, call []*mention) {
	for _, s := range o.situations {
		if !s.value.isOutage() || !s.value.of(t.node).connected {
			continue
		}
		for _, m := range call {
			deadline := o.firstFailure(m, s.at).Add(warningTime)
			isWatched := deadline.Sub(m.posted) <= watchTime && deadline.Before(t.closed)
			if !isWatched || o.situations.at(deadline) != s || !o.isSilent(m, deadline) {
				continue
			}
			o.tally[warned]++
			isInTime := func(w change[string]) bool { return !w.at.Before(m.posted) && !w.at.After(deadline) }
			if !slices.ContainsFunc(t.warnings, isInTime) {
				o.violate(notWarned, "%s by %s, %v, in %v", t.name(), stamp(deadline), m, s.value)
			}
			return
		}
	}
}

// isSilent reports whether the phone still waits for m at time t.
func (o *oracle) isSilent(m *mention, t time.Time) bool {
	first := o.firstDelivery(m)
	return o.isOwed(m, t) && (first == nil || first.at.After(t))
}

// firstFailure returns when a push has first failed in an outage that began at the given time, but no time before the
// phone's interval lets m ring. A push that no node tries counts as timed out.
func (o *oracle) firstFailure(m *mention, began time.Time) time.Time {
	due := latest(m.posted, began)
	for _, r := range o.pushesTo(m.to, personalCalls) {
		if !r.at.After(began) || r.isDelivered() && !r.at.After(m.posted) {
			due = latest(due, r.at.Add(minInterval))
		}
	}
	failed := due.Add(timeout)
	for _, r := range o.requests {
		if r.at.After(began) && r.outcome != accepts {
			failed = earliest(failed, r.ended)
		}
	}
	return latest(due, failed)
}
