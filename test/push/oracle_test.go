package push

import (
	"slices"
	"strings"
	"time"
)

// The bounds of the design.
const (
	delay       = 30 * time.Second // a message is due at this age
	giveUp      = 15 * time.Minute
	minInterval = time.Minute // between two calls, or two other requests, for a user
	maxInterval = 8 * time.Minute
	maxLines    = 5

	poll       = time.Second
	settle     = 5 * time.Second // a leader waits this long after it first sees a message
	timeout    = 10 * time.Second
	maxPause   = time.Minute     // after a failure
	slowGap    = 5 * time.Second // between two requests after a 429
	slowPeriod = 5 * time.Minute
)

// blur is the longest time between a commit and its record in the model.
const blur = 100 * time.Millisecond

// A run is invalid with fewer mentions than these.
const (
	minCovered    = 20
	minSuppressed = 10
	minCalled     = 10
)

// oracle judges the record of a finished run.
type oracle struct {
	*run
	mentions []*mention
	owners   map[string]*user
	leaders  timeline[leader]
	requests []request
}

// judge fails the test for each wrong or missing push, and reports whether it has judged enough mentions.
func (o *oracle) judge() (enough bool) {
	for i, r := range o.requests {
		o.trace = append(o.trace, r.String())
		earlier := filter(o.requests[:i], func(e request) bool { return e.from == r.from })
		o.checkSender(r)
		o.checkRate(r, earlier)
		o.checkContent(r, earlier)
	}
	var covered, called, suppressed int
	for _, m := range o.mentions {
		switch {
		case m.allowed.at(m.posted.Add(max(m.delay(), blur))).value == entry{}:
			suppressed++
		case !o.checkCovered(m):
		case m.isCall:
			called++
		default:
			covered++
		}
	}
	o.Logf("%d mentions: %d covered, %d called, %d suppressed; %d requests", len(o.mentions), covered, called, suppressed, len(o.requests))
	return covered >= minCovered && called >= minCalled && suppressed >= minSuppressed
}

// checkSender requires a leader with a majority.
func (o *oracle) checkSender(r request) {
	if !o.leaders.near(r.at, stepDown, func(l leader) bool { return l == r.from }) {
		o.Errorf("no majority: %v", r)
	}
}

// checkRate compares r with the earlier requests of the same leader.
func (o *oracle) checkRate(r request, earlier []request) {
	limited := slices.ContainsFunc(earlier, func(e request) bool {
		together := r.isCall && e.isCall && r.at.Equal(e.at)
		return e.outcome == limits && r.at.Sub(e.at) < slowPeriod && !together
	})
	if limited && r.at.Sub(earlier[len(earlier)-1].at) < slowGap {
		o.Errorf("too fast after a 429: %v", r)
	}
	u := o.owners[r.topic]
	own := filter(earlier, func(e request) bool { return o.owners[e.topic] == u && e.isCall == r.isCall && e.counts() })
	if len(own) > 0 && r.at.Sub(own[len(own)-1].at) < minInterval {
		o.Errorf("twice in a minute: %v", r)
	}
	unheeded := filter(own, func(e request) bool {
		return e.outcome == accepts && r.at.Sub(e.at) < maxInterval && e.at.After(u.touches.at(r.at).at)
	})
	if n := len(unheeded); n > 0 && !r.isCall && r.at.Sub(unheeded[n-1].at) < intervalAfter(n) {
		o.Errorf("no backoff: %v", r)
	}
}

// intervalAfter returns how long a user's next request waits after n pushes during which the user read nothing.
func intervalAfter(n int) time.Duration {
	interval := minInterval
	for range n - 1 {
		interval = min(2*interval, maxInterval)
	}
	return interval
}

// checkContent requires a separate mention for each line. The mention must be due and allowed, and the leader must not
// know that it was delivered. Failed requests are judged too, because they have left the cluster.
func (o *oracle) checkContent(r request, earlier []request) {
	due := filter(o.mentions, r.mayInclude)
	fresh := filter(due, func(m *mention) bool {
		return !slices.ContainsFunc(earlier, func(e request) bool {
			return e.outcome == accepts && o.isDue(m, e.at) && m.isOwedUntil(e.at) && o.covers(e, m)
		})
	})
	for i, line := range r.lines {
		shown := func(m *mention) bool { return r.isLineOf(line, m) }
		switch {
		case !slices.ContainsFunc(due, shown):
			o.Errorf("not allowed: %q in %v", line, r)
		case !slices.ContainsFunc(fresh, shown), slices.Contains(r.lines[:i], line):
			o.Errorf("repeated: %q in %v", line, r)
		}
	}
	if r.more && len(fresh) <= len(r.lines) {
		o.Errorf("no more messages wait: %v", r)
	}
	if len(r.lines) > maxLines || len(r.lines) == 0 && !r.more {
		o.Errorf("wrong number of lines: %v", r)
	}
	if strings.Contains(r.title, privateRoom) || strings.Contains(r.title, "text") {
		o.Errorf("the title leaks: %q in %v", r.title, r)
	}
}

