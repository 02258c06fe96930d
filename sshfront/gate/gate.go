// Package gate admits connections. It bounds how many there are, in all and from one
// address, and how many handshakes the server works on at a time, so that a flood of
// connections delays no user who logs in from elsewhere.
//
// A server calls Admit for each connection and hands it to the SSH library through Conn,
// which lets the library work only while the connection has a slot. It calls Authenticated
// when the handshake has completed, and Leave when the connection is over. admission.go has
// the rules.
package gate

import (
	"context"
	"math"
	"sync"
	"time"
)

// Gate admits connections. Its methods are safe for concurrent use.
type Gate struct {
	limits func() Limits

	mu        sync.Mutex
	admission *admission
	current   Limits // as they were when the last connection came
}

// New returns a gate. It asks for the limits, which operators may change, at each connection.
func New(limits func() Limits) *Gate { return &Gate{limits: limits, admission: newAdmission()} }

// Admit admits a connection, or returns why not and the limits in force. It calls closeIt,
// which must not block, if the connection has to be closed for another.
func (g *Gate) Admit(from Source, closeIt func()) (*Connection, Refusal, Limits) {
	l := g.limits()
	return g.admit(l, l, from, closeIt)
}

// AdmitBalancer is Admit for a connection of a load balancer that has not named its client yet. Only
// the limit on all unauthenticated connections applies, because a balancer stands for many addresses.
// When the client is known, the server calls Leave and then Admit.
func (g *Gate) AdmitBalancer(from Source, closeIt func()) (*Connection, Refusal, Limits) {
	l := g.limits()
	wide := Limits{Connections: math.MaxInt, Address: math.MaxInt, Handshakes: l.Handshakes, PerAddress: l.Handshakes + 1}
	return g.admit(l, wide, from, closeIt)
}

// admit judges a connection by applied. l are the limits in force.
func (g *Gate) admit(l, applied Limits, from Source, closeIt func()) (*Connection, Refusal, Limits) {
	c := &Connection{granted: make(chan struct{}, 1), closeIt: closeIt}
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
	g.change(func(a *admission) { a.enqueue(c) })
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
	for c := g.admission.next(g.current); c != nil; c = g.admission.next(g.current) {
		c.granted <- struct{}{}
	}
}

// Count returns how many connections there are, and how many of them are unauthenticated.
func (g *Gate) Count() (open, unauthenticated int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.admission.open, g.admission.unauthenticated
}
