package gate

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"moniker/sshfront/internal/proxy"
	"moniker/sshfront/internal/scheduler"
)

// ErrProxyHeader is the error of Conn.Read for a PROXY header in the place of the client's version.
// The SSH library would pass over one of version 1, and the balancer would count as the client.
var ErrProxyHeader = errors.New("it sent a PROXY header and is not listed in --proxy-from")

// slotTime is how long a connection keeps a slot at most, once the scheduler has woken it. The work takes a millisecond, but the library
// stops reading while it cannot write.
const slotTime = 100 * time.Millisecond

// Conn is an admitted connection as the SSH library reads and writes it. Until SetDone it
// lets the library work on what has arrived only while the connection has a slot, except for
// the opening, which costs little and follows the slot of the first write. It also notifies the gate when the handshake makes progress.
// After SetDone only the end of the connection waits for the scheduler, so that a crowd that leaves at once
// does not delay raft.
type Conn struct {
	net.Conn
	ctx  context.Context // of the handshake
	gate *Gate
	c    *Connection
	done atomic.Bool

	interrupt sync.Once
	greeted   atomic.Bool                // the server has written its version
	overdue   atomic.Pointer[time.Timer] // takes the slot back; nil while there is none

	opening   opening // used by the reader only
	heard     atomic.Bool
	opened    atomic.Bool
	header    atomic.Bool // the client has sent a PROXY header
	exchanged atomic.Bool // the key exchange is over, and authentication follows
}

// Conn wraps the socket of an admitted connection for its handshake, which ends with ctx.
func (g *Gate) Conn(ctx context.Context, nc net.Conn, c *Connection) *Conn {
	return &Conn{Conn: nc, ctx: ctx, gate: g, c: c}
}

// SetExchanged records that the key exchange is over.
func (c *Conn) SetExchanged() { c.exchanged.Store(true) }

// Exchanged reports whether the key exchange is over.
func (c *Conn) Exchanged() bool { return c.exchanged.Load() }

// SetDone records that the handshake has completed.
func (c *Conn) SetDone() { c.done.Store(true) }

// Read reads what the client sent. The connection keeps its slot until Read is called again:
// in a key exchange, which is the work, the library does that only when it needs more from
// the client.
func (c *Conn) Read(b []byte) (int, error) {
	if c.done.Load() {
		n, err := c.Conn.Read(b)
		if err != nil {
			c.gate.Scheduler.Wait(scheduler.Departure, scheduler.Shared)
		}
		return n, err
	}
	c.release()
	if want := c.opening.want(); want > 0 {
		n, err := c.Conn.Read(b[:min(want, len(b))])
		c.opening.take(b[:n])
		c.opened.Store(c.opening.want() == 0)
		c.heard.Store(len(c.opening.first) > 0)
		if proxy.IsHeader(c.opening.first) {
			c.header.Store(true)
			return 0, ErrProxyHeader
		}
		return n, err
	}
	n, err := c.Conn.Read(b)
	if n > 0 && !c.done.Load() && !c.slot() && !c.done.Load() {
		return 0, net.ErrClosed // if the handshake completed meanwhile, it needs no slot
	}
	return n, err
}

// slot waits for a slot and then for the scheduler, and reports false if the handshake ends first. The slots decide
// which address is next, and the scheduler decides when.
func (c *Conn) slot() bool {
	if !c.gate.slot(c.ctx, c.c) {
		return false
	}
	c.gate.Scheduler.Wait(scheduler.Handshake, scheduler.Shared)
	c.overdue.Store(time.AfterFunc(slotTime, func() { c.gate.release(c.c) }))
	return true
}

func (c *Conn) release() {
	if overdue := c.overdue.Swap(nil); overdue != nil {
		overdue.Stop() // if it has fired, it may not have taken the slot back yet
		c.gate.release(c.c)
	}
}

// Write counts as progress, because the server answers only what was whole and valid. Bytes
// that merely arrive prove nothing. The first write, which is the server's version, waits for a slot,
// so that the openings of a crowd do not all run at once.
func (c *Conn) Write(b []byte) (int, error) {
	if !c.done.Load() && !c.greeted.Swap(true) {
		c.slot() // without one the next read fails, and a refusal needs the version before it
	}
	if !c.done.Load() {
		c.gate.progress(c.c)
	}
	return c.Conn.Write(b)
}

// Refusable reports whether the handshake is to end with a reason that the server sends in clear text: after
// ErrProxyHeader, and if the connection has given way to another before its key exchange.
func (c *Conn) Refusable() bool { return c.header.Load() || c.gate.gaveWayEarly(c.c) }

// Close closes the socket. If the connection is Refusable, it only ends the library's read.
func (c *Conn) Close() error {
	if c.Refusable() {
		c.interrupt.Do(func() { _ = c.SetReadDeadline(time.Now()) }) // once, because the server then reads on
		return nil
	}
	return c.Conn.Close()
}

// Heard reports whether the client has sent a byte.
func (c *Conn) Heard() bool { return c.heard.Load() }

// Stage says, for the log, how far the handshake has come.
func (c *Conn) Stage() string {
	switch {
	case c.exchanged.Load():
		return "it did not authenticate"
	case c.opened.Load():
		return "its key exchange was not finished"
	}
	return "it asked for no key exchange"
}

// opening follows the first bytes of a client: its version (RFC 4253, 4.2), and the packet
// that lists its algorithms (7.1). Neither makes the server work.
type opening struct {
	first  []byte // the beginning of all
	line   []byte // the beginning of the current line
	header []byte // of the packet
	left   int    // bytes of the packet that are to come
	stage  byte   // version, header, packet
}

// LongestOpening is the largest packet that the SSH library accepts, in bytes.
const LongestOpening = 256 << 10

// want returns how many bytes certainly belong to the opening, and 0 when it is over.
func (o *opening) want() int {
	switch o.stage {
	case 0:
		return 1
	case 1:
		return 4 - len(o.header)
	}
	return o.left
}

// take takes in b, which is at most what want returned.
func (o *opening) take(b []byte) {
	o.first = append(o.first, b[:min(len(b), proxy.SignatureBytes-len(o.first))]...)
	for _, c := range b {
		switch o.stage {
		case 0:
			if c != '\n' {
				if len(o.line) < len("SSH-") {
					o.line = append(o.line, c)
				}
				continue
			}
			if bytes.Equal(o.line, []byte("SSH-")) {
				o.stage = 1
			}
			o.line = o.line[:0]
		case 1:
			o.header = append(o.header, c)
			if len(o.header) == 4 {
				o.stage, o.left = 2, int(min(binary.BigEndian.Uint32(o.header), LongestOpening))
			}
		default:
			o.left--
		}
	}
}
