package sshclient

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	startBurst    = 6 // below the default MaxStartups of sshd
	startInterval = 2 * time.Second
	minBackoff    = 15 * time.Second // after a failed login at a bastion; it doubles
	maxBackoff    = 10 * time.Minute
)

// pacer limits how often a proxy is started, because bastions ban clients that connect or fail too often. Its methods
// are safe for concurrent use.
type pacer struct {
	starts *rate.Limiter

	mu       sync.Mutex
	denial   error
	deniedAt time.Time
	backoff  time.Duration
}

// newPacers returns a pacer for each proxy of the hosts.
func newPacers(hosts []*host) map[proxyOption]*pacer {
	pacers := map[proxyOption]*pacer{}
	for _, h := range hosts {
		if o, ok := h.proxy(); ok {
			pacers[o] = newPacer()
		}
	}
	return pacers
}

func newPacer() *pacer { return &pacer{starts: rate.NewLimiter(rate.Every(startInterval), startBurst)} }

// wait returns nil when the proxy may start. During a backoff it returns the error of the failed login.
func (p *pacer) wait(ctx context.Context) error {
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

// denied begins a backoff. Logins that were in flight together count once.
func (p *pacer) denied(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.deniedAt) >= p.backoff {
		p.denial = err
		p.deniedAt = time.Now()
		p.backoff = min(max(2*p.backoff, minBackoff), maxBackoff)
	}
}

// admitted ends the backoff.
func (p *pacer) admitted() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.backoff = 0
}
