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
	slow                  // reads little and rarely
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

// setState changes the state. A connection that is unreachable stays so.
func (w *faultyConn) setState(m connState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.state == unreachable || w.state == m {
		return
	}
	w.state, w.since = m, time.Now()
	close(w.changed)
	w.changed = make(chan struct{})
	if m == paused || m == unreachable {
		_ = w.Conn.SetReadDeadline(time.Now()) // interrupts a blocked read
	} else {
		_ = w.Conn.SetReadDeadline(time.Time{})
	}
}

func (w *faultyConn) current() (connState, chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state, w.changed
}

// unreachableSince returns since when the connection is unreachable, if it is.
func (w *faultyConn) unreachableSince() (time.Time, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.since, w.state == unreachable
}

// awaitUsable waits until data can be read or written. It returns false if the connection was
// closed.
func (w *faultyConn) awaitUsable() (connState, bool) {
	for {
		m, turned := w.current()
		if m != paused && m != unreachable {
			return m, true
		}
		select {
		case <-turned:
		case <-w.closed:
			return m, false
		}
	}
}

// Read implements net.Conn.
func (w *faultyConn) Read(p []byte) (int, error) {
	for {
		m, ok := w.awaitUsable()
		if !ok {
			return 0, net.ErrClosed
		}
		if m == slow {
			select {
			case <-time.After(slowPause):
			case <-w.closed:
				return 0, net.ErrClosed
			}
			p = p[:min(len(p), slowBytes)]
		}
		n, err := w.Conn.Read(p)
		if n == 0 && err != nil {
			if now, _ := w.current(); now == paused || now == unreachable {
				if ne, ok := err.(net.Error); ok && ne.Timeout() {
					continue
				}
			}
		}
		if n > 0 {
			w.awaitUsable() // the fault may have begun during the read
		}
		return n, err
	}
}

// Write implements net.Conn.
func (w *faultyConn) Write(p []byte) (int, error) {
	for {
		switch m, turned := w.current(); m {
		case unreachable:
			return len(p), nil
		case paused:
			select {
			case <-turned:
			case <-w.closed:
				return 0, net.ErrClosed
			}
		default:
			return w.Conn.Write(p)
		}
	}
}

// Close implements net.Conn.
func (w *faultyConn) Close() error {
	w.once.Do(func() { close(w.closed) })
	return w.Conn.Close()
}

// closeWrite closes the sending half of the TCP connection. It does nothing if the connection is
// unreachable, because a pulled cable transmits no end of stream.
func (w *faultyConn) closeWrite() {
	if _, pulled := w.unreachableSince(); pulled {
		return
	}
	if half, ok := w.Conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
}
