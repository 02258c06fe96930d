package gate

import (
	"cmp"
	"slices"
	"time"
)

const (
	// waitingForEach is how many unauthenticated connections are admitted for each one
	// that may work on its handshake.
	waitingForEach = 128
	// exchangeTurn is the number of the slot in which a connection has its key exchange. In the
	// first one the server sends its version.
	exchangeTurn = 2
	// handshakeTurns is how many slots an ordinary handshake needs at most. It gets those after the
	// key exchange ahead of other connections.
	handshakeTurns = 12
	// quietTime is how long a handshake must have made no progress before its connection
	// is closed for a new one. It is longer than a round trip to anywhere.
	quietTime = 1500 * time.Millisecond
	// thinkTime takes the place of quietTime at the limits on connections, once the key exchange has begun,
	// because the user may be asked about the host key or for a passphrase.
	thinkTime = 15 * time.Second
	// spareSockets is how many sockets beyond Limits.Sockets may belong to connections that have given way.
	spareSockets = 16
)

// Limits are the settings of admission.
type Limits struct {
	Connections int // in all
	Address     int // connections from one address
	Handshakes  int // worked on at a time, in all
	PerAddress  int // handshakes of one address worked on at a time
	Sockets     int // that the process can have open for clients; zero: any number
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
// each address has. A handshake that is past its key exchange goes first, so that a crowd comes in
// one after the other and not all at the end.
//
// When there are too many connections, an unauthenticated one is closed, or the new one is
// refused. The time that a connection waits for a slot does not count against it.
//
//   - If the address of the new one has as many as it may have, its own connection that made
//     no progress for longest is closed, if that is at least quietTime.
//   - Otherwise it is the one that made no progress for longest at the address with the most
//     unauthenticated connections, if that is at least quietTime.
//   - Otherwise it is the newest one of that address, if the address has at least two more.
//     So an address that takes more than its share keeps no other out.
//
// A user who is asked for a passphrase therefore loses nothing while there is room, and then
// only to the same address or to addresses with fewer connections. At the limits on connections, where
// sessions hold the places, one that has begun its key exchange is closed only after thinkTime.
//
// A connection of a load balancer is nameless until it has named its client. It neither counts against
// Limits.Connections nor makes room there.
type admission struct {
	addresses       map[origin]*address
	crowded         []*address    // those with unauthenticated connections
	waiting         []*address    // those with connections that wait for a slot, the next first
	begun           []*Connection // they wait for a slot after their key exchange, ahead of the others
	open            int           // connections, unauthenticated ones included
	nameless        int           // of the open ones
	closing         int           // have given way, and keep their sockets until they leave
	unauthenticated int
	busy            int // slots in use
}

// origin keeps the nameless connections of a source apart from its others.
type origin struct {
	Source
	nameless bool
}

// address is a source that has connections.
type address struct {
	source          origin
	open            int
	busy            int
	unauthenticated []*Connection
	queue           []*Connection // they wait for a slot
}

// Connection is one that was admitted.
type Connection struct {
	from            *address
	progress        time.Time // when its handshake last made progress
	queued          time.Time // since when it waits for a slot; zero: it does not
	turns           int       // slots that it has got
	nameless        bool
	unauthenticated bool
	slot            bool
	gone            bool
	closing         bool

	// Gate uses these; admission does not.
	granted chan struct{} // receives one value when it gets a slot
	closeIt func()
}

func newAdmission() *admission { return &admission{addresses: map[origin]*address{}} }

// admit admits c or refuses it. Another connection may have to be closed for it. That one
// does not count any more.
func (a *admission) admit(l Limits, from Source, c *Connection, now time.Time) (why Refusal, closed *Connection) {
	source := origin{from, c.nameless}
	at := a.addresses[source]
	if at == nil {
		at = &address{source: source}
	}
	why, closed = a.judge(l, at, now)
	if why != 0 {
		return why, nil
	}
	if closed != nil {
		a.leave(closed)
		closed.closing = true
		a.closing++
	}
	a.addresses[source] = at
	if len(at.unauthenticated) == 0 {
		a.crowded = append(a.crowded, at)
	}
	c.from = at
	c.progress = now
	c.unauthenticated = true
	at.unauthenticated = append(at.unauthenticated, c)
	at.open++
	a.open++
	if c.nameless {
		a.nameless++
	}
	a.unauthenticated++
	return 0, closed
}

// judge returns which connection is closed for one more from an address, if one must be.
func (a *admission) judge(l Limits, at *address, now time.Time) (Refusal, *Connection) {
	switch {
	case l.Sockets > 0 && a.open+a.closing >= l.Sockets+spareSockets:
		return TooMany, nil
	case len(at.unauthenticated) >= l.UnauthenticatedPerAddress():
		return closeOr(TooManyUnauthenticatedFromAddress, at.quietest(now, false))
	case at.open >= l.Address:
		return closeOr(TooManyFromAddress, at.quietest(now, true))
	case a.open-a.nameless >= l.Connections || (l.Sockets > 0 && a.open >= l.Sockets):
		return closeOr(TooMany, a.expendable(at, now, true))
	case a.unauthenticated >= l.Unauthenticated():
		return closeOr(TooManyUnauthenticated, a.expendable(at, now, false))
	}
	return 0, nil
}

// closeOr returns c as the connection to close, or the refusal if c is nil.
func closeOr(why Refusal, c *Connection) (Refusal, *Connection) {
	if c == nil {
		return why, nil
	}
	return 0, c
}

// expendable returns the connection that the node closes for one more from an address, or nil. full
// means a limit on connections, and not one on unauthenticated ones.
func (a *admission) expendable(at *address, now time.Time, full bool) *Connection {
	most := &address{}
	var quiet *Connection // of all addresses that have as many as most
	for _, other := range a.crowded {
		if full && other.source.nameless {
			continue
		}
		if len(other.unauthenticated) > len(most.unauthenticated) {
			most, quiet = other, nil
		}
		if len(other.unauthenticated) == len(most.unauthenticated) {
			quiet = quieter(quiet, other.quietest(now, full))
		}
	}
	if quiet != nil || len(most.unauthenticated) < len(at.unauthenticated)+2 {
		return quiet
	}
	for _, c := range slices.Backward(most.unauthenticated) {
		if !full || c.turns < exchangeTurn {
			return c
		}
	}
	return nil
}

// quietest returns the connection that has kept the server waiting for longest, or nil if none has
// for long enough. full is as for expendable.
func (at *address) quietest(now time.Time, full bool) (quiet *Connection) {
	for _, c := range at.unauthenticated {
		enough := quietTime
		if full && c.turns >= exchangeTurn {
			enough = thinkTime
		}
		if cmp.Or(c.queued, now).Sub(c.progress) >= enough {
			quiet = quieter(quiet, c)
		}
	}
	return quiet
}

// quieter returns the connection whose last progress is older. Each may be nil.
func quieter(x, y *Connection) *Connection {
	if x == nil || (y != nil && y.progress.Before(x.progress)) {
		return y
	}
	return x
}

// enqueue has c wait for a slot. It must neither have one nor wait already.
func (a *admission) enqueue(c *Connection, now time.Time) {
	if c.gone || !c.unauthenticated {
		return
	}
	c.queued = now
	if c.turns >= exchangeTurn && c.turns < handshakeTurns {
		a.begun = append(a.begun, c)
		return
	}
	if len(c.from.queue) == 0 {
		a.waiting = append(a.waiting, c.from)
	}
	c.from.queue = append(c.from.queue, c)
}

// next gives a slot to the connection whose turn it is. It returns nil if there is no slot,
// or no connection that may have it.
func (a *admission) next(l Limits, now time.Time) *Connection {
	if a.busy >= l.Handshakes {
		return nil
	}
	c := a.dequeue(func(at *address) bool { return at.busy < l.PerAddress })
	if c == nil {
		return nil
	}
	if c.progress.After(c.queued) {
		c.progress = c.queued
	}
	c.progress, c.queued = c.progress.Add(now.Sub(c.queued)), time.Time{}
	c.slot = true
	c.turns++
	c.from.busy++
	a.busy++
	return c
}

// dequeue removes and returns the next connection whose address may have a slot, or nil.
func (a *admission) dequeue(may func(*address) bool) *Connection {
	if i := slices.IndexFunc(a.begun, func(c *Connection) bool { return may(c.from) }); i >= 0 {
		c := a.begun[i]
		a.begun = slices.Delete(a.begun, i, i+1)
		return c
	}
	i := slices.IndexFunc(a.waiting, may)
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
	a.begun = without(a.begun)
	if waited := len(at.queue) > 0; waited {
		at.queue = without(at.queue)
		if len(at.queue) == 0 {
			a.waiting = slices.DeleteFunc(a.waiting, func(other *address) bool { return other == at })
		}
	}
	c.unauthenticated = false
	a.unauthenticated--
	at.unauthenticated = without(at.unauthenticated)
	if len(at.unauthenticated) == 0 {
		a.crowded = slices.DeleteFunc(a.crowded, func(other *address) bool { return other == at })
	}
}

// leave records, once, that c is over.
func (a *admission) leave(c *Connection) {
	if c.closing {
		c.closing = false
		a.closing--
	}
	if c.gone || c.from == nil {
		return
	}
	a.authenticated(c)
	c.gone = true
	a.open--
	if c.nameless {
		a.nameless--
	}
	c.from.open--
	if c.from.open == 0 {
		delete(a.addresses, c.from.source)
	}
}
