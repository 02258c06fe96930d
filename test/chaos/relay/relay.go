// Package relay holds back the data of one connection between two nodes, while all other
// connections flow. It behaves like a tunnel or a proxy that is stuck: the sender's writes succeed,
// no TCP time-out ends the connection, and the data arrives even if the sender has given up.
//
// The stage writes an Order to a file that all nodes watch. The first node with a matching
// connection takes the order by renaming the file, and holds the data until that file is removed.
package relay

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	pollEvery = 20 * time.Millisecond
	burstTime = 10 * time.Millisecond // writes within this time are one burst
	takenBy   = ".taken-by-"
)

// Order selects the connection that is held. Connections are encrypted, so it goes by size.
type Order struct {
	To      string // the address that the connection was dialled to
	Bytes   int    // the minimum size of the burst of data that is held
	Skip    int64  // how many matching bursts each node lets pass before
	Halfway bool   // the first half of the burst is delivered
}

// Place gives the order to the nodes that watch the path.
func (o Order) Place(path string) error {
	data, err := json.Marshal(o)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// Holder returns the name of the node that has taken the order, or "" if none has.
func Holder(path string) string {
	found, _ := filepath.Glob(path + takenBy + "*")
	if len(found) == 0 {
		return ""
	}
	return strings.TrimPrefix(found[0], path+takenBy)
}

// Release withdraws the order and lets held data continue. It returns what Holder returned before.
func Release(path string) (holder string) {
	_ = os.Remove(path) // it is gone if a node has taken it
	holder = Holder(path)
	if holder != "" {
		_ = os.Remove(path + takenBy + holder)
	}
	return holder
}

// Relay follows orders for the connections of one node.
type Relay struct {
	path, node string
	order      atomic.Pointer[Order] // nil if there is none
	bursts     atomic.Int64          // that matched the order
}

// New returns the relay of a node. It sees no order until Watch runs.
func New(path, node string) *Relay { return &Relay{path: path, node: node} }

// Watch reads orders until ctx ends.
func (r *Relay) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		r.readOrder()
		<-time.After(pollEvery)
	}
}

func (r *Relay) readOrder() {
	var o Order
	if data, err := os.ReadFile(r.path); err != nil || json.Unmarshal(data, &o) != nil {
		r.order.Store(nil)
		r.bursts.Store(0)
		return
	}
	r.order.Store(&o)
}

// orderFor returns the order for connections to an address, or nil.
func (r *Relay) orderFor(addr string) *Order {
	if o := r.order.Load(); o != nil && o.To == addr {
		return o
	}
	return nil
}

// take reports whether this node has taken the order for a burst of that size.
func (r *Relay) take(o *Order, size int) bool {
	return size >= o.Bytes && r.bursts.Add(1) > o.Skip && os.Rename(r.path, r.path+takenBy+r.node) == nil
}

func (r *Relay) awaitRelease() {
	for Holder(r.path) == r.node {
		<-time.After(pollEvery)
	}
}

// Wrap returns a connection that follows the orders for addr.
func (r *Relay) Wrap(c net.Conn, addr string) net.Conn { return &conn{Conn: c, relay: r, addr: addr} }

// conn writes directly, unless there is an order for its address. It then queues its writes, and a
// goroutine forwards them.
type conn struct {
	net.Conn
	relay *Relay
	addr  string

	mu         sync.Mutex
	queue      [][]byte
	forwarding bool // the goroutine runs, and closes the connection if closed is set
	closed     bool
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return 0, net.ErrClosed
	}
	if !c.forwarding && c.relay.orderFor(c.addr) == nil {
		c.mu.Unlock()
		return c.Conn.Write(b)
	}
	defer c.mu.Unlock()
	c.queue = append(c.queue, slices.Clone(b))
	if !c.forwarding {
		c.forwarding = true
		_ = c.Conn.SetWriteDeadline(time.Time{}) // a broken connection fails in forward
		go c.forward()
	}
	return len(b), nil
}

// forward delivers the queue until it is empty.
func (c *conn) forward() {
	for c.continues() {
		<-time.After(burstTime)
		c.mu.Lock()
		burst := c.queue
		c.queue = nil
		c.mu.Unlock()
		if o := c.relay.orderFor(c.addr); o != nil && c.relay.take(o, len(slices.Concat(burst...))) {
			if o.Halfway {
				c.deliver(burst[:len(burst)/2])
				burst = burst[len(burst)/2:]
			}
			c.relay.awaitRelease()
		}
		c.deliver(burst)
	}
}

// continues reports whether the queue has data. If not, writes are direct again.
func (c *conn) continues() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forwarding = len(c.queue) > 0
	if !c.forwarding && c.closed {
		c.Conn.Close()
	}
	return c.forwarding
}

// deliver closes the connection if a write fails, so that its owner gets an error.
func (c *conn) deliver(writes [][]byte) {
	if _, err := c.Conn.Write(slices.Concat(writes...)); err != nil {
		c.Conn.Close()
	}
}

// Close implements net.Conn. Queued data is still delivered.
func (c *conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	if c.forwarding {
		return c.Conn.SetReadDeadline(time.Now()) // ends a Read that waits
	}
	return c.Conn.Close()
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	if err := c.SetWriteDeadline(t); err != nil {
		return err
	}
	return c.SetReadDeadline(t)
}

// SetWriteDeadline implements net.Conn. Queued data has no deadline.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.forwarding {
		return nil
	}
	return c.Conn.SetWriteDeadline(t)
}
