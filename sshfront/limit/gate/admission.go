package gate

import (
	"cmp"
	"slices"
	"time"
)

const (
	// unauthenticatedPerSlot is how many unauthenticated connections are admitted per handshake slot.
	unauthenticatedPerSlot = 128
	// keyExchangeSlot says which of the handshake slots granted to a connection is used for the key exchange. It is
	// the second, because the server sends its version during the first.
	keyExchangeSlot = 2
	// maxHandshakeSlots is the maximum number of times that an ordinary handshake needs a slot. After its key
	// exchange, a connection has priority in the queue until it has been granted maxHandshakeSlots slots.
	maxHandshakeSlots = 12
	// stallTimeout is how long a handshake must have made no progress before it can be evicted for a new connection.
	// It is longer than any network round trip.
	stallTimeout = 1500 * time.Millisecond
	// userPromptTimeout is how long a handshake that has begun its key exchange must stall before it can be evicted
	// to satisfy the total or per-address connection limit. It is longer than stallTimeout, because the user may be
	// confirming the host key or typing a passphrase.
	userPromptTimeout = 15 * time.Second
	// spareSockets is how many sockets beyond Limits.Sockets may be held by evicted connections that are still
	// closing.
	spareSockets = 16
)

// Limits configures the admission of connections.
type Limits struct {
	Connections int // max connections in total
	Address     int // max connections from one address
	Handshakes  int // max handshakes processed concurrently, in total
	PerAddress  int // max handshakes processed concurrently for one address
	Sockets     int // max client sockets that the process can have open; zero means no limit
}

// Unauthenticated returns the maximum total number of unauthenticated connections.
func (l Limits) Unauthenticated() int { return l.Handshakes * unauthenticatedPerSlot }

// UnauthenticatedPerAddress returns the maximum number of unauthenticated connections from one address.
func (l Limits) UnauthenticatedPerAddress() int { return l.PerAddress * unauthenticatedPerSlot }

// admission decides which connections are admitted, which handshake is processed next, and which connection is
// evicted for a new one. It reads no clock and does no I/O. It is not safe for concurrent use.
//
// An admitted connection counts as unauthenticated until its handshake completes, and costs a socket and a few
// kilobytes. The key exchange is more expensive, so it requires a slot. A connection gets a slot only when the input
// for the work has arrived, and holds it only until the work is done. A slow client therefore holds no slot, and
// slots are freed quickly.
//
// A burst of logins should complete one by one, and not all at the end. A handshake that is past its key exchange
// therefore has priority. The other connections wait in two queues that take turns, one for the server's version and
// one for the key exchange. Each queue grants slots round-robin by address, regardless of how many connections each
// address has. A flood in one queue therefore gets at most every second slot without priority.
//
// When there are too many connections, either an unauthenticated connection is evicted or the new one is refused.
// Time spent waiting for a slot does not count as stalling. The victim is selected as follows:
//
//   - If the new connection's address is at its own limit, the victim is that address's longest-stalled connection,
//     provided that it has stalled for stallTimeout.
//   - Otherwise the victim is the longest-stalled connection of the address with the most unauthenticated
//     connections, provided that it has stalled for stallTimeout.
//   - Otherwise the victim is the newest connection of that busiest address, provided that it has at least two more
//     unauthenticated connections than the new connection's address. An address that exceeds its fair share therefore
//     cannot lock out others.
//
// A user who is typing a passphrase is therefore never evicted while there is capacity. Without capacity, the user is
// evicted only in favour of the same address or an address with fewer connections. The total and per-address
// connection limits also count established sessions. At those two limits, a connection that has begun its key
// exchange is evicted only after userPromptTimeout.
//
// A load balancer's connection is tracked separately until its PROXY header has been read. It does not count against
// Limits.Connections, and is not evicted to satisfy that limit.
type admission struct {
	addresses           map[addressKey]*addressState
	withUnauthenticated []*addressState // addresses that have unauthenticated connections
	ungreeted           fairQueue       // connections waiting for their first slot, in which the server sends its version
	greeted             fairQueue       // connections waiting for a later slot without priority
	greetsNext          bool            // it is the turn of the ungreeted connections
	priorityQueue       []*Connection   // connections past their key exchange that are waiting for a slot; served first
	open                int             // number of connections, including unauthenticated ones
	awaitingHeader      int             // number of open connections whose PROXY header has not been read
	closing             int             // number of evicted connections that still hold their sockets
	unauthenticated     int
	busy                int // slots in use
}

