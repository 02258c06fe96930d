// Package budget tracks and limits the memory that a node holds for its clients.
//
// Each connection has an Account, which counts the bytes that the SSH library has queued for the connection and the
// bytes that its channels hold. The first Allowance bytes of an account are free, so that an ordinary terminal never
// takes a shared lock and is never evicted. The remainder is called the excess, and counts against the Pool, which is
// the node's budget.
//
// An account is evicted when it holds more than MaxConnection, or when the node's budget is exhausted and no other
// account holds more. Its owner then closes channels or the connection. Closing takes time, so evicted accounts share
// a second budget of the same size. While the second budget is exhausted too, accounts with an excess stop reading
// from their sockets. The total excess therefore stays within about twice the node's budget.
package budget

import "sync"

const (
	// Allowance is the number of bytes that each connection may hold without being charged to the node's budget.
	Allowance = 1 << 20
	// MaxConnection is the maximum number of bytes that a connection may hold. Ten pipe sessions with full buffers
	// need two thirds of this limit.
	MaxConnection = 64 << 20
)

// Reason identifies the limit that caused an eviction.
type Reason byte

// The reasons for an eviction.
const (
	ConnectionFull Reason = iota + 1
	NodeFull
)

// Pool is the memory budget that all connections of a node share. Its methods are safe for concurrent use.
type Pool struct {
	limit int64

	mu      sync.Mutex
	freed   sync.Cond
	shares  map[*Account]share // only accounts that have an excess or are evicted
	active  int64              // total bytes over the allowance in accounts that are not evicted
	evicted int64              // total bytes over the allowance in evicted accounts
}

// share records how many bytes an Account holds beyond its Allowance, and whether the Account is evicted.
type share struct {
	excess  int64
	ceiling int64 // an evicted account may read until its excess reaches this value; zero if not evicted
}

// eviction is a pending call of Account.evict. The call is made after all locks are released.
type eviction struct {
	account *Account
	reason  Reason
	held    int64
}

// NewPool returns a budget of limit bytes.
func NewPool(limit int64) *Pool {
	p := &Pool{limit: limit, shares: map[*Account]share{}}
	p.freed.L = &p.mu
	return p
}

// Used returns the total number of bytes that accounts hold beyond their Allowance.
func (p *Pool) Used() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.active + p.evicted
}

// setExcess records how many bytes an account holds beyond its Allowance, and returns the resulting evictions. If
// endEviction is set, it first clears the account's evicted status.
func (p *Pool) setExcess(a *Account, excess int64, endEviction bool) (all []eviction) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.shares[a]
	if (s.ceiling > 0 && (endEviction || excess < s.excess)) || excess == 0 {
		p.freed.Broadcast()
	}
	s.excess = excess
	if endEviction {
		s.ceiling = 0
	}
	p.putShareLocked(a, s)
	if s.ceiling == 0 && Allowance+excess > MaxConnection {
		all = append(all, p.evictLocked(a, ConnectionFull))
	}
	for p.active > p.limit {
		all = append(all, p.evictLocked(p.largestAccountLocked(), NodeFull))
	}
	return all
}

// putShareLocked replaces the share of an account and updates the totals.
func (p *Pool) putShareLocked(a *Account, s share) {
	sum := func(s share) *int64 {
		if s.ceiling > 0 {
			return &p.evicted
		}
		return &p.active
	}
	old := p.shares[a]
	*sum(old) -= old.excess
	*sum(s) += s.excess
	p.shares[a] = s
	if s == (share{}) {
		delete(p.shares, a)
	}
}

// evictLocked marks an account as evicted, but lets it read another Allowance bytes. The connection has to read past
// the data in flight to receive the client's confirmation that its channels are closed.
func (p *Pool) evictLocked(a *Account, reason Reason) eviction {
	excess := p.shares[a].excess
	p.putShareLocked(a, share{excess: excess, ceiling: excess + Allowance})
	p.freed.Broadcast()
	return eviction{a, reason, Allowance + excess}
}

// largestAccountLocked returns the account with the largest excess, ignoring evicted accounts.
func (p *Pool) largestAccountLocked() (largest *Account) {
	var excess int64
	for a, s := range p.shares {
		if s.ceiling == 0 && s.excess > excess {
			largest, excess = a, s.excess
		}
	}
	return largest
}

// waitUntilReadAllowed blocks until the account may read from its socket.
func (p *Pool) waitUntilReadAllowed(a *Account) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		s := p.shares[a]
		if s.excess <= s.ceiling || (s.ceiling == 0 && p.evicted <= p.limit) {
			return
		}
		p.freed.Wait()
	}
}
