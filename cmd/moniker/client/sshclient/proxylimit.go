package sshclient

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	startBurst    = 6 // max number of proxy starts in a burst; below sshd's default MaxStartups
	startInterval = 2 * time.Second
	minBackoff    = 15 * time.Second // initial delay after a failed bastion login; doubles with each failure
	maxBackoff    = 10 * time.Minute
)

// proxyLimiter limits how often a proxy is started, because bastions ban clients that connect or fail too often. Its
// methods are safe for concurrent use.
type proxyLimiter struct {
	starts *rate.Limiter

	mu       sync.Mutex
	denial   error
	deniedAt time.Time
	backoff  time.Duration
}

func newProxyLimiter() *proxyLimiter {
	return &proxyLimiter{starts: rate.NewLimiter(rate.Every(startInterval), startBurst)}
}

// wait blocks until the rate limit allows the proxy to start. During a backoff it returns the error of the failed
// login.
func (p *proxyLimiter) wait(ctx context.Context) error {
	if err := p.starts.Wait(ctx); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.deniedAt) < p.backoff {
		return p.denial
	}
	return nil
}

// recordLoginFailure starts a backoff after a failed bastion login. Concurrent logins that fail together count as one
// failure.
func (p *proxyLimiter) recordLoginFailure(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.deniedAt) >= p.backoff {
		p.denial = err
		p.deniedAt = time.Now()
		p.backoff = min(max(2*p.backoff, minBackoff), maxBackoff)
	}
}

// resetBackoff clears the backoff after a successful bastion login.
func (p *proxyLimiter) resetBackoff() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.backoff = 0
}
