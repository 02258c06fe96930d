// Package dnscache lets a running program reach its servers while DNS is down. Each dial asks the resolver, and uses
// the name's last addresses if the lookup fails or takes more than a second.
//
// The addresses are only in memory, and never expire. An address may therefore have passed to another machine, so the
// caller must verify the server by its name, with a host key or TLS.
package dnscache

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	patience      = time.Second // how long a dial waits for a lookup if it has earlier addresses
	lookupTimeout = 30 * time.Second
)

// Resolver resolves host names. It is implemented by *net.Resolver.
type Resolver interface {
	LookupIPAddr(ctx context.Context, host string) ([]net.IPAddr, error)
}

// Cache holds the last addresses of host names. Its methods are safe for concurrent use.
type Cache struct {
	resolver Resolver

	mu       sync.Mutex
	known    map[string][]net.IPAddr
	inFlight map[string]*lookup
}

// lookup is a query of the resolver. It outlives the dials that wait for it, so that a slow resolver can still report a
// new address.
type lookup struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// New returns an empty cache.
func New(r Resolver) *Cache {
	return &Cache{resolver: r, known: map[string][]net.IPAddr{}, inFlight: map[string]*lookup{}}
}

// Refresh resolves a name in the background, so that its addresses are known before a dial needs them.
func (c *Cache) Refresh(host string) { c.startLookup(host) }

// Stop aborts the lookups in flight and waits for them.
func (c *Cache) Stop() {
	c.mu.Lock()
	all := slices.Collect(maps.Values(c.inFlight))
	c.mu.Unlock()
	for _, l := range all {
		l.cancel()
		<-l.done
	}
}

// startLookup returns the name's lookup in flight, or starts one.
func (c *Cache) startLookup(host string) *lookup {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.inFlight[host]; l != nil {
		return l
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	l := &lookup{cancel: cancel, done: make(chan struct{})}
	c.inFlight[host] = l
	go func() {
		defer close(l.done)
		defer cancel()
		l.err = c.runLookup(ctx, host)
	}()
	return l
}

func (c *Cache) runLookup(ctx context.Context, host string) error {
	ips, err := c.resolver.LookupIPAddr(ctx, host)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.inFlight, host)
	if len(ips) > 0 {
		c.known[host] = ips
	}
	return err
}

func (c *Cache) lastAddresses(host string) []net.IPAddr {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known[host]
}

// resolve returns the current or else the last addresses of a name. The caller must not modify them.
func (c *Cache) resolve(ctx context.Context, host string) ([]net.IPAddr, error) {
	if c.lastAddresses(host) != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	l := c.startLookup(host)
	var err error
	select {
	case <-l.done:
		err = l.err
	case <-ctx.Done():
		err = &net.DNSError{Name: host, Err: "no answer", IsTimeout: true, UnwrapErr: ctx.Err()}
	}
	if ips := c.lastAddresses(host); ips != nil {
		return ips, nil
	}
	return nil, err
}
