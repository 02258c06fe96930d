package push

import (
	"slices"
	"time"
)

// checkRate compares r with the earlier requests of the same process in the same term.
func (o *oracle) checkRate(r request, earlier []request) {
	limited := slices.ContainsFunc(earlier, func(e request) bool {
		together := r.isCall && e.isCall && r.at.Equal(e.at)
		return e.outcome == limits && r.at.Sub(e.at) < slowPeriod && !together
	})
	if limited && r.at.Sub(earlier[len(earlier)-1].at) < slowGap {
		o.violate(tooOften, "too fast after a 429: %v", r)
	}
	u := o.owners[r.topic]
	own := filter(earlier, func(e request) bool { return o.owners[e.topic] == u && e.mailbox() == r.mailbox() && e.counts() })
	if len(own) > 0 && r.at.Sub(own[len(own)-1].at) < minInterval {
		o.violate(tooOften, "twice in a minute: %v", r)
	}
	unheeded := filter(own, func(e request) bool {
		return e.outcome == accepts && r.at.Sub(e.at) < maxInterval && e.at.After(u.touches.at(r.at).at)
	})
	if n := len(unheeded); n > 0 && !r.isCall && r.at.Sub(unheeded[n-1].at) < intervalAfter(n, maxInterval) {
		o.violate(tooOften, "no backoff: %v", r)
	}
	isDue := func(room string) bool { return !r.at.Before(o.earliestRing(room, own, r.at)) }
	if r.mailbox() == botCalls && !r.more && !slices.ContainsFunc(r.botRooms, isDue) {
		o.violate(tooOften, "no room has waited: %v", r)
	}
}

// intervalAfter returns how long the next request waits after n pushes in a row.
func intervalAfter(n int, limit time.Duration) time.Duration {
	interval := minInterval
	for range n - 1 {
		interval = min(2*interval, limit)
	}
	return interval
}

// earliestRing returns when a room's backoff ends at the earliest, given the pushes from one mailbox of bots' calls up
// to now. It counts only the pushes that certainly rang for the room, and takes 15 minutes without calls or without
// pushes as quiet.
func (o *oracle) earliestRing(room string, pushes []request, now time.Time) time.Time {
	var last, next time.Time
	rings := 0
	for _, r := range pushes {
		if r.outcome != accepts || !slices.Contains(r.botRooms, room) {
			continue
		}
		if r.at.Sub(last) >= quietPeriod || o.wasQuiet(room, last.Add(-maxBotInterval-minInterval), r.at) {
			rings = 0
		}
		rings++
		last, next = r.at, r.at.Add(intervalAfter(rings, maxBotInterval))
	}
	if o.wasQuiet(room, last.Add(-maxBotInterval-minInterval), now) {
		return time.Time{}
	}
	return next
}

// wasQuiet reports whether a bot has called a room between two times, after a quiet period that began between them.
func (o *oracle) wasQuiet(room string, from, to time.Time) bool {
	for _, m := range o.mentions {
		if m.place != room || m.mailbox() != botCalls || m.posted.Before(from) || m.posted.After(to) {
			continue
		}
		if m.posted.Sub(from) >= quietPeriod {
			return true
		}
		from = m.posted
	}
	return false
}
