package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. The network's mutex protects all its fields.
type conn struct {
	net           *Net
	local, remote Addr
	in, out       *stream
	accepted      bool  // this is the server end
	err           error // why this end is closed: net.ErrClosed, or a reset
	readDeadline  deadline
	writeDeadline deadline
}

// stream is one direction of a connection, with the data in flight and the received data.
type stream struct {
	net                *Net
	from, to           string
	reader             *conn
	inFlight           []packet
	lastDue            time.Time
	timer              *time.Timer
	stall              *Stall // holds back the packets in flight; may be nil
	packetsBeforeStall int    // packets that are still delivered before the stall takes effect
	received           []byte
	ended              bool      // the end of the stream was received
	ready              sync.Cond // uses the network's mutex as its lock
}

type packet struct {
	data  []byte
	due   time.Time // delivery time; zero means as soon as the link is open
	end   bool
	reset bool
}

type deadline struct {
	passed bool
	timer  *time.Timer
}

func (n *Net) newConnPairLocked(d direction, local, remote Addr) (near, far *conn) {
	there := &stream{net: n, from: d.from, to: d.to}
	back := &stream{net: n, from: d.to, to: d.from}
	there.ready.L, back.ready.L = &n.mu, &n.mu
	near = &conn{net: n, local: local, remote: remote, in: back, out: there}
	far = &conn{net: n, local: remote, remote: local, in: there, out: back, accepted: true}
	there.reader, back.reader = far, near
	n.conns[near] = struct{}{}
	n.conns[far] = struct{}{}
	return near, far
}

// Read returns received data, blocking until some is available.
func (c *conn) Read(p []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		switch {
		case c.err == net.ErrClosed:
			return 0, c.opError("read", c.err)
		case c.readDeadline.passed:
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case len(p) == 0:
			return 0, nil
		case len(c.in.received) > 0:
			k := copy(p, c.in.received)
			c.in.received = c.in.received[k:]
			if len(c.in.received) == 0 {
				c.in.received = nil
			}
			return k, nil
		case c.err != nil:
			return 0, c.opError("read", c.err)
		case c.in.ended:
			return 0, io.EOF
		}
		c.in.ready.Wait()
	}
}

// Write sends a copy of p and never blocks.
func (c *conn) Write(p []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.err != nil {
		return 0, c.opError("write", c.err)
	}
	if c.writeDeadline.passed {
		return 0, c.opError("write", os.ErrDeadlineExceeded)
	}
	if len(p) > 0 {
		c.out.sendLocked(packet{data: append([]byte(nil), p...)})
	}
	return len(p), nil
}

// Close closes both directions. Data that was written before still arrives.
func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.err == net.ErrClosed {
		return c.opError("close", net.ErrClosed)
	}
	reset := c.err != nil
	c.failLocked(net.ErrClosed)
	if !reset {
		c.out.sendLocked(packet{end: true})
	}
	return nil
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "memnet", Source: c.local, Addr: c.remote, Err: err}
}

// failLocked closes this end, so that reads and writes return err.
func (c *conn) failLocked(err error) {
	if c.err == nil || err == net.ErrClosed {
		c.err = err
	}
	c.readDeadline.stop()
	c.writeDeadline.stop()
	c.in.ready.Broadcast()
}

// removeFinishedLocked removes the connection from the network if both ends are closed and no
// data is in flight.
func (c *conn) removeFinishedLocked() {
	other := c.out.reader
	if c.err != nil && other.err != nil && len(c.out.inFlight) == 0 && len(c.in.inFlight) == 0 {
		delete(c.net.conns, c)
		delete(c.net.conns, other)
	}
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error { return c.setDeadline(&c.readDeadline, t) }

func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(&c.writeDeadline, t) }

func (c *conn) setDeadline(d *deadline, t time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.err == net.ErrClosed {
		return c.opError("set", net.ErrClosed)
	}
	d.stop()
	d.passed = false
	if t.IsZero() {
		return nil
	}
	left := time.Until(t)
	if left <= 0 {
		d.passed = true
		c.in.ready.Broadcast()
		return nil
	}
	var timer *time.Timer
	timer = time.AfterFunc(left, func() {
		c.net.mu.Lock()
		defer c.net.mu.Unlock()
		if d.timer == timer {
			d.passed = true
			c.in.ready.Broadcast()
		}
	})
	d.timer = timer
	return nil
}

func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
}

// sendLocked sends a packet, and delivers it at once if possible.
func (h *stream) sendLocked(p packet) {
	latency := h.net.links[direction{h.from, h.to}].latency
	if latency > 0 || !h.lastDue.IsZero() {
		p.due = time.Now().Add(latency)
		if p.due.Before(h.lastDue) {
			p.due = h.lastDue
		}
		h.lastDue = p.due
	}
	h.inFlight = append(h.inFlight, p)
	h.maybeStallLocked()
	h.deliverLocked()
}

// deliverLocked delivers the packets that are due, in order, unless the link is cut or the stream
// is stalled. A timer delivers the rest.
func (h *stream) deliverLocked() {
	if h.net.links[direction{h.from, h.to}].cut {
		return
	}
	for len(h.inFlight) > 0 {
		p := h.inFlight[0]
		if wait := time.Until(p.due); !p.due.IsZero() && wait > 0 {
			h.deliverLaterLocked(wait)
			return
		}
		if h.stall != nil {
			if h.packetsBeforeStall == 0 {
				return
			}
			h.packetsBeforeStall--
		}
		h.inFlight = h.inFlight[1:]
		h.receiveLocked(p)
	}
	h.reader.removeFinishedLocked()
}

func (h *stream) deliverLaterLocked(d time.Duration) {
	if h.timer != nil {
		h.timer.Stop()
	}
	h.timer = time.AfterFunc(d, func() {
		h.net.mu.Lock()
		defer h.net.mu.Unlock()
		h.deliverLocked()
	})
}

func (h *stream) receiveLocked(p packet) {
	c := h.reader
	switch {
	case p.reset:
		if c.err == nil {
			c.failLocked(syscall.ECONNRESET)
		}
	case c.err != nil:
		if len(p.data) > 0 { // like TCP, send a reset when data arrives at a closed end
			c.out.sendLocked(packet{reset: true})
		}
	case p.end:
		h.ended = true
	default:
		h.received = append(h.received, p.data...)
	}
	h.ready.Broadcast()
}
