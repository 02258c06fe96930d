package switchboard

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// conn is a connection that was dialled to addr. While addr is cut, reads and writes wait for
// the heal, their deadline or Close.
type conn struct {
	net.Conn
	board   *Board
	addr    string
	readBy  deadline
	writeBy deadline
	once    sync.Once
	closed  chan struct{}

	mu      sync.Mutex // also held to set a deadline, so that none is set after Close
	held    []byte     // data that arrived while the link was cut
	heldErr error      // the error after this data
}

func newConn(raw net.Conn, b *Board, addr string) *conn {
	return &conn{Conn: raw, board: b, addr: addr, readBy: newDeadline(), writeBy: newDeadline(), closed: make(chan struct{})}
}

// Read returns data that has arrived, but waits while the link is cut.
func (c *conn) Read(p []byte) (int, error) {
	for {
		if err := c.pass(&c.readBy); err != nil {
			return 0, err
		}
		if n, err, was := c.takeHeld(p); was {
			return n, err
		}
		n, err := c.Conn.Read(p)
		if c.isClosed() {
			return 0, net.ErrClosed
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if cut, _ := c.board.look(c.addr); !cut {
			return n, err
		}
		c.hold(p[:n], err) // the link was cut before the data arrived
	}
}

// Write sends p, but waits while the link is cut.
func (c *conn) Write(p []byte) (int, error) {
	if err := c.pass(&c.writeBy); err != nil {
		return 0, err
	}
	n, err := c.Conn.Write(p)
	if err != nil && c.isClosed() {
		err = net.ErrClosed
	}
	return n, err
}

// Close closes this end at once. While the link is cut, the other end does not notice it.
func (c *conn) Close() error {
	err := net.ErrClosed
	c.once.Do(func() {
		c.mu.Lock()
		close(c.closed)
		c.Conn.SetDeadline(time.Unix(1, 0)) // interrupts reads and writes
		c.mu.Unlock()
		c.readBy.set(time.Time{})
		c.writeBy.set(time.Time{})
		err = nil
		if !c.board.part(c.addr, c.Conn) {
			err = c.Conn.Close()
		}
	})
	return err
}

// SetDeadline sets both deadlines.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline also applies to reads that wait for a heal.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return net.ErrClosed
	}
	c.readBy.set(t)
	return c.Conn.SetReadDeadline(t)
}

// SetWriteDeadline also applies to writes that wait for a heal.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return net.ErrClosed
	}
	c.writeBy.set(t)
	return c.Conn.SetWriteDeadline(t)
}

// pass waits until the link is not cut.
func (c *conn) pass(d *deadline) error {
	for {
		cut, changed := c.board.look(c.addr)
		over := d.wait()
		switch {
		case c.isClosed():
			return net.ErrClosed
		case isOver(over):
			return os.ErrDeadlineExceeded
		case !cut:
			return nil
		}
		select {
		case <-changed:
		case <-over:
		case <-c.closed:
		}
	}
}

func (c *conn) isClosed() bool { return isOver(c.closed) }

func (c *conn) hold(p []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held, c.heldErr = append(c.held, p...), err
}

// takeHeld returns data that was held. The result is false if there is none.
func (c *conn) takeHeld(p []byte) (int, error, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.held) == 0 && c.heldErr == nil {
		return 0, nil, false
	}
	n := copy(p, c.held)
	c.held = c.held[n:]
	if len(c.held) > 0 {
		return n, nil, true
	}
	err := c.heldErr
	c.held, c.heldErr = nil, nil
	return n, err, true
}

// deadline can be changed while goroutines wait for it.
type deadline struct {
	mu    sync.Mutex
	timer *time.Timer
	over  chan struct{} // closed when the deadline has passed
}

func newDeadline() deadline { return deadline{over: make(chan struct{})} }

// set changes the deadline, also for goroutines that are waiting. The zero time means never.
func (d *deadline) set(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil && !d.timer.Stop() {
		<-d.over // the timer is about to close it
	}
	d.timer = nil
	passed := isOver(d.over)
	if left := time.Until(t); t.IsZero() || left > 0 {
		if passed {
			d.over = make(chan struct{})
		}
		if !t.IsZero() {
			over := d.over
			d.timer = time.AfterFunc(left, func() { close(over) })
		}
		return
	}
	if !passed {
		close(d.over)
	}
}

func (d *deadline) wait() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.over
}

func isOver(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
