package load

import (
	"net"
	"sync"
	"time"
)

// connState is how a client's end of a connection behaves.
type connState int

const (
	healthy     connState = iota
	paused                // reads and writes block
	unreachable           // writes are dropped and nothing is read, as with a pulled cable
	slow                  // reads are small and delayed
)

const (
	slowBytes = 512
	slowPause = 100 * time.Millisecond
)

// faultyConn is a net.Conn that can be paused, slowed down and cut off. Close works in every
// state.
type faultyConn struct {
	net.Conn
	mu      sync.Mutex
	state   connState
	changed chan struct{} // closed when the state changes
	since   time.Time     // when the state was set
	closed  chan struct{}
	once    sync.Once
}

func newFaultyConn(nc net.Conn) *faultyConn {
	return &faultyConn{Conn: nc, changed: make(chan struct{}), closed: make(chan struct{})}
}

// setState changes the state. It does nothing once the connection is unreachable.
func (c *faultyConn) setState(m connState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == unreachable || c.state == m {
		return
	}
	c.state, c.since = m, time.Now()
	close(c.changed)
	c.changed = make(chan struct{})
	if m == paused || m == unreachable {
		_ = c.Conn.SetReadDeadline(time.Now()) // interrupts a blocked read
	} else {
		_ = c.Conn.SetReadDeadline(time.Time{})
	}
}

func (c *faultyConn) currentState() (connState, chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state, c.changed
}

// unreachableSince reports whether the connection is unreachable, and returns the time when it became unreachable.
func (c *faultyConn) unreachableSince() (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.since, c.state == unreachable
}

// awaitUsable waits until data can be read or written. It returns false if the connection was
// closed.
func (c *faultyConn) awaitUsable() (connState, bool) {
	for {
		m, changed := c.currentState()
		if m != paused && m != unreachable {
			return m, true
		}
		select {
		case <-changed:
		case <-c.closed:
			return m, false
		}
	}
}

// Read implements net.Conn.
func (c *faultyConn) Read(p []byte) (int, error) {
	for {
		m, ok := c.awaitUsable()
		if !ok {
			return 0, net.ErrClosed
		}
		if m == slow {
			select {
			case <-time.After(slowPause):
			case <-c.closed:
				return 0, net.ErrClosed
			}
			p = p[:min(len(p), slowBytes)]
		}
		n, err := c.Conn.Read(p)
		if n == 0 && err != nil {
			if now, _ := c.currentState(); now == paused || now == unreachable {
				if ne, ok := err.(net.Error); ok && ne.Timeout() {
					continue
				}
			}
		}
		if n > 0 {
			c.awaitUsable() // the fault may have begun during the read
		}
		return n, err
	}
}

// Write implements net.Conn.
func (c *faultyConn) Write(p []byte) (int, error) {
	for {
		switch m, changed := c.currentState(); m {
		case unreachable:
			return len(p), nil
		case paused:
			select {
			case <-changed:
			case <-c.closed:
				return 0, net.ErrClosed
			}
		default:
			return c.Conn.Write(p)
		}
	}
}

// Close implements net.Conn.
func (c *faultyConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// closeWrite closes the sending half of the TCP connection. It does nothing if the connection is
// unreachable, because a pulled cable transmits no end of stream.
func (c *faultyConn) closeWrite() {
	if _, pulled := c.unreachableSince(); pulled {
		return
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
}