// addressKey is the key by which connections are grouped. It separates a source's connections that await a PROXY
// header from its other connections.
type addressKey struct {
	Source
	awaitingHeader bool
}

// addressState tracks the connections from one source.
type addressState struct {
	source          addressKey
	open            int
	busy            int
	unauthenticated []*Connection
}

// Connection is the gate's record of an admitted connection.
type Connection struct {
	from            *addressState
	progress        time.Time // when the handshake last made progress
	queued          time.Time // when the connection started waiting for a slot; zero if it is not waiting
	slotsGranted    int       // number of slots granted so far
	awaitingHeader  bool
	unauthenticated bool
	hasSlot         bool
	gone            bool
	closing         bool

	// The following fields are used only by the Gate type, not by the admission type.
	granted chan struct{} // receives one value when the connection is granted a slot
	onEvict func()
}

func newAdmission() *admission { return &admission{addresses: map[addressKey]*addressState{}} }

// admit admits or refuses the connection c. If another connection is evicted in favour of c, admit stops counting the
// evicted connection and returns it for the caller to close.
func (a *admission) admit(l Limits, from Source, c *Connection, now time.Time) (refusal Refusal, evicted *Connection) {
	source := addressKey{from, c.awaitingHeader}
	addr := a.addresses[source]
	if addr == nil {
		addr = &addressState{source: source}
	}
	refusal, evicted = a.checkLimits(l, addr, now)
	if refusal != 0 {
		return refusal, nil
	}
	if evicted != nil {
		a.leave(evicted)
		evicted.closing = true
		a.closing++
	}
	a.addresses[source] = addr
	if len(addr.unauthenticated) == 0 {
		a.withUnauthenticated = append(a.withUnauthenticated, addr)
	}
	c.from = addr
	c.progress = now
	c.unauthenticated = true
	addr.unauthenticated = append(addr.unauthenticated, c)
	addr.open++
	a.open++
	if c.awaitingHeader {
		a.awaitingHeader++
	}
	a.unauthenticated++
	return 0, evicted
}

// checkLimits decides whether one more connection from an address fits within the limits. It returns a refusal, a
// connection to evict first, or neither.
func (a *admission) checkLimits(l Limits, addr *addressState, now time.Time) (Refusal, *Connection) {
	switch {
	case l.Sockets > 0 && a.open+a.closing >= l.Sockets+spareSockets:
		return TooMany, nil
	case len(addr.unauthenticated) >= l.UnauthenticatedPerAddress():
		return evictOrRefuse(TooManyUnauthenticatedFromAddress, addr.longestStalled(now, false))
	case addr.open >= l.Address:
		return evictOrRefuse(TooManyFromAddress, addr.longestStalled(now, true))
	case a.open-a.awaitingHeader >= l.Connections || (l.Sockets > 0 && a.open >= l.Sockets):
		return evictOrRefuse(TooMany, a.selectVictim(addr, now, true))
	case a.unauthenticated >= l.Unauthenticated():
		return evictOrRefuse(TooManyUnauthenticated, a.selectVictim(addr, now, false))
	}
	return 0, nil
}

// evictOrRefuse returns c as the connection to evict, or the refusal if c is nil.
func evictOrRefuse(refusal Refusal, c *Connection) (Refusal, *Connection) {
	if c == nil {
		return refusal, nil
	}
	return 0, c
}

// selectVictim returns the connection to evict in favour of a new one from addr, or nil. atConnLimit is true if the
// limit reached is on all connections, and false if it is on unauthenticated connections.
func (a *admission) selectVictim(addr *addressState, now time.Time, atConnLimit bool) *Connection {
	busiest := &addressState{}
	var stalled *Connection // the longest-stalled connection among the addresses tied for busiest
	for _, other := range a.withUnauthenticated {
		if atConnLimit && other.source.awaitingHeader {
			continue
		}
		if len(other.unauthenticated) > len(busiest.unauthenticated) {
			busiest, stalled = other, nil
		}
		if len(other.unauthenticated) == len(busiest.unauthenticated) {
			stalled = connWithOlderProgress(stalled, other.longestStalled(now, atConnLimit))
		}
	}
	if stalled != nil || len(busiest.unauthenticated) < len(addr.unauthenticated)+2 {
		return stalled
	}
	for _, c := range slices.Backward(busiest.unauthenticated) {
		if !atConnLimit || c.slotsGranted < keyExchangeSlot {
			return c
		}
	}
	return nil
}

