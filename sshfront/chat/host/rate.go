package host

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/keycode"
)

// Cost is the rate limit category of a request.
type Cost byte

// Each of these categories has its own rate limit.
const (
	CostWrite       Cost = iota // a message, or a command that changes something
	CostRead                    // a read-only command
	costCodeAttempt             // an attempt to use a /key add code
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

// Rate returns the per-user rate limit and burst size for a category of requests.
func (h *Host) Rate(cost Cost) (limit rate.Limit, burst int) {
	if cost == costCodeAttempt {
		return rate.Every(guessInterval), guessBurst
	}
	h.View(func(st *fsm.State) {
		limit = rate.Limit(float64(st.Settings().Get(setting.RateLines)) / 60)
		burst = int(st.Settings().Get(setting.RateBurst))
	})
	if cost == CostRead {
		return readsPerWrite * limit, readsPerWrite * burst
	}
	return limit, burst
}

// limiterKey identifies a rate limiter. A user's terminals on a node share one limiter, and their other sessions
// share another, so that a script does not slow its user down. A new session does not reset the limiter.
type limiterKey struct {
	who     id.Identity
	cost    Cost
	program bool
}

// tryAcquireToken counts a request and returns the zero time if the rate limit allows the request now. Otherwise it
// returns the time at which to try again. Fast users are delayed but never refused.
func (h *Host) tryAcquireToken(b limiterKey, now time.Time) time.Time {
	limit, burst := h.Rate(b.cost)
	return h.limiters.tryAcquireToken(b, limit, burst, now)
}

// rateLimiters holds the rate limiters that are in use.
type rateLimiters struct {
	mu             sync.Mutex
	all            map[limiterKey]*rate.Limiter
	sizeAfterSweep int
}

// minSweepSize is the number of limiters at which sweeping starts. A sweep deletes the limiters whose token bucket is
// full.
const minSweepSize = 1024

func (s *rateLimiters) tryAcquireToken(b limiterKey, limit rate.Limit, burst int, now time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.all[b]
	if l == nil {
		s.sweepLocked(now)
		l = rate.NewLimiter(limit, burst)
		s.all[b] = l
	}
	if limit != l.Limit() {
		l.SetLimitAt(now, limit)
	}
	if burst != l.Burst() {
		l.SetBurstAt(now, burst)
	}
	r := l.ReserveN(now, 1)
	wait := r.DelayFrom(now)
	if wait <= 0 {
		return time.Time{}
	}
	r.CancelAt(now)
	return now.Add(wait)
}

// forceAcquireToken counts a request without waiting, so that later requests wait longer. It assumes that the limiter
// was just used and therefore exists.
func (s *rateLimiters) forceAcquireToken(b limiterKey, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.all[b]; l != nil {
		l.ReserveN(now, 1)
	}
}

// NextStep returns the next change of a multi-step operation, after the previous change was accepted. The command of
// the next change counts against the write rate limit.
func (a *Attachment) NextStep(accepted chat.Change) (chat.Change, error) {
	next, err := accepted.NextStep()
	if next.Command != nil {
		a.client.host.limiters.forceAcquireToken(limiterKey{a.client.who, CostWrite, !a.client.kind.HasPrompt()}, time.Now())
	}
	return next, err
}

func (s *rateLimiters) sweepLocked(now time.Time) {
	if s.all == nil {
		s.all = map[limiterKey]*rate.Limiter{}
	}
	if len(s.all) < max(minSweepSize, 2*s.sizeAfterSweep) {
		return
	}
	for b, l := range s.all {
		if l.TokensAt(now) >= float64(l.Burst()) {
			delete(s.all, b)
		}
	}
	s.sizeAfterSweep = len(s.all)
}

// Throttle waits until the rate limit allows a request from one of the client's exec commands, and counts the
// request. It returns ErrUnsent if ctx ends first.
func (c *Client) Throttle(ctx context.Context, cost Cost) error {
	for waited := false; ; waited = true {
		at := c.host.tryAcquireToken(limiterKey{c.who, cost, true}, time.Now())
		if at.IsZero() {
			return nil
		}
		if !waited {
			c.host.counts.throttled.Add(1)
		}
		if !sleepOrWake(ctx, time.Until(at), nil) {
			return ErrUnsent
		}
	}
}

// sleepOrWake waits for d or until wake is raised. It returns false if ctx ends first.
func sleepOrWake(ctx context.Context, d time.Duration, wake Signal) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
		return false
	}
	return true
}

// TryCode rate-limits attempts to use a /key add code. If the attempt is allowed, it returns the proof derived from
// the code. Otherwise it returns how long the client must wait.
func (c *Client) TryCode(code keycode.Code, now time.Time) (keyring.Proof, time.Duration) {
	if at := c.host.tryAcquireToken(limiterKey{who: c.key.Own(), cost: costCodeAttempt}, now); !at.IsZero() {
		return keyring.Proof{}, at.Sub(now)
	}
	var proof keyring.Proof
	open := false
	c.host.View(func(st *fsm.State) {
		proof = code.Proof(st.Cluster())
		_, open = st.Keys().Code(proof, st.Time())
	})
	if !open && !c.host.wrongCodes.Allow() {
		return keyring.Proof{}, guessInterval
	}
	return proof, 0
}

// WrongCode counts and logs an invalid /key add code, so that operators can see when a client is guessing.
func (c *Client) WrongCode() {
	c.host.counts.codesWrong.Add(1)
	c.host.LogSeldom(hclog.Warn, "a code for another key is wrong", nil, "key", c.key, "from", c.addr)
}