// isSettled reports whether the leader at time t has had the time to see and wait for the messages before its term.
func (o *oracle) isSettled(t time.Time) bool {
	elected := o.leaders.at(t)
	return elected.value != leader{} && t.Sub(elected.at) > settle+poll
}

// isDue reports whether m is old enough that a push at time t must include it.
func (o *oracle) isDue(m *mention, t time.Time) bool {
	return t.Sub(m.posted) > m.delay()+blur && o.isSettled(t)
}

func (r request) mayInclude(m *mention) bool {
	age := r.at.Sub(m.posted)
	return r.isCall == m.isCall && age >= m.delay() && age <= giveUp+poll &&
		m.allowed.near(r.at, blur, func(e entry) bool { return e.topic == r.topic })
}

func (r request) isLineOf(line string, m *mention) bool {
	return m.allowed.near(r.at, blur, func(e entry) bool { return e == entry{r.topic, line} })
}

// covers reports whether r has the line of m, or is full and says that more wait.
func (o *oracle) covers(r request, m *mention) bool {
	isShown := func(line string) bool { return r.isLineOf(line, m) }
	return r.mayInclude(m) && (r.more && len(r.lines) == maxLines || slices.ContainsFunc(r.lines, isShown))
}

// isOwedUntil reports whether m was allowed, with one topic, all the time from its post to t. A mention that becomes
// allowed later, for example when a ban is lifted, may be pushed but need not be.
func (m *mention) isOwedUntil(t time.Time) bool {
	topic := m.allowed[0].value.topic
	return topic != "" && !slices.ContainsFunc(m.allowed, func(c change[entry]) bool {
		return c.value.topic != topic && c.at.Sub(t) <= blur
	})
}

// checkCovered fails the test if the sender was free to push m for two polls, and m was still not delivered. It reports
// whether m was delivered in time.
func (o *oracle) checkCovered(m *mention) bool {
	first := slices.IndexFunc(o.requests, func(r request) bool { return r.isDelivered() && o.covers(r, m) })
	free := 0
	for t := m.posted.Add(m.delay()); t.Sub(m.posted) < giveUp && t.Before(time.Now()) && m.isOwedUntil(t); t = t.Add(poll) {
		switch {
		case first >= 0 && !o.requests[first].at.After(t):
			return true
		case o.mayWait(m, t):
			free = 0
		case free == 2:
			o.Errorf("not pushed: by %s, %v", stamp(t), m)
			return false
		default:
			free++
		}
	}
	return false
}

// mayWait reports whether the design lets the sender hold m back at time t.
func (o *oracle) mayWait(m *mention, t time.Time) bool {
	elected := o.leaders.at(t)
	if !o.isSettled(t) || m.evicted.at(elected.at.Add(poll)).value {
		return true
	}
	var last, lastOwn, lastLimited request
	pushes := 0
	for _, r := range o.requests {
		if r.from.node != elected.value.node || r.at.After(t) {
			continue
		}
		last = r
		if r.outcome == limits {
			lastLimited = r
		}
		if o.owners[r.topic] != m.to || r.isCall != m.isCall || !r.counts() || r.outcome == accepts && o.isDue(m, r.at) && !o.covers(r, m) {
			continue // a push that leaves out a due message is no excuse for it
		}
		lastOwn = r
		if r.outcome == accepts && !r.isCall {
			pushes++
			if m.to.hasRead(r.at, t) {
				pushes = 0
			}
		}
	}
	return t.Sub(lastOwn.at) < intervalAfter(pushes) ||
		last.outcome != accepts && t.Sub(last.at) < timeout+maxPause ||
		last.at.Sub(lastLimited.at) <= slowPeriod && t.Sub(last.at) < slowGap
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}
