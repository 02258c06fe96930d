package budget

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// packetCopies is the worst-case memory cost of a packet, as a multiple of its size. The cost lasts as long as
	// the connection. The SSH library never shrinks its read and write buffers, and it allocates a 16-byte string for
	// each comma in a list of algorithms.
	packetCopies = 20

	// checkPeriod is the minimum time between two checks of whether an account's input queues are empty. A queue
	// looks empty while its reader still waits for a CPU, so the period must be longer than such a wait.
	checkPeriod = time.Second
)

// Account tracks the memory that one connection holds. Its methods are safe for concurrent use.
//
// The SSH library queues up to 2 MiB for each channel, in packets as small as the client likes, and does not report
// how much it has queued. The account therefore counts the bytes read from the socket and subtracts the bytes read
// from an Input. The difference also includes packet headers and requests, which the library has long since freed.
// The account drops those bytes from its count whenever every Input has been empty.
type Account struct {
	pool    *Pool
	evict   func(reason Reason, held int64)
	writing atomic.Bool // set during a write to the socket; while the write blocks, requests pile up in the SSH library

	mu          sync.Mutex
	charged     int64 // bytes added by Charge
	maxPacket   int64 // size of the largest packet so far
	queued      int64 // bytes from the socket that may still be queued in the library
	recent      int64 // bytes from the socket in the current period
	periodStart time.Time
	inputs      []*Input
	excess      int64 // bytes over the allowance, as last reported to the pool
	closed      bool
}

// Open returns the account of a new connection. The pool calls evict, which must not block, when the connection has
// to free memory. The owner of the account must respond within a bounded time by calling EndEviction or Close.
func (p *Pool) Open(evict func(reason Reason, held int64)) *Account {
	return &Account{pool: p, evict: evict, periodStart: time.Now()}
}

// Charge adds n bytes that a channel holds to the account. A negative n releases bytes.
func (a *Account) Charge(n int64) { a.update(false, func() { a.charged += n }) }

// EndEviction clears the evicted status of the account. If the account still holds too much memory, it is evicted
// again.
func (a *Account) EndEviction() { a.update(true, a.advancePeriodLocked) }

// Close releases all bytes that are charged to the account. It may be called more than once.
func (a *Account) Close() { a.update(true, func() { a.closed = true }) }

// update calls f under the lock. It then computes how many bytes the account holds beyond its Allowance, reports that
// number to the pool, and returns it.
func (a *Account) update(endEviction bool, f func()) (excess int64) {
	var evictions []eviction
	a.mu.Lock()
	f()
	if !a.closed {
		// Queued bytes are multiplied by 3/2 to cover the worst case. A packet with one byte of data takes 35 bytes
		// on the wire but 48 bytes in a queue.
		excess = max(0, a.charged+packetCopies*a.maxPacket+a.queued*3/2-Allowance)
	}
	if excess != a.excess || endEviction {
		a.excess = excess
		evictions = a.pool.setExcess(a, excess, endEviction)
	}
	a.mu.Unlock()
	for _, e := range evictions {
		e.account.evict(e.reason, e.held)
	}
	return excess
}

// advancePeriodLocked starts a new accounting period if checkPeriod has elapsed. If every input queue was empty at
// some moment of the old period, bytes that arrived before that period no longer count as queued.
func (a *Account) advancePeriodLocked() {
	if time.Since(a.periodStart) < checkPeriod {
		return
	}
	empty := !a.writing.Load()
	for _, in := range a.inputs {
		empty = empty && in.wasEmpty
		in.wasEmpty = in.reading || in.ended
	}
	if empty {
		a.queued = min(a.queued, a.recent)
	}
	a.periodStart, a.recent = time.Now(), 0
}

// WrapConn wraps nc so that the account tracks its traffic. The SSH library must read and write through the result.
func (a *Account) WrapConn(nc net.Conn) net.Conn { return meteredConn{nc, a} }

type meteredConn struct {
	net.Conn
	account *Account
}

// Read charges the received bytes to the account, and uses len(b) as an estimate of the packet size. The estimate is
// at most 4 KiB too low, because the SSH library reads a large packet straight into a buffer allocated for that
// packet.
func (c meteredConn) Read(b []byte) (int, error) {
	a := c.account
	if a.update(false, func() { a.maxPacket = max(a.maxPacket, int64(len(b))) }) > 0 {
		a.pool.waitUntilReadAllowed(a)
	}
	n, err := c.Conn.Read(b)
	a.update(false, func() {
		a.advancePeriodLocked()
		a.queued += int64(n)
		a.recent += int64(n)
	})
	return n, err
}

func (c meteredConn) Write(b []byte) (int, error) {
	c.account.writing.Store(true)
	defer c.account.writing.Store(false)
	return c.Conn.Write(b)
}
