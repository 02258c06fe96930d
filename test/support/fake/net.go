package fake

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
)

// Listener accepts connections in memory, for tests in virtual time. Its connections have TCP
// addresses, so that bans of networks apply to them.
type Listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// Listen returns an open Listener.
func Listen() *Listener { return &Listener{conns: make(chan net.Conn), closed: make(chan struct{})} }

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (*Listener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 22} }

// Dial returns the client's end of a new connection that comes from an address.
func (l *Listener) Dial(from netip.Addr) (*Conn, error) {
	up, down := newStream(), newStream()
	client := net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 50000))
	select {
	case l.conns <- &Conn{in: up, out: down, local: l.Addr(), remote: client}:
		return &Conn{in: down, out: up, local: client, remote: l.Addr()}, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Conn is one end of an in-memory connection. Its writes never block. The SSH library holds a mutex while it writes,
// so a blocked write would leave other goroutines waiting for that mutex, which stops virtual time from advancing.
type Conn struct {
	in, out       *stream
	local, remote net.Addr
}

// stream is one direction of a connection.
type stream struct {
	changed   sync.Cond // its lock guards the other fields
	data      bytes.Buffer
	ended     bool // the writing end is closed
	closed    bool // the reading end is closed
	suspended bool
	deadline  time.Time
	timer     *time.Timer // wakes the reader at the deadline
}

func newStream() *stream { return &stream{changed: sync.Cond{L: new(sync.Mutex)}} }

func (s *stream) update(f func()) {
	s.changed.L.Lock()
	defer s.changed.L.Unlock()
	f()
	s.changed.Broadcast()
}

// Suspend blocks Read, as if the process were stopped, until Suspend is called with false.
func (c *Conn) Suspend(on bool) { c.in.update(func() { c.in.suspended = on }) }

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	s := c.in
	s.changed.L.Lock()
	defer s.changed.L.Unlock()
	for ; ; s.changed.Wait() {
		switch {
		case s.closed:
			return 0, net.ErrClosed
		case !s.deadline.IsZero() && !time.Now().Before(s.deadline):
			return 0, os.ErrDeadlineExceeded
		case s.suspended:
		case s.data.Len() > 0:
			return s.data.Read(p)
		case s.ended:
			return 0, io.EOF
		}
	}
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (n int, err error) {
	c.out.update(func() {
		err = net.ErrClosed
		if !c.out.ended {
			n, err = c.out.data.Write(p)
		}
	})
	return n, err
}

// Close implements net.Conn. The other end can still read what was written.
func (c *Conn) Close() error {
	c.in.update(func() { c.in.closed = true })
	c.out.update(func() { c.out.ended = true })
	return nil
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetWriteDeadline implements net.Conn. It has no effect, because no write waits.
func (*Conn) SetWriteDeadline(time.Time) error { return nil }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	s := c.in
	s.update(func() {
		if s.timer != nil {
			s.timer.Stop()
		}
		s.deadline = t
		// A timer that is already due can crash the race detector in virtual time.
		if time.Until(t) > 0 {
			s.timer = time.AfterFunc(time.Until(t), func() { s.update(func() {}) })
		}
	})
	return nil
}
