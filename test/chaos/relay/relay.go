// Package relay holds back the data of one connection between two nodes without affecting other connections. It
// behaves like a tunnel or a proxy that is stuck: the sender's writes succeed, no TCP timeout ends the connection,
// and the data arrives even if the sender has given up.
//
// Package stage writes a HoldRequest to a file that all nodes watch. The first node with a matching connection claims
// the request by renaming the file, and holds the data until that file is removed.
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
	pollInterval  = 20 * time.Millisecond
	burstTime     = 10 * time.Millisecond // writes within this time are one burst
	claimedSuffix = ".taken-by-"
)

// HoldRequest asks the nodes to hold back one burst of data on one connection. It identifies the burst by size,
// because the content is encrypted.
type HoldRequest struct {
	To      string // the address that the connection was dialled to
	Bytes   int    // the minimum size of the burst of data that is held
	Skip    int64  // number of matching bursts that each node lets through before it holds one
	Halfway bool   // deliver the first half of the burst and hold only the rest
}

// Publish writes the request to the file that the nodes watch.
func (r HoldRequest) Publish(path string) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// HoldingNodeName returns the name of the node that has claimed the hold request, or "" if the request is unclaimed.
func HoldingNodeName(path string) string {
	entries, _ := os.ReadDir(filepath.Dir(path))
	for _, e := range entries {
		if holder, ok := strings.CutPrefix(e.Name(), filepath.Base(path)+claimedSuffix); ok {
			return holder
		}
	}
	return ""
}

// Release withdraws the hold request, so that held data is delivered. It returns the name of the node that had
// claimed the request, or "" if the request was unclaimed.
func Release(path string) (holder string) {
	_ = os.Remove(path) // the file no longer exists if a node has claimed the request
	holder = HoldingNodeName(path)
	if holder != "" {
		_ = os.Remove(path + claimedSuffix + holder)
	}
	return holder
}

// Relay applies hold requests to the connections of one node.
type Relay struct {
	path, node string
	request    atomic.Pointer[HoldRequest] // the current request, or nil
	bursts     atomic.Int64                // number of bursts that matched the request
}

// New returns the relay of a node. The relay sees no hold request until Watch runs.
func New(path, node string) *Relay { return &Relay{path: path, node: node} }

// Watch polls the file for hold requests until ctx is done.
func (r *Relay) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		r.readRequest()
		<-time.After(pollInterval)
	}
}

func (r *Relay) readRequest() {
	var o HoldRequest
	if data, err := os.ReadFile(r.path); err != nil || json.Unmarshal(data, &o) != nil {
		r.request.Store(nil)
		r.bursts.Store(0)
		return
	}
	r.request.Store(&o)
}

// requestForAddr returns the hold request for connections to an address, or nil.
func (r *Relay) requestForAddr(addr string) *HoldRequest {
	if o := r.request.Load(); o != nil && o.To == addr {
		return o
	}
	return nil
}

// tryClaimRequest claims the hold request for this node if a burst of the given size matches it. It reports whether
// the claim succeeded.
func (r *Relay) tryClaimRequest(o *HoldRequest, size int) bool {
	return size >= o.Bytes && r.bursts.Add(1) > o.Skip && os.Rename(r.path, r.path+claimedSuffix+r.node) == nil
}

func (r *Relay) awaitRelease() {
	for HoldingNodeName(r.path) == r.node {
		<-time.After(pollInterval)
	}
}

// Wrap wraps a connection to addr so that a HoldRequest for addr can delay its writes.
func (r *Relay) Wrap(c net.Conn, addr string) net.Conn { return &conn{Conn: c, relay: r, addr: addr} }

// conn is a connection whose writes can be held back. While there is a hold request for its address, it queues writes
// for a goroutine to forward. Otherwise it writes directly.
type conn struct {
	net.Conn
	relay *Relay
	addr  string

	mu         sync.Mutex
	queue      [][]byte
	forwarding bool // the forwarding goroutine is running and is responsible for closing the connection
	closed     bool
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return 0, net.ErrClosed
	}
	if !c.forwarding && c.relay.requestForAddr(c.addr) == nil {
		c.mu.Unlock()
		return c.Conn.Write(b)
	}
	defer c.mu.Unlock()
	c.queue = append(c.queue, slices.Clone(b))
	if !c.forwarding {
		c.forwarding = true
		_ = c.Conn.SetWriteDeadline(time.Time{}) // if the connection is broken, the forwarding goroutine's write will fail
		go c.forward()
	}
	return len(b), nil
}

// forward sends the queued writes to the underlying connection until the queue is empty.
func (c *conn) forward() {
	for c.continueForwarding() {
		<-time.After(burstTime)
		c.mu.Lock()
		burst := c.queue
		c.queue = nil
		c.mu.Unlock()
		if o := c.relay.requestForAddr(c.addr); o != nil && c.relay.tryClaimRequest(o, len(slices.Concat(burst...))) {
			if o.Halfway {
				c.deliver(burst[:len(burst)/2])
				burst = burst[len(burst)/2:]
			}
			c.relay.awaitRelease()
		}
		c.deliver(burst)
	}
}

// continueForwarding reports whether the queue still has data. If the queue is empty, it switches back to direct
// writes and completes a pending Close.
func (c *conn) continueForwarding() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forwarding = len(c.queue) > 0
	if !c.forwarding && c.closed {
		c.Conn.Close()
	}
	return c.forwarding
}

// deliver writes data to the underlying connection. It closes the connection if the write fails, so that the
// connection's user gets an error.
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
		return c.Conn.SetReadDeadline(time.Now()) // interrupts a blocked Read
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
