package raftguard

import (
	"net"
	"time"

	"moniker/fsm/id"
	"moniker/transport"
)

// stallLimit is how long a partially received raft request may go without new data.
const stallLimit = 5 * time.Second

// Accept implements net.Listener. It waits while the disk is stalled, because the leader dials again after each
// timeout, and raft would keep every connection open until the stall ends. The layer's backlog is limited.
func (l *streamLayer) Accept() (net.Conn, error) {
	l.disk.wait()
	accepted, err := l.Layer.Accept()
	if err != nil {
		return nil, err
	}
	conn := accepted.(*transport.Conn)
	requests := &requestConn{Conn: conn, closed: l.inbound.add(id.Node(conn.PeerID))}
	return transport.NewRepeatConn(requests), nil // in this order, so that half a frame counts as a stalled request
}

// requestConn is a connection on which another node sends requests to raft. It closes if a request stalls halfway,
// but may be idle indefinitely between requests. Without this timeout, half a snapshot from a frozen sender would
// stay in memory forever, because raft v1.7.3 reads without a deadline and the sender's kernel still answers
// keepalives.
//
// Requests and answers alternate, so Read and Write are not called concurrently.
type requestConn struct {
	net.Conn
	inRequest bool // part of a request has been read, and the response has not been written yet
	closed    func()
}

// Close implements io.Closer. Raft calls it as soon as a read fails.
func (c *requestConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

// Read implements io.Reader.
func (c *requestConn) Read(b []byte) (int, error) {
	if c.inRequest {
		stalled := time.AfterFunc(stallLimit, func() { c.Conn.Close() })
		defer stalled.Stop()
	}
	c.inRequest = true
	return c.Conn.Read(b)
}

// Write implements io.Writer.
func (c *requestConn) Write(b []byte) (int, error) {
	c.inRequest = false
	return c.Conn.Write(b)
}
