package sim

import (
	"cmp"
	"context"
	"net"
	"strings"
	"sync"
	"time"
)

// DNS is the simulated name server of a cluster. Nodes address each other by host name. A connection's remote address
// contains the host's IP address, which can be dialled without DNS. The zero value answers correctly and immediately.
// Its methods are safe for concurrent use.
type DNS struct {
	mu        sync.Mutex
	delay     time.Duration
	down      bool
	overrides map[string]string
}

// ipPrefix is prepended to a host name to form the host's simulated IP address.
const ipPrefix = "ip-of-"

// SetDelay sets the latency of every lookup, including failed lookups.
func (d *DNS) SetDelay(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = delay
}

// SetDown sets whether all lookups fail.
func (d *DNS) SetDown(down bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.down = down
}

// SetRecord makes a name resolve to a host.
func (d *DNS) SetRecord(name, host string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.overrides == nil {
		d.overrides = map[string]string{}
	}
	d.overrides[name] = host
}

// resolve returns the host that a DNS name or a simulated IP address refers to.
func (d *DNS) resolve(ctx context.Context, name string) (host string, err error) {
	if host, isIP := strings.CutPrefix(name, ipPrefix); isIP {
		return host, nil
	}
	d.mu.Lock()
	host = cmp.Or(d.overrides[name], name)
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
