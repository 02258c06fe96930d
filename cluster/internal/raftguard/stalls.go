package raftguard

import (
	"net"
	"time"
)

// stallLimit is how long a request of raft may bring no byte.
const stallLimit = 5 * time.Second

// Accept implements net.Listener.
func (l *streamLayer) Accept() (net.Conn, error) {
	conn, err := l.Layer.Accept()
	if err != nil {
		return nil, err
	}
	return &requestConn{Conn: conn}, nil
}

// requestConn is a connection on which another node sends requests to raft. It closes when a request
// stalls halfway. Raft v1.7.3 reads without a deadline, and the kernel of a frozen process answers
// keepalives, so half a snapshot would stay in memory for ever. Between requests the connection may
// be idle for any time.
//
// Requests and answers alternate, so Read and Write are not called concurrently.
type requestConn struct {
	net.Conn
	begun bool // a part of a request was read, and there is no answer yet
}

// Read implements io.Reader.
func (c *requestConn) Read(b []byte) (int, error) {
	if c.begun {
		stalled := time.AfterFunc(stallLimit, func() { c.Conn.Close() })
		defer stalled.Stop()
	}
	c.begun = true
	return c.Conn.Read(b)
}

// Write implements io.Writer.
func (c *requestConn) Write(b []byte) (int, error) {
	c.begun = false
	return c.Conn.Write(b)
}
