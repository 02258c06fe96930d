package gate

import (
	"cmp"
	"slices"
	"time"
)

const (
	// waitingForEach is how many unauthenticated connections are admitted for each one
	// that may work on its handshake.
	waitingForEach = 32
	// quietTime is how long a handshake must have made no progress before its connection
	// is closed for a new one. It is longer than a round trip to anywhere.
	quietTime = 1500 * time.Millisecond
)

// Limits are the settings of admission.
type Limits struct {
	Connections int // in all
	Address     int // connections from one address
	Handshakes  int // worked on at a time, in all
	PerAddress  int // handshakes of one address worked on at a time
}

// Unauthenticated is how many unauthenticated connections are admitted in all.
func (l Limits) Unauthenticated() int { return l.Handshakes * waitingForEach }

// UnauthenticatedPerAddress is how many of them may come from one address.
func (l Limits) UnauthenticatedPerAddress() int { return l.PerAddress * waitingForEach }

// admission decides which connections are admitted, which handshake is worked on next, and
// which connection is closed for another. It knows neither time nor sockets. Its methods
// must not be called at the same time.
//
// An admitted connection counts as unauthenticated until its handshake completes. Until
// then it costs a socket and some kilobytes. The key exchange costs more. For that the
// connection needs a slot, which it gets only when all bytes that the work needs have
// arrived, and only until the work is done. So a client that keeps the server waiting holds
// no slot, and a slot is soon free. Slots go round the addresses, however many connections
// each address has.
//
// When there are too many unauthenticated connections, one is closed, or the new one is
// refused:
//
//   - If the address of the new one has as many as it may have, its own connection that made
//     no progress for longest is closed, if that is at least quietTime.
//   - Otherwise it is the one that made no progress for longest at the address with the most
//     connections, if that is at least quietTime, or if that address has at least two more.
//     So an address that takes more than its share keeps no other out.
//
// A user who is asked for a passphrase therefore loses nothing while there is room, and then
// only to the same address or to addresses with fewer connections.
type admission struct {
	addresses       map[Source]*address
	crowded         []*address // those with unauthenticated connections
	waiting         []*address // those with connections that wait for a slot, the next first
	open            int        // connections, unauthenticated ones included
	unauthenticated int
	busy            int // slots in use
}

// address is a source that has connections.
type address struct {
	source          Source
	open            int
	busy            int
	unauthenticated []*Connection
	queue           []*Connection // they wait for a slot
}

// Connection is one that was admitted.
type Connection struct {
	from            *address
	progress        time.Time // when its handshake last made progress
	unauthenticated bool
	slot            bool
	gone            bool

	// Gate uses these; admission does not.
	granted chan struct{} // receives one value when it gets a slot
	closeIt func()
}

func newAdmission() *admission { return &admission{addresses: map[Source]*address{}} }

// admit admits c or refuses it. Another connection may have to be closed for it. That one
// does not count any more.
func (a *admission) admit(l Limits, from Source, c *Connection, now time.Time) (why Refusal, closed *Connection) {
	at := a.addresses[from]
	if at == nil {
		at = &address{source: from}
	}
	why, closed = a.judge(l, at, now)
	if why != 0 {
		return why, nil
	}
	if closed != nil {
		a.leave(closed)
	}
	a.addresses[from] = at
	if len(at.unauthenticated) == 0 {
		a.crowded = append(a.crowded, at)
	}
	c.from, c.progress, c.unauthenticated = at, now, true
	at.unauthenticated = append(at.unauthenticated, c)
	at.open++
	a.open++
	a.unauthenticated++
	return 0, closed
}

// judge returns which connection is closed for one more from an address, if one must be.
func (a *admission) judge(l Limits, at *address, now time.Time) (Refusal, *Connection) {
	quiet := func(c *Connection) bool { return now.Sub(c.progress) >= quietTime }
	switch {
	case len(at.unauthenticated) >= l.UnauthenticatedPerAddress():
		if c := at.quietest(); quiet(c) {
			return 0, c
		}
		return TooManyUnauthenticatedFromAddress, nil
	case at.open >= l.Address:
		return TooManyFromAddress, nil
	case a.unauthenticated >= l.Unauthenticated():
		most := slices.MaxFunc(a.crowded, func(x, y *address) int {
			return cmp.Or(cmp.Compare(len(x.unauthenticated), len(y.unauthenticated)), y.quietest().progress.Compare(x.quietest().progress))
		})
		if c := most.quietest(); quiet(c) || len(most.unauthenticated) >= len(at.unauthenticated)+2 {
			return 0, c
		}
		return TooManyUnauthenticated, nil
	case a.open >= l.Connections:
		return TooMany, nil
	}
	return 0, nil
}

func (at *address) quietest() *Connection {
	return slices.MinFunc(at.unauthenticated, func(x, y *Connection) int { return x.progress.Compare(y.progress) })
}

// enqueue has c wait for a slot. It must neither have one nor wait already.
func (a *admission) enqueue(c *Connection) {
	if c.gone || !c.unauthenticated {
		return
	}
	if len(c.from.queue) == 0 {
		a.waiting = append(a.waiting, c.from)
	}
	c.from.queue = append(c.from.queue, c)
}

// next gives a slot to the connection whose turn it is. It returns nil if there is no slot,
// or no connection that may have it.
func (a *admission) next(l Limits) *Connection {
	if a.busy >= l.Handshakes {
		return nil
	}
	i := slices.IndexFunc(a.waiting, func(at *address) bool { return at.busy < l.PerAddress })
	if i < 0 {
		return nil
	}
	at := a.waiting[i]
	c := at.queue[0]
	at.queue = at.queue[1:]
	a.waiting = slices.Delete(a.waiting, i, i+1)
	if len(at.queue) > 0 {
		a.waiting = append(a.waiting, at)
	}
	c.slot = true
	at.busy++
	a.busy++
	return c
}

// release takes c's slot back, if it has one.
func (a *admission) release(c *Connection) {
	if c.slot {
		c.slot = false
		c.from.busy--
		a.busy--
	}
}

// authenticated records that c's handshake has completed.
func (a *admission) authenticated(c *Connection) {
	if !c.unauthenticated {
		return
	}
	a.release(c)
	at := c.from
	without := func(list []*Connection) []*Connection {
		return slices.DeleteFunc(list, func(other *Connection) bool { return other == c })
	}
	if waited := len(at.queue) > 0; waited {
		if at.queue = without(at.queue); len(at.queue) == 0 {
			a.waiting = slices.DeleteFunc(a.waiting, func(other *address) bool { return other == at })
		}
	}
	c.unauthenticated = false
	a.unauthenticated--
	if at.unauthenticated = without(at.unauthenticated); len(at.unauthenticated) == 0 {
		a.crowded = slices.DeleteFunc(a.crowded, func(other *address) bool { return other == at })
	}
}

// leave records, once, that c is over.
func (a *admission) leave(c *Connection) {
	if c.gone || c.from == nil {
		return
	}
	a.authenticated(c)
	c.gone = true
	a.open--
	if c.from.open--; c.from.open == 0 {
		delete(a.addresses, c.from.source)
	}
}
