// Package budget tracks and limits the memory that a node holds for its clients.
//
// Each connection has an Account, which counts the bytes that the SSH library has queued for the connection and the
// bytes that its channels hold. The first Allowance bytes of an account are free, so that an ordinary terminal never
// takes the node's lock and is never evicted. The remainder is called the excess, and counts against the Node.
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

// Node is the memory budget that all connections of a node share. Its methods are safe for concurrent use.
type Node struct {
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

// NewNode returns a budget of limit bytes.
func NewNode(limit int64) *Node {
	n := &Node{limit: limit, shares: map[*Account]share{}}
	n.freed.L = &n.mu
	return n
}

// Used returns the total number of bytes that accounts hold beyond their Allowance.
func (n *Node) Used() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.active + n.evicted
}

// setExcess records how many bytes an account holds beyond its Allowance, and returns the resulting evictions. If
// endEviction is set, it first clears the account's evicted status.
func (n *Node) setExcess(a *Account, excess int64, endEviction bool) (all []eviction) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.shares[a]
	if (s.ceiling > 0 && (endEviction || excess < s.excess)) || excess == 0 {
		n.freed.Broadcast()
	}
	s.excess = excess
	if endEviction {
		s.ceiling = 0
	}
	n.putShareLocked(a, s)
	if s.ceiling == 0 && Allowance+excess > MaxConnection {
		all = append(all, n.evictLocked(a, ConnectionFull))
	}
	for n.active > n.limit {
		all = append(all, n.evictLocked(n.largestAccountLocked(), NodeFull))
	}
	return all
}

// putShareLocked replaces the share of an account and updates the totals.
func (n *Node) putShareLocked(a *Account, s share) {
	sum := func(s share) *int64 {
		if s.ceiling > 0 {
			return &n.evicted
		}
		return &n.active
	}
	old := n.shares[a]
	*sum(old) -= old.excess
	*sum(s) += s.excess
	n.shares[a] = s
	if s == (share{}) {
		delete(n.shares, a)
	}
}

// evictLocked marks an account as evicted, but lets it read another Allowance bytes. The connection has to read past
// the data in flight to receive the client's confirmation that its channels are closed.
func (n *Node) evictLocked(a *Account, reason Reason) eviction {
	excess := n.shares[a].excess
	n.putShareLocked(a, share{excess: excess, ceiling: excess + Allowance})
	n.freed.Broadcast()
	return eviction{a, reason, Allowance + excess}
}

// largestAccountLocked returns the account with the largest excess, ignoring evicted accounts.
func (n *Node) largestAccountLocked() (largest *Account) {
	var excess int64
	for a, s := range n.shares {
		if s.ceiling == 0 && s.excess > excess {
			largest, excess = a, s.excess
		}
	}
	return largest
}

// waitUntilReadAllowed blocks until the account may read from its socket.
func (n *Node) waitUntilReadAllowed(a *Account) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		s := n.shares[a]
		if s.excess <= s.ceiling || (s.ceiling == 0 && n.evicted <= n.limit) {
			return
		}
		n.freed.Wait()
	}
}
