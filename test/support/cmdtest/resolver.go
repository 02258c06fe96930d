package cmdtest

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
)

// Resolver stands in for DNS. It resolves every name to 127.0.0.1 until Down is set.
type Resolver struct {
	Down     atomic.Bool
	resolved sync.Map
}

// LookupIPAddr implements dnscache.Resolver.
func (r *Resolver) LookupIPAddr(_ context.Context, host string) ([]net.IPAddr, error) {
	if ip := net.ParseIP(host); ip != nil {
		return []net.IPAddr{{IP: ip}}, nil
	}
	if r.Down.Load() {
		return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	}
	r.resolved.Store(host, true)
	return []net.IPAddr{{IP: net.IPv4(127, 0, 0, 1)}}, nil
}

// HasResolved reports whether a lookup of the name has succeeded.
func (r *Resolver) HasResolved(host string) bool {
	_, ok := r.resolved.Load(host)
	return ok
}
