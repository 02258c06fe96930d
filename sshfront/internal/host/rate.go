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
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/keycode"
)

// Cost is what a request counts as for the rate limit.
type Cost byte

// Costs. Each has a budget of its own.
const (
	Line  Cost = iota // a message, or a command that changes something
	Read              // a command that only shows something
	guess             // a code for another key
)

// readsPerLine is how many commands that only show something a user may give for each line.
const readsPerLine = 5

// How often codes may be guessed. A code has 60 bits, so guessing is hopeless anyway. These
// limits keep guesses out of the log, and let operators see them.
const (
	guessPause = time.Minute // after which a key may try one code more
	guessBurst = 3

	wrongPause = time.Second // for all keys together, of codes that this node does not know
	wrongBurst = 20
)

// Rate returns how many requests of a cost a user may make in a second, and how many at once.
func (h *Host) Rate(cost Cost) (limit rate.Limit, burst int) {
	if cost == guess {
		return rate.Every(guessPause), guessBurst
	}
	h.View(func(st *fsm.State) {
		limit = rate.Limit(float64(st.Settings().Get(setting.RateLines)) / 60)
		burst = int(st.Settings().Get(setting.RateBurst))
	})
	if cost == Read {
		return readsPerLine * limit, readsPerLine * burst
	}
	return limit, burst
}

// budget names a rate limiter. A user's terminals on a node share one, and their programs share
// another, so that a script does not slow its user down. A new session does not reset it.
type budget struct {
	who     id.Identity
	cost    Cost
	program bool
}

// spend returns when a budget allows one more request. If that is now, it returns zero and counts
// the request. A fast user is slowed down and never refused.
func (h *Host) spend(b budget, now time.Time) time.Time {
	limit, burst := h.Rate(b.cost)
	return h.limiters.spend(b, limit, burst, now)
}

// limiters are the budgets that are in use.
type limiters struct {
	mu   sync.Mutex
	all  map[budget]*rate.Limiter
	kept int // how many the last sweep has left
}

// minSweep is from how many limiters on those are forgotten that are as good as new.
const minSweep = 1024

func (s *limiters) spend(b budget, limit rate.Limit, burst int, now time.Time) time.Time {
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

// overdraw counts a request that does not wait, so that the next ones wait longer. The budget has just been used.
func (s *limiters) overdraw(b budget, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.all[b]; l != nil {
		l.ReserveN(now, 1)
	}
}

// NextStep returns the step that follows an accepted change, and counts its command as a line for the rate limit.
func (a *Attachment) NextStep(accepted ops.Change) (ops.Change, error) {
	next, err := accepted.Then()
	if next.Command != nil {
		a.client.host.limiters.overdraw(budget{a.client.who, Line, a.way != Terminal}, time.Now())
	}
	return next, err
}

func (s *limiters) sweepLocked(now time.Time) {
	if s.all == nil {
		s.all = map[budget]*rate.Limiter{}
	}
	if len(s.all) < max(minSweep, 2*s.kept) {
		return
	}
	for b, l := range s.all {
		if l.TokensAt(now) >= float64(l.Burst()) {
			delete(s.all, b)
		}
	}
	s.kept = len(s.all)
}

// Throttle waits until a command of the client may make a request, and counts it. It returns
// ErrUnsent if ctx ends before.
func (c *Client) Throttle(ctx context.Context, cost Cost) error {
	for waited := false; ; waited = true {
		at := c.host.spend(budget{c.who, cost, true}, time.Now())
		if at.IsZero() {
			return nil
		}
		if !waited {
			c.host.counts.heldBack.Add(1)
		}
		if !pause(ctx, time.Until(at), nil) {
			return ErrUnsent
		}
	}
}

// pause waits for d, or until wake is raised. It reports false if ctx ends before.
func pause(ctx context.Context, d time.Duration, wake Signal) bool {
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

// TryCode returns the proof of a code that the client may try now. Otherwise it returns how long
// the client has to wait.
func (c *Client) TryCode(code keycode.Code, now time.Time) (keyring.Proof, time.Duration) {
	if at := c.host.spend(budget{who: c.key.Own(), cost: guess}, now); !at.IsZero() {
		return keyring.Proof{}, at.Sub(now)
	}
	var proof keyring.Proof
	open := false
	c.host.View(func(st *fsm.State) {
		proof = code.Proof(st.Cluster())
		_, open = st.Keys().Code(proof, st.Time())
	})
	if !open && !c.host.wrong.Allow() {
		return keyring.Proof{}, guessPause
	}
	return proof, 0
}

// WrongCode counts and logs a wrong code, so that operators see that a client guesses.
func (c *Client) WrongCode() {
	c.host.counts.codesWrong.Add(1)
	c.host.LogSeldom(hclog.Warn, "a code for another key is wrong", nil, "key", c.key, "from", c.addr)
}
