// Package gate admits connections. It bounds how many there are, in all and from one
// address, and how many handshakes the server works on at a time, so that a flood of
// connections delays a user who logs in from elsewhere only by handshakes that have begun.
//
// A server calls Admit for each connection and hands it to the SSH library through Conn,
// which lets the library work only while the connection has a slot. It calls Authenticated
// when the handshake has completed, and Leave when the connection is over. admission.go has
// the rules.
package gate

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"moniker/sshfront/internal/scheduler"
)

// Gate admits connections. Its methods are safe for concurrent use.
type Gate struct {
	// Scheduler paces the steps of handshakes and the ends of connections. It may be replaced before the first connection.
	Scheduler *scheduler.Scheduler

	limits func() Limits

	mu        sync.Mutex
	admission *admission
	current   Limits // of slots, as they were when the last connection came
}

// New returns a gate. It asks for the limits, which operators may change, at each connection.
func New(limits func() Limits) *Gate {
	return &Gate{Scheduler: scheduler.New(), limits: limits, admission: newAdmission()}
}

// Admit admits a connection, or returns why not and the limits in force. It calls closeIt,
// which must not block, if the connection has to be closed for another.
func (g *Gate) Admit(from Source, closeIt func()) (*Connection, Refusal, Limits) {
	l := g.limits()
	l.Connections = min(l.Connections, cmp.Or(l.Sockets, math.MaxInt))
	return g.admit(l, l, from, &Connection{closeIt: closeIt})
}

// AdmitBalancer is Admit for a connection of a load balancer that has not named its client yet. Only
// the limits on sockets and on all unauthenticated connections apply, because a balancer stands for many addresses.
// When the client is known, the server calls Leave and then Admit.
func (g *Gate) AdmitBalancer(from Source, closeIt func()) (*Connection, Refusal, Limits) {
	l := g.limits()
	l.Connections = cmp.Or(l.Sockets, math.MaxInt)
	wide := Limits{Connections: math.MaxInt, Sockets: l.Sockets, Address: math.MaxInt, Handshakes: l.Handshakes, PerAddress: l.Handshakes + 1}
	return g.admit(l, wide, from, &Connection{closeIt: closeIt, nameless: true})
}

// admit judges a connection by applied. l are the limits in force.
func (g *Gate) admit(l, applied Limits, from Source, c *Connection) (*Connection, Refusal, Limits) {
	c.granted = make(chan struct{}, 1)
	g.mu.Lock()
	g.current = l
	why, closed := g.admission.admit(applied, from, c, time.Now())
	g.grantLocked()
	g.mu.Unlock()
	if closed != nil {
		closed.closeIt()
	}
	return c, why, l
}

// slot waits for c's slot. It reports false if ctx ends first.
func (g *Gate) slot(ctx context.Context, c *Connection) bool {
	if ctx.Err() != nil { // c may still be in the queue, and a second grant would block under the lock
		return false
	}
	g.change(func(a *admission) { a.enqueue(c, time.Now()) })
	select {
	case <-c.granted:
		return true
	case <-ctx.Done():
		return false
	}
}

func (g *Gate) release(c *Connection) { g.change(func(a *admission) { a.release(c) }) }

// progress records that c's handshake has advanced.
func (g *Gate) progress(c *Connection) { g.change(func(*admission) { c.progress = time.Now() }) }

// gaveWayEarly reports whether c was closed for another before its key exchange.
func (g *Gate) gaveWayEarly(c *Connection) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return c.gone && c.turns < exchangeTurn
}

// Authenticated records that c's handshake has completed. It reports false if c had to be
// closed for another just before, and does not count any more.
func (g *Gate) Authenticated(c *Connection) (admitted bool) {
	g.change(func(a *admission) {
		a.authenticated(c)
		admitted = !c.gone
	})
	return admitted
}

// Leave records that c is over. It may be called more than once.
func (g *Gate) Leave(c *Connection) { g.change(func(a *admission) { a.leave(c) }) }

func (g *Gate) change(f func(*admission)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f(g.admission)
	g.grantLocked()
}

// grantLocked gives away all slots that are free. It does not block, because a connection
// that has a slot does not wait for another.
func (g *Gate) grantLocked() {
	now := time.Now()
	for c := g.admission.next(g.current, now); c != nil; c = g.admission.next(g.current, now) {
		c.granted <- struct{}{}
	}
}

// Count returns how many connections there are, and how many of them are unauthenticated.
func (g *Gate) Count() (open, unauthenticated int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.admission.open, g.admission.unauthenticated
}
