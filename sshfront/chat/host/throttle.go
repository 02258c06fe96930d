package host

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/keyring"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/limit/ratelimit"
	"moniker/sshfront/wakeup"
)

// TakeRateToken checks the rate limit without blocking. If a request is allowed now, it counts the request and returns
// the zero time. Otherwise it returns the time at which the request will be allowed.
func (a *Attachment) TakeRateToken(cost ratelimit.Cost, now time.Time) time.Time {
	h := a.client.host
	at := h.RateLimiter.Take(a.rateKey(cost), now)
	if !at.IsZero() && !a.throttled {
		h.counts.throttled.Add(1)
	}
	a.throttled = !at.IsZero()
	return at
}

func (a *Attachment) rateKey(cost ratelimit.Cost) ratelimit.Key {
	return ratelimit.Key{Who: a.client.who, Cost: cost, IsProgram: !a.client.kind.HasPrompt()}
}

// Throttle waits until the rate limit allows a request from one of the client's exec commands, and counts the
// request. It returns propose.ErrUnsent if ctx ends first.
func (c *Client) Throttle(ctx context.Context, cost ratelimit.Cost) error {
	for waited := false; ; waited = true {
		at := c.host.RateLimiter.Take(ratelimit.Key{Who: c.who, Cost: cost, IsProgram: true}, time.Now())
		if at.IsZero() {
			return nil
		}
		if !waited {
			c.host.counts.throttled.Add(1)
		}
		if !wakeup.Sleep(ctx, time.Until(at)) {
			return propose.ErrUnsent
		}
	}
}

// TryCode rate-limits attempts to use a /key add code. If the attempt is allowed, it returns the proof derived from
// the code. Otherwise it returns how long the client must wait.
func (c *Client) TryCode(code keycode.Code, now time.Time) (keyring.Proof, time.Duration) {
	if wait := c.host.RateLimiter.TakeCodeAttempt(c.key, now); wait > 0 { // before the proof, which is slow to compute
		return keyring.Proof{}, wait
	}
	var proof keyring.Proof
	open := false
	c.host.View(func(st *fsm.State) {
		proof = code.Proof(st.Cluster())
		_, open = st.Keys().Code(proof, st.Time())
	})
	if open {
		return proof, 0
	}
	if wait := c.host.RateLimiter.TakeWrongCode(); wait > 0 {
		return keyring.Proof{}, wait
	}
	return proof, 0
}

// WrongCode counts and logs an invalid /key add code, so that operators can see when a client is guessing.
func (c *Client) WrongCode() {
	c.host.counts.codesWrong.Add(1)
	c.host.LogSeldom(hclog.Warn, "a code for another key is wrong", nil, "key", c.key, "from", c.addr)
}
