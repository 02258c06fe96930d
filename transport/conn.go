package transport

import (
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

// maxConnsPerPeer is the maximum number of connections with one member.
const maxConnsPerPeer = 256

// closeTimeout is how long Close waits if the other side does not read.
const closeTimeout = 250 * time.Millisecond

// Conn is a connection to an authenticated member.
type Conn struct {
	net.Conn
	// PeerID is the fingerprint of the other side's key. See NodeID.
	PeerID string

	raw    net.Conn // the underlying connection, without TLS
	table  *connTable
	closed sync.Once
}

// Close closes the connection. It returns within a quarter of a second, even if the other side
// does not respond. Further calls do nothing.
func (c *Conn) Close() error {
	var err error
	c.closed.Do(func() {
		if c.table != nil {
			c.table.remove(c)
		}
		if c.raw == nil {
			err = c.Conn.Close()
			return
		}
		timer := time.AfterFunc(closeTimeout, func() { c.raw.Close() })
		defer timer.Stop()
		err = c.Conn.Close()
	})
	return err
}

// connTable holds the open connections of a port, both accepted and dialled.
type connTable struct {
	mu      sync.Mutex
	closed  bool
	live    map[*Conn]struct{}
	perPeer map[string]int
}

func newConnTable() *connTable {
	return &connTable{live: make(map[*Conn]struct{}), perPeer: make(map[string]int)}
}

// add adds a connection. It returns false if the port is closed or the peer has too many
// connections.
func (t *connTable) add(c *Conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || t.perPeer[c.PeerID] >= maxConnsPerPeer {
		return false
	}
	t.live[c] = struct{}{}
	t.perPeer[c.PeerID]++
	return true
}

func (t *connTable) remove(c *Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.removeLocked(c)
}

func (t *connTable) removeLocked(c *Conn) {
	if _, ok := t.live[c]; !ok {
		return
	}
	delete(t.live, c)
	t.perPeer[c.PeerID]--
	if t.perPeer[c.PeerID] == 0 {
		delete(t.perPeer, c.PeerID)
	}
}

// peers returns the IDs of all nodes with connections.
func (t *connTable) peers() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.perPeer))
}

// drop closes all connections with a peer and returns their number.
func (t *connTable) drop(peerID string) int {
	return t.closeMatching(func(c *Conn) bool { return c.PeerID == peerID }, false)
}

// close closes all connections and accepts no more.
func (t *connTable) close() {
	t.closeMatching(func(*Conn) bool { return true }, true)
}

// closeMatching closes the connections for which match returns true, and returns how many it closed. It bypasses TLS
// and closes the underlying connections, so that it never blocks. Closing a TLS connection would wait for any stuck
// write and for the close_notify alert to be sent.
func (t *connTable) closeMatching(match func(*Conn) bool, andClose bool) int {
	var toClose []*Conn
	t.mu.Lock()
	t.closed = t.closed || andClose
	for c := range t.live {
		if match(c) {
			t.removeLocked(c)
			toClose = append(toClose, c)
		}
	}
	t.mu.Unlock()
	for _, c := range toClose {
		c.raw.Close()
	}
	return len(toClose)
}
