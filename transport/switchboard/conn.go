package switchboard

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// conn is a connection that was dialed through a Board. While the link to addr is cut, reads and writes block until
// the link heals, their deadline passes or the connection is closed.
type conn struct {
	net.Conn
	board         *Board
	addr          string
	readDeadline  deadline
	writeDeadline deadline
	once          sync.Once
	closed        chan struct{}

	mu         sync.Mutex // also held while setting a deadline, so that no deadline is set after Close
	delayed    []byte     // data that arrived while the link was cut
	delayedErr error      // read error to return after the delayed data
}

func newConn(raw net.Conn, b *Board, addr string) *conn {
	return &conn{Conn: raw, board: b, addr: addr, readDeadline: newDeadline(), writeDeadline: newDeadline(), closed: make(chan struct{})}
}

// Read implements net.Conn. It blocks while the link is cut.
func (c *conn) Read(p []byte) (int, error) {
	for {
		if err := c.waitUntilHealed(&c.readDeadline); err != nil {
			return 0, err
		}
		if n, err, ok := c.readDelayed(p); ok {
			return n, err
		}
		n, err := c.Conn.Read(p)
		if c.isClosed() {
			return 0, net.ErrClosed
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if cut, _ := c.board.linkState(c.addr); !cut {
			return n, err
		}
		c.bufferDelayed(p[:n], err) // hold the data back, because the link was cut while the read was blocked
	}
}

// Write implements net.Conn. It blocks while the link is cut.
func (c *conn) Write(p []byte) (int, error) {
	if err := c.waitUntilHealed(&c.writeDeadline); err != nil {
		return 0, err
	}
	n, err := c.Conn.Write(p)
	if err != nil && c.isClosed() {
		err = net.ErrClosed
	}
	return n, err
}

// Close closes the local end immediately. If the link is cut, the peer sees the close only after the link heals.
func (c *conn) Close() error {
	err := net.ErrClosed
	c.once.Do(func() {
		c.mu.Lock()
		close(c.closed)
		c.Conn.SetDeadline(time.Unix(1, 0)) // interrupts reads and writes
		c.mu.Unlock()
		c.readDeadline.set(time.Time{})
		c.writeDeadline.set(time.Time{})
		err = nil
		if !c.board.deferCloseIfCut(c.addr, c.Conn) {
			err = c.Conn.Close()
		}
	})
	return err
}

// SetDeadline sets both deadlines.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline sets the read deadline, which also applies to reads that are blocked on a cut link.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return net.ErrClosed
	}
	c.readDeadline.set(t)
	return c.Conn.SetReadDeadline(t)
}

// SetWriteDeadline sets the write deadline, which also applies to writes that are blocked on a cut link.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return net.ErrClosed
	}
	c.writeDeadline.set(t)
	return c.Conn.SetWriteDeadline(t)
}

// waitUntilHealed blocks while the link is cut. It returns an error if the deadline passes or the connection is
// closed.
func (c *conn) waitUntilHealed(d *deadline) error {
	for {
		cut, changed := c.board.linkState(c.addr)
		expired := d.expiredChan()
		switch {
		case c.isClosed():
			return net.ErrClosed
		case isClosedChan(expired):
			return os.ErrDeadlineExceeded
		case !cut:
			return nil
		}
		select {
		case <-changed:
		case <-expired:
		case <-c.closed:
		}
	}
}

func (c *conn) isClosed() bool { return isClosedChan(c.closed) }

func (c *conn) bufferDelayed(p []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delayed, c.delayedErr = append(c.delayed, p...), err
}

// readDelayed copies into p the data that arrived while the link was cut. The boolean is false if neither data nor an
// error is pending.
func (c *conn) readDelayed(p []byte) (int, error, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.delayed) == 0 && c.delayedErr == nil {
		return 0, nil, false
	}
	n := copy(p, c.delayed)
	c.delayed = c.delayed[n:]
	if len(c.delayed) > 0 {
		return n, nil, true
	}
	err := c.delayedErr
	c.delayed, c.delayedErr = nil, nil
	return n, err, true
}

// deadline is an I/O deadline that can be changed while goroutines are waiting on it.
type deadline struct {
	mu      sync.Mutex
	timer   *time.Timer
	expired chan struct{} // closed when the deadline has passed
}

func newDeadline() deadline { return deadline{expired: make(chan struct{})} }

// set changes the deadline, including for goroutines that are already waiting. The zero time means no deadline.
func (d *deadline) set(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil && !d.timer.Stop() {
		<-d.expired // the timer has fired, so wait until it has closed the channel
	}
	d.timer = nil
	passed := isClosedChan(d.expired)
	if left := time.Until(t); t.IsZero() || left > 0 {
		if passed {
			d.expired = make(chan struct{})
		}
		if !t.IsZero() {
			expired := d.expired
			d.timer = time.AfterFunc(left, func() { close(expired) })
		}
		return
	}
	if !passed {
		close(d.expired)
	}
}

func (d *deadline) expiredChan() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.expired
}

func isClosedChan(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
