// Package gate implements admission control for connections. It limits the number of connections, in total and per
// address, and the number of handshakes that the server processes concurrently. During a connection flood, a user
// from another address waits only for the handshakes that have already begun.
//
// A server calls Admit for each connection and hands it to the SSH library through Conn, which lets the library work
// only while the connection holds a slot. The server calls Authenticated when the handshake has completed, and Leave
// when the connection has ended. The rules are described in admission.go, and fairqueue.go lets the waiting addresses
// take turns. Behind a load balancer, ReadProxyHeader gives the client's address.
package gate

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"moniker/sshfront/limit/scheduler"
)

// Gate admits connections. Its methods are safe for concurrent use.
type Gate struct {
	// Scheduler paces handshake steps and connection teardown. It may be replaced before the first connection.
	Scheduler *scheduler.Scheduler

	limits func() Limits

	mu        sync.Mutex
	admission *admission
	current   Limits // the limits used for slots, refreshed whenever a connection arrives
}

// New returns a gate. The gate calls limits for each new connection, because operators can change the limits at run
// time.
func New(limits func() Limits) *Gate {
	return &Gate{Scheduler: scheduler.New(), limits: limits, admission: newAdmission()}
}

// Admit admits a connection or returns the reason for refusing it. It also returns the limits in force. The gate
// calls onEvict, which must not block, if it later evicts the connection in favour of another.
func (g *Gate) Admit(from Source, onEvict func()) (*Connection, Refusal, Limits) {
	l := g.limits()
	l.Connections = min(l.Connections, cmp.Or(l.Sockets, math.MaxInt))
	return g.admit(l, l, from, &Connection{onEvict: onEvict})
}

// AdmitBalancer admits or refuses a load balancer's connection whose PROXY header has not been read yet. Only the
// socket limit and the total limit on unauthenticated connections apply, because a balancer carries many addresses.
// Once the client's address is known, the server calls Leave and then Admit.
func (g *Gate) AdmitBalancer(from Source, onEvict func()) (*Connection, Refusal, Limits) {
	l := g.limits()
	l.Connections = cmp.Or(l.Sockets, math.MaxInt)
	wide := Limits{Connections: math.MaxInt, Sockets: l.Sockets, Address: math.MaxInt, Handshakes: l.Handshakes, PerAddress: l.Handshakes + 1}
	return g.admit(l, wide, from, &Connection{onEvict: onEvict, awaitingHeader: true})
}

// admit admits or refuses the connection c. It checks c against the second set of limits (applied). It stores the
// first set (l) as the gate's current limits and returns that set.
func (g *Gate) admit(l, applied Limits, from Source, c *Connection) (*Connection, Refusal, Limits) {
	c.granted = make(chan struct{}, 1)
	g.mu.Lock()
	g.current = l
	refusal, evicted := g.admission.admit(applied, from, c, time.Now())
	g.grantLocked()
	g.mu.Unlock()
	if evicted != nil {
		evicted.onEvict()
	}
	return c, refusal, l
}

// acquireSlot waits until c is granted a slot. It returns false if ctx ends first.
func (g *Gate) acquireSlot(ctx context.Context, c *Connection) bool {
	if ctx.Err() != nil { // do not queue c again, because it may still be queued, and granting it two slots would block while the lock is held
		return false
	}
	g.update(func(a *admission) { a.enqueue(c, time.Now()) })
	select {
	case <-c.granted:
		return true
	case <-ctx.Done():
		return false
	}
}

func (g *Gate) release(c *Connection) { g.update(func(a *admission) { a.release(c) }) }

// recordProgress records that c's handshake has advanced.
func (g *Gate) recordProgress(c *Connection) { g.update(func(*admission) { c.progress = time.Now() }) }

// wasEvictedBeforeKeyExchange reports whether c was evicted before its key exchange began.
func (g *Gate) wasEvictedBeforeKeyExchange(c *Connection) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return c.gone && c.slotsGranted < keyExchangeSlot
}

// Authenticated records that c's handshake has completed. It returns false if c has just been evicted and is no
// longer counted.
func (g *Gate) Authenticated(c *Connection) (admitted bool) {
	g.update(func(a *admission) {
		a.markAuthenticated(c)
		admitted = !c.gone
	})
	return admitted
}

// Leave records that c has ended. It may be called more than once.
func (g *Gate) Leave(c *Connection) { g.update(func(a *admission) { a.leave(c) }) }

func (g *Gate) update(f func(*admission)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f(g.admission)
	g.grantLocked()
}

// grantLocked grants all free slots to queued connections. Signalling a grant never blocks, because each connection
// has at most one grant outstanding.
func (g *Gate) grantLocked() {
	now := time.Now()
	for c := g.admission.grantNextSlot(g.current, now); c != nil; c = g.admission.grantNextSlot(g.current, now) {
		c.granted <- struct{}{}
	}
}

// Count returns how many connections there are, and how many of them are unauthenticated.
func (g *Gate) Count() (open, unauthenticated int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.admission.open, g.admission.unauthenticated
}