// longestStalled returns the address's connection that has made no progress for the longest time, or nil if none has
// stalled long enough to be evicted. If atConnLimit is true, connections that have begun their key exchange get the
// longer userPromptTimeout.
func (addr *addressState) longestStalled(now time.Time, atConnLimit bool) (stalled *Connection) {
	for _, c := range addr.unauthenticated {
		enough := stallTimeout
		if atConnLimit && c.slotsGranted >= keyExchangeSlot {
			enough = userPromptTimeout
		}
		if cmp.Or(c.queued, now).Sub(c.progress) >= enough {
			stalled = connWithOlderProgress(stalled, c)
		}
	}
	return stalled
}

// connWithOlderProgress returns the connection whose last progress is older. Either argument may be nil.
func connWithOlderProgress(x, y *Connection) *Connection {
	if x == nil || (y != nil && y.progress.Before(x.progress)) {
		return y
	}
	return x
}

// enqueue queues c for a slot. c must not already hold a slot or be queued.
func (a *admission) enqueue(c *Connection, now time.Time) {
	if c.gone || !c.unauthenticated {
		return
	}
	c.queued = now
	switch {
	case c.slotsGranted == 0:
		a.ungreeted.push(c)
	case c.slotsGranted >= keyExchangeSlot && c.slotsGranted < maxHandshakeSlots:
		a.priorityQueue = append(a.priorityQueue, c)
	default:
		a.greeted.push(c)
	}
}

// grantNextSlot grants a slot to the next queued connection and returns that connection. It returns nil if no slot is
// free or no connection is eligible.
func (a *admission) grantNextSlot(l Limits, now time.Time) *Connection {
	if a.busy >= l.Handshakes {
		return nil
	}
	c := a.dequeue(func(addr *addressState) bool { return addr.busy < l.PerAddress })
	if c == nil {
		return nil
	}
	if c.progress.After(c.queued) {
		c.progress = c.queued
	}
	c.progress, c.queued = c.progress.Add(now.Sub(c.queued)), time.Time{}
	c.hasSlot = true
	c.slotsGranted++
	c.from.busy++
	a.busy++
	return c
}

// dequeue removes and returns the next connection whose address may have a slot, or nil.
func (a *admission) dequeue(isEligible func(*addressState) bool) *Connection {
	if i := slices.IndexFunc(a.priorityQueue, func(c *Connection) bool { return isEligible(c.from) }); i >= 0 {
		c := a.priorityQueue[i]
		a.priorityQueue = slices.Delete(a.priorityQueue, i, i+1)
		return c
	}
	first, second := &a.greeted, &a.ungreeted
	if a.greetsNext {
		first, second = second, first
	}
	if c := first.pop(isEligible); c != nil {
		a.greetsNext = !a.greetsNext
		return c
	}
	return second.pop(isEligible)
}

// release frees c's slot, if it holds one.
func (a *admission) release(c *Connection) {
	if c.hasSlot {
		c.hasSlot = false
		c.from.busy--
		a.busy--
	}
}

// markAuthenticated records that c's handshake has completed.
func (a *admission) markAuthenticated(c *Connection) {
	if !c.unauthenticated {
		return
	}
	a.release(c)
	addr := c.from
	without := func(list []*Connection) []*Connection {
		return slices.DeleteFunc(list, func(other *Connection) bool { return other == c })
	}
	a.priorityQueue = without(a.priorityQueue)
	a.ungreeted.remove(c)
	a.greeted.remove(c)
	c.unauthenticated = false
	a.unauthenticated--
	addr.unauthenticated = without(addr.unauthenticated)
	if len(addr.unauthenticated) == 0 {
		a.withUnauthenticated = slices.DeleteFunc(a.withUnauthenticated, func(other *addressState) bool { return other == addr })
	}
}

// leave records that c has ended. It is idempotent.
func (a *admission) leave(c *Connection) {
	if c.closing {
		c.closing = false
		a.closing--
	}
	if c.gone || c.from == nil {
		return
	}
	a.markAuthenticated(c)
	c.gone = true
	a.open--
	if c.awaitingHeader {
		a.awaitingHeader--
	}
	c.from.open--
	if c.from.open == 0 {
		delete(a.addresses, c.from.source)
	}
}
