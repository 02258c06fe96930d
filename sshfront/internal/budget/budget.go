// Package budget counts the bytes that clients make a node keep.
//
// Each connection has an Account, which counts what the SSH library has queued for it and what its
// channels keep. The first Allowance bytes of an account are free, so that an ordinary terminal
// takes no lock of the node and is never evicted. The rest, its excess, counts against the Node.
//
// An account is evicted when it holds more than MaxConnection, or when the node's budget is used up
// and no other account holds more. Its owner then ends channels or the connection. That takes time,
// so evicted accounts have a second budget of the same size. While that one is used up too, accounts
// with an excess read nothing from their sockets. The excess of all accounts therefore stays within
// about twice the node's budget.
package budget

import "sync"

const (
	// Allowance is how many bytes of each connection do not count against the node.
	Allowance = 1 << 20
	// MaxConnection is how many bytes a connection may hold. Ten full pipes need two thirds of it.
	MaxConnection = 64 << 20
)

// Reason is the budget that was exceeded.
type Reason byte

// The reasons for an eviction.
const (
	ConnectionFull Reason = iota + 1
	NodeFull
)

// Node is the budget of a node. Its methods are safe for concurrent use.
type Node struct {
	limit int64

	mu      sync.Mutex
	freed   sync.Cond
	shares  map[*Account]share // of the accounts that have an excess or are evicted
	active  int64              // excess of the accounts that are not evicted
	evicted int64              // excess of the others
}

// share is the node's record of an account.
type share struct {
	excess  int64
	ceiling int64 // the excess up to which an evicted account may still read; zero: it is not evicted
}

// eviction is a call of Account.evict, which is made after all locks are released.
type eviction struct {
	account *Account
	why     Reason
	held    int64
}

// NewNode returns a budget of limit bytes.
func NewNode(limit int64) *Node {
	n := &Node{limit: limit, shares: map[*Account]share{}}
	n.freed.L = &n.mu
	return n
}

// Used returns the excess of all accounts.
func (n *Node) Used() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.active + n.evicted
}

// set records the excess of an account, and returns the evictions that this causes. pardon ends an
// earlier eviction of the account.
func (n *Node) set(a *Account, excess int64, pardon bool) (all []eviction) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.shares[a]
	if (s.ceiling > 0 && (pardon || excess < s.excess)) || excess == 0 {
		n.freed.Broadcast()
	}
	s.excess = excess
	if pardon {
		s.ceiling = 0
	}
	n.putLocked(a, s)
	if s.ceiling == 0 && Allowance+excess > MaxConnection {
		all = append(all, n.evictLocked(a, ConnectionFull))
	}
	for n.active > n.limit {
		all = append(all, n.evictLocked(n.largestLocked(), NodeFull))
	}
	return all
}

// putLocked replaces the share of an account, and keeps the sums.
func (n *Node) putLocked(a *Account, s share) {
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

// evictLocked leaves the account room to read on, because the client's answers to the end of its
// channels come after the data that is in flight.
func (n *Node) evictLocked(a *Account, why Reason) eviction {
	excess := n.shares[a].excess
	n.putLocked(a, share{excess: excess, ceiling: excess + Allowance})
	n.freed.Broadcast()
	return eviction{a, why, Allowance + excess}
}

// largestLocked returns the account with the largest excess that is not evicted.
func (n *Node) largestLocked() (largest *Account) {
	var excess int64
	for a, s := range n.shares {
		if s.ceiling == 0 && s.excess > excess {
			largest, excess = a, s.excess
		}
	}
	return largest
}

// wait returns when the account may read from its socket.
func (n *Node) wait(a *Account) {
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
