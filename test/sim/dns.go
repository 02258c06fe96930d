package sim

import (
	"cmp"
	"context"
	"net"
	"strings"
	"sync"
	"time"
)

// DNS is the name server of a cluster. Nodes know each other by the names of their hosts, and the remote
// address of a connection has the host's IP address, which needs no name server. The zero value answers
// correctly and at once. Its methods are safe for concurrent use.
type DNS struct {
	mu    sync.Mutex
	delay time.Duration
	down  bool
	wrong map[string]string
}

// ipPrefix and the name of a host stand for its IP address.
const ipPrefix = "ip-of-"

// SetDelay makes each answer take this long, also a failure.
func (d *DNS) SetDelay(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = delay
}

// SetDown makes all look-ups fail, or succeed again.
func (d *DNS) SetDown(down bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.down = down
}

// Point makes a name resolve to a host.
func (d *DNS) Point(name, host string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.wrong == nil {
		d.wrong = map[string]string{}
	}
	d.wrong[name] = host
}

// resolve returns the host that a name or an IP address leads to.
func (d *DNS) resolve(ctx context.Context, name string) (host string, err error) {
	if host, isIP := strings.CutPrefix(name, ipPrefix); isIP {
		return host, nil
	}
	d.mu.Lock()
	host = cmp.Or(d.wrong[name], name)
	delay, down := d.delay, d.down
	d.mu.Unlock()
	if delay > 0 {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	if down {
		return "", &net.DNSError{Err: "server misbehaving", Name: name, IsTemporary: true}
	}
	return host, nil
}
