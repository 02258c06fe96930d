// Package ratelimit limits how fast each user of a node can write, read and try the codes of /key add.
//
// A user who writes or reads too fast is delayed, and never refused. A user's terminals share one token bucket, and their
// other sessions share another, so that a script does not slow its user down. A new session does not refill a bucket.
package ratelimit

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// Cost is the rate limit category of a request.
type Cost byte

// Each of these categories has its own rate limit.
const (
	Write       Cost = iota // a message, or a command that changes something
	Read                    // a read-only command
	codeAttempt             // an attempt to use a /key add code
)

// readsPerWrite is the ratio of the rate limit for read-only commands to the rate limit for messages.
const readsPerWrite = 5

// These constants limit attempts to use a /key add code. A code has 59 bits, so guessing is hopeless anyway. The
// limits keep guesses out of the Raft log and let operators notice them.
const (
	guessInterval = time.Minute // sustained interval between attempts with one SSH key
	guessBurst    = 3

	wrongCodeInterval = time.Second // sustained interval between attempts with codes unknown to this node, across all keys
	wrongCodeBurst    = 20
)

// Key identifies a token bucket.
type Key struct {
	Who       id.Identity
	Cost      Cost
	IsProgram bool
}

// Limiter holds the token buckets of a node. Its methods are safe for concurrent use.
type Limiter struct {
	view       func(func(*fsm.State))
	wrongCodes *rate.Limiter

	mu             sync.Mutex
	buckets        map[Key]*rate.Limiter
	sizeAfterSweep int
}

// New returns a Limiter that reads the rates from the settings in the state.
func New(view func(func(*fsm.State))) *Limiter {
	return &Limiter{view: view, wrongCodes: rate.NewLimiter(rate.Every(wrongCodeInterval), wrongCodeBurst), buckets: map[Key]*rate.Limiter{}}
}

// Rate returns the per-user rate limit and burst size for a category of requests.
func (l *Limiter) Rate(cost Cost) (limit rate.Limit, burst int) {
	if cost == codeAttempt {
		return rate.Every(guessInterval), guessBurst
	}
	l.view(func(st *fsm.State) {
		limit = rate.Limit(float64(st.Settings().Get(setting.RateLines)) / 60)
		burst = int(st.Settings().Get(setting.RateBurst))
	})
	if cost == Read {
		return readsPerWrite * limit, readsPerWrite * burst
	}
	return limit, burst
}

// Take counts a request and returns the zero time if the rate limit allows the request now. Otherwise it returns the
// time at which to try again.
func (l *Limiter) Take(k Key, now time.Time) time.Time {
	limit, burst := l.Rate(k.Cost)
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.buckets[k]
	if b == nil {
		l.sweepLocked(now)
		b = rate.NewLimiter(limit, burst)
		l.buckets[k] = b
	}
	if limit != b.Limit() {
		b.SetLimitAt(now, limit)
	}
	if burst != b.Burst() {
		b.SetBurstAt(now, burst)
	}
	r := b.ReserveN(now, 1)
	wait := r.DelayFrom(now)
	if wait <= 0 {
		return time.Time{}
	}
	r.CancelAt(now)
	return now.Add(wait)
}

// Charge counts a request without waiting, so that later requests wait longer. It assumes that the bucket was just used
// and therefore exists.
func (l *Limiter) Charge(k Key, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b := l.buckets[k]; b != nil {
		b.ReserveN(now, 1)
	}
}

// TakeCodeAttempt counts an attempt to use a /key add code with an SSH key, and returns zero if it is allowed.
// Otherwise it returns how long the client must wait.
func (l *Limiter) TakeCodeAttempt(key id.Fingerprint, now time.Time) time.Duration {
	if at := l.Take(Key{Who: key.Own(), Cost: codeAttempt}, now); !at.IsZero() {
		return at.Sub(now)
	}
	return 0
}

// TakeWrongCode counts an attempt with a code that the state does not have, and returns zero if it is allowed. Otherwise
// it returns how long the client must wait.
func (l *Limiter) TakeWrongCode() time.Duration {
	if !l.wrongCodes.Allow() {
		return guessInterval
	}
	return 0
}

// minSweepSize is the number of buckets at which sweeping starts. A sweep deletes the buckets that are full.
const minSweepSize = 1024

func (l *Limiter) sweepLocked(now time.Time) {
	if len(l.buckets) < max(minSweepSize, 2*l.sizeAfterSweep) {
		return
	}
	maps.DeleteFunc(l.buckets, func(_ Key, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(b.Burst()) })
	l.sizeAfterSweep = len(l.buckets)
}
