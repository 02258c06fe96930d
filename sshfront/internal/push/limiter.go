package push

import (
	"net/http"
	"sync"
	"time"

	"moniker/sshfront/lang"
)

// By default, ntfy admits 60 requests at once and then one in 5 s, and one failed login a minute. See
// https://docs.ntfy.sh/config/#rate-limiting.
const (
	minPause   = 5 * time.Second
	maxPause   = time.Minute
	refillTime = 60 * minPause
)

// limiter decides when a node may make its next request. Requests are not delayed until one fails, because an operator
// can lift the limits of their own server. After a 429, they keep to ntfy's default rate for a while.
type limiter struct {
	mu         sync.Mutex
	next       time.Time
	pause      time.Duration // doubles with each failure in a row
	pacedUntil time.Time
	cause      *lang.Phrase // the last failure that caused a pause
}

// wait returns how long the next request must wait, and why.
func (l *limiter) wait(now time.Time) (time.Duration, *lang.Phrase) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(0, l.next.Sub(now)), l.cause
}

func (l *limiter) record(a answer, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a.status == http.StatusTooManyRequests {
		l.pacedUntil = now.Add(refillTime)
	}
	// A 403 can concern one topic, which its user has reserved at ntfy. That must not delay other users.
	if a.accepted || a.status == http.StatusForbidden {
		l.pause = 0
		if now.Before(l.pacedUntil) {
			l.next = now.Add(minPause)
		}
		return
	}
	l.pause = min(max(2*l.pause, minPause), maxPause)
	l.next = now.Add(max(l.pause, min(a.retryAfter, refillTime)))
	l.cause = a.explain()
}
