package push

import (
	"net/http"
	"sync"
	"time"

	"moniker/sshfront/text/lang"
)

// By default, ntfy admits 60 requests at once and then one in 5 s, and one failed login a minute. See
// https://docs.ntfy.sh/config/#rate-limiting.
const (
	minPause   = 5 * time.Second
	maxPause   = time.Minute
	refillTime = 60 * minPause
)

// maxInFlight is the number of requests that a call can have in flight.
const maxInFlight = 16

// limiter decides when a node may make its next request. Requests are not delayed until one fails, because an operator
// can lift the limits of their own server. After a 429, they keep to ntfy's default rate for a while.
type limiter struct {
	mu         sync.Mutex
	next       time.Time
	pause      time.Duration // doubles with each consecutive failure
	doubled    time.Time     // when pause last grew
	pacedUntil time.Time
	cause      *lang.Phrase // the last failure that caused a pause
}

// wait returns how long the next request must wait, and why.
func (l *limiter) wait(now time.Time) (time.Duration, *lang.Phrase) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(0, l.next.Sub(now)), l.cause
}

// capacity returns how many requests may be in flight. After a failure, one request at a time tries the server.
func (l *limiter) capacity(now time.Time) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case now.Before(l.next):
		return 0
	case l.pause > 0, now.Before(l.pacedUntil):
		return 1
	}
	return maxInFlight
}

// record takes the answer to a request that began at the given time. Requests that fail together count as one failure.
func (l *limiter) record(a answer, began, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a.status == http.StatusTooManyRequests {
		l.pacedUntil = now.Add(refillTime)
	}
	// A 403 can concern one topic, which its user has reserved at ntfy. That must not delay other users.
	if a.accepted || a.status == http.StatusForbidden {
		l.pause = 0
		if now.Before(l.pacedUntil) {
			l.postponeLocked(now.Add(minPause))
		}
		return
	}
	if l.pause == 0 || began.After(l.doubled) {
		l.pause = min(max(2*l.pause, minPause), maxPause)
		l.doubled = now
	}
	l.postponeLocked(now.Add(max(l.pause, min(a.retryAfter, refillTime))))
	l.cause = a.explain()
}

// resume ends the pause after failures, unless the server limits the rate.
func (l *limiter) resume(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.pacedUntil) {
		l.next = now
		l.pause = 0
	}
}

func (l *limiter) postponeLocked(until time.Time) {
	if until.After(l.next) {
		l.next = until
	}
}
