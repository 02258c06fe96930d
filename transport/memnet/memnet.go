// Package memnet is an in-memory network for tests with virtual time. It has named hosts,
// listeners and connections, and links that can be cut, delayed and healed. A single connection
// can be stalled, and a host can have a firewall.
//
// The network behaves like TCP where that matters to its users. A cut link holds back data, EOFs and new connections,
// and delivers them in order once it is healed. A crash resets connections. Unlike with TCP, a write never blocks,
// because a writer that blocks while holding a mutex would stop the clock of a testing/synctest bubble.
//
// The package uses no sockets and starts no goroutines.
package memnet

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// Net is a network. All its methods are safe for concurrent use.
type Net struct {
	mu        sync.Mutex
	changed   chan struct{} // closed and replaced when waiting dials should check again
	links     map[direction]link
	listeners map[string]*listener // by address
	conns     map[*conn]struct{}
	crashes   map[string]int // the number of crashes of each host; a pending dial fails if its host's count changes
	stalls    []*Stall
	firewalls map[string]Firewall // by host
	nextPort  int
}

type direction struct{ from, to string }

type link struct {
	cut     bool
	latency time.Duration
}

// New returns a network without hosts and with all links open.
func New() *Net {
	return &Net{
		changed:   make(chan struct{}),
		links:     make(map[direction]link),
		listeners: make(map[string]*listener),
		conns:     make(map[*conn]struct{}),
		crashes:   make(map[string]int),
		firewalls: make(map[string]Firewall),
		nextPort:  49152,
	}
}

// Host returns the host with the given name. Hosts exist implicitly and have addresses of the form "name:port".
func (n *Net) Host(name string) *Host { return &Host{net: n, name: name} }

// Cut holds back all traffic from one host to another until Heal or HealAll is called. The opposite direction is not
// affected.
func (n *Net) Cut(from, to string) { n.setCut(from, to, true) }

// Heal ends a Cut and delivers the data that was held back.
func (n *Net) Heal(from, to string) { n.setCut(from, to, false) }

// HealAll ends all cuts and stalls, and opens all firewalls.
func (n *Net) HealAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for d, l := range n.links {
		l.cut = false
		n.links[d] = l
	}
	clear(n.firewalls)
	stalls := n.stalls
	n.stalls = nil
	for _, s := range stalls {
		s.releaseLocked()
	}
	n.deliverAllLocked()
}

// SetLatency sets the one-way delay for data subsequently sent from one host to another. Data is never reordered.
func (n *Net) SetLatency(from, to string, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[direction{from, to}]
	l.latency = d
	n.links[direction{from, to}] = l
}

// CrashHost simulates a crash of the host's process. Its listeners are closed, and its connections and pending dials
// fail immediately with ECONNRESET. Peers see the reset as soon as the link delivers it. The host can be reused right
// away, as if the process had restarted.
func (n *Net) CrashHost(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.crashes[name]++
	for _, l := range n.listeners {
		if l.host == name {
			l.closeLocked()
		}
	}
	for c := range n.conns {
		if c.in.to != name {
			continue
		}
		c.failLocked(syscall.ECONNRESET)
		c.out.sendLocked(packet{reset: true})
	}
	n.wakeDialsLocked()
}

func (n *Net) setCut(from, to string, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[direction{from, to}]
	l.cut = cut
	n.links[direction{from, to}] = l
	n.deliverAllLocked()
}

func (n *Net) deliverAllLocked() {
	for c := range n.conns {
		c.out.deliverLocked()
	}
	n.wakeDialsLocked()
}

func (n *Net) wakeDialsLocked() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// Host is a machine in the network.
type Host struct {
	net  *Net
	name string
}

// Listen opens addr, which is "name:port" or ":port". Port 0 selects a free port. If the
// address is already open, the error is EADDRINUSE.
func (h *Host) Listen(addr string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("memnet: listen on %q: %w", addr, err)
	}
	if host != "" && host != h.name {
		return nil, fmt.Errorf("memnet: %q is not an address of host %q: %w", addr, h.name, syscall.EADDRNOTAVAIL)
	}
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if port == "0" {
		port = n.freePortLocked()
	}
	full := net.JoinHostPort(h.name, port)
	if n.listeners[full] != nil {
		return nil, &net.OpError{Op: "listen", Net: "memnet", Addr: Addr(full), Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	l := &listener{net: n, host: h.name, addr: Addr(full)}
	l.ready.L = &n.mu
	n.listeners[full] = l
	return l, nil
}

// Dial connects to addr. If either direction is cut, Dial blocks until the link is healed or ctx ends. If there is no
// listener, the error is ECONNREFUSED.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("memnet: dial %q: %w", addr, err)
	}
	if err := h.waitReachable(ctx, host); err != nil {
		return nil, &net.OpError{Op: "dial", Net: "memnet", Addr: Addr(addr), Err: err}
	}
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[addr]
	if l == nil || n.firewalls[host] != Accept {
		return nil, &net.OpError{Op: "dial", Net: "memnet", Addr: Addr(addr), Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	local := Addr(net.JoinHostPort(h.name, n.freePortLocked()))
	near, far := n.newConnPairLocked(direction{h.name, host}, local, Addr(addr))
	l.queue = append(l.queue, far)
	l.ready.Signal()
	return near, nil
}

// waitReachable waits until a packet could reach the host and its answer could return.
func (h *Host) waitReachable(ctx context.Context, host string) error {
	n := h.net
	n.mu.Lock()
	crashes := n.crashes[h.name]
	there, back := direction{h.name, host}, direction{host, h.name}
	roundTrip := n.links[there].latency + n.links[back].latency
	n.mu.Unlock()
	if roundTrip > 0 {
		timer := time.NewTimer(roundTrip)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for {
		n.mu.Lock()
		open := !n.links[there].cut && !n.links[back].cut && n.firewalls[host] != Drop
		crashed := n.crashes[h.name] != crashes
		changed := n.changed
		n.mu.Unlock()
		switch {
		case crashed:
			return syscall.ECONNRESET
		case ctx.Err() != nil:
			return ctx.Err()
		case open:
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (n *Net) freePortLocked() string {
	n.nextPort++
	return strconv.Itoa(n.nextPort)
}

// Addr is "host:port".
type Addr string

// Network implements net.Addr.
func (Addr) Network() string  { return "memnet" }
func (a Addr) String() string { return string(a) }

type listener struct {
	net    *Net
	host   string
	addr   Addr
	ready  sync.Cond // uses the network's mutex as its lock
	queue  []*conn
	closed bool
}

func (l *listener) Accept() (net.Conn, error) {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	for len(l.queue) == 0 && !l.closed {
		l.ready.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: "memnet", Addr: l.addr, Err: net.ErrClosed}
	}
	c := l.queue[0]
	l.queue = l.queue[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if l.closed {
		return &net.OpError{Op: "close", Net: "memnet", Addr: l.addr, Err: net.ErrClosed}
	}
	l.closeLocked()
	return nil
}

func (l *listener) closeLocked() {
	l.closed = true
	if l.net.listeners[string(l.addr)] == l {
		delete(l.net.listeners, string(l.addr))
	}
	for _, c := range l.queue { // queued connections can no longer be accepted
		c.failLocked(net.ErrClosed)
		c.out.sendLocked(packet{reset: true})
	}
	l.queue = nil
	l.ready.Broadcast()
}

func (l *listener) Addr() net.Addr { return l.addr }
