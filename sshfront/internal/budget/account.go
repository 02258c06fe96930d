package budget

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// packetCopies is how many times its size a packet can cost for as long as the connection lives.
	// The library's buffers for reading and writing never shrink, and it makes a string of 16 bytes of
	// each comma in a list of algorithms.
	packetCopies = 20

	// period is the least time between two looks at whether the queues are empty. It must be longer
	// than a goroutine waits for a CPU, because a reader that is about to wake looks idle.
	period = time.Second
)

// Account counts what one connection holds. Its methods are safe for concurrent use.
//
// The SSH library queues up to 2 MiB for each channel, in packets as small as the client likes, and
// does not report how much it has. So the account counts the bytes that come from the socket, and
// subtracts those that come out of an Input. The difference also has all headers and requests, which
// are gone long since. The account forgets them whenever every Input has been empty.
type Account struct {
	node    *Node
	evict   func(why Reason, held int64)
	writing atomic.Bool // while a write to the socket blocks, requests pile up in the library

	mu     sync.Mutex
	kept   int64     // see Keep
	packet int64     // size of the largest packet so far
	queued int64     // bytes from the socket that the library may still have
	recent int64     // bytes from the socket in this period
	began  time.Time // of this period
	inputs []*Input
	excess int64 // as the node knows it
	closed bool
}

// Open returns the account of a new connection. The node calls evict, which must not block, when the
// connection has to give up memory. The owner answers in a bounded time with Pardon or Close.
func (n *Node) Open(evict func(why Reason, held int64)) *Account {
	return &Account{node: n, evict: evict, began: time.Now()}
}

// Keep adds n bytes that a channel keeps. A negative n gives them back.
func (a *Account) Keep(n int64) { a.change(false, func() { a.kept += n }) }

// Pardon ends an eviction. If the account still holds too much, it is evicted again.
func (a *Account) Pardon() { a.change(true, a.settleLocked) }

// Close gives back all that the account holds. It may be called more than once.
func (a *Account) Close() { a.change(true, func() { a.closed = true }) }

// change calls f under the lock, passes the result on to the node, and returns the excess.
func (a *Account) change(pardon bool, f func()) (excess int64) {
	var evictions []eviction
	a.mu.Lock()
	f()
	if !a.closed {
		// A packet with one byte takes 35 bytes on the wire and 48 in a queue. No other size is worse.
		excess = max(0, a.kept+packetCopies*a.packet+a.queued*3/2-Allowance)
	}
	if excess != a.excess || pardon {
		a.excess = excess
		evictions = a.node.set(a, excess, pardon)
	}
	a.mu.Unlock()
	for _, e := range evictions {
		e.account.evict(e.why, e.held)
	}
	return excess
}

// settleLocked begins a new period if it is time. If every queue was empty at some moment of the
// period that ends, only what came during that period can still be queued.
func (a *Account) settleLocked() {
	if time.Since(a.began) < period {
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
	a.began, a.recent = time.Now(), 0
}

// Socket returns nc as the SSH library has to read and write it.
func (a *Account) Socket(nc net.Conn) net.Conn { return socket{nc, a} }

type socket struct {
	net.Conn
	account *Account
}

// Read counts what arrives. The library reads a large packet straight into the buffer that it has
// made for it, so the size of b is that of the packet, less at most 4 KiB.
func (s socket) Read(b []byte) (int, error) {
	a := s.account
	if a.change(false, func() { a.packet = max(a.packet, int64(len(b))) }) > 0 {
		a.node.wait(a)
	}
	n, err := s.Conn.Read(b)
	a.change(false, func() {
		a.settleLocked()
		a.queued += int64(n)
		a.recent += int64(n)
	})
	return n, err
}

func (s socket) Write(b []byte) (int, error) {
	s.account.writing.Store(true)
	defer s.account.writing.Store(false)
	return s.Conn.Write(b)
}
