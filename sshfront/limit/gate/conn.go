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

	"moniker/sshfront/limit/scheduler"
)

// ErrUnexpectedProxyHeader is returned by Conn.Read if a PROXY header arrives instead of the client's version string.
// Without this check, the SSH library would skip a version 1 header and the load balancer would be mistaken for the
// client.
var ErrUnexpectedProxyHeader = errors.New("it sent a PROXY header and is not listed in --proxy-from")

// maxSlotHoldTime is how long a connection may hold a handshake slot after the scheduler has woken the connection.
// Normally the SSH library's next read releases the slot after about a millisecond. The limit is needed because the
// library stops reading while a write is blocked, and would then never release the slot.
const maxSlotHoldTime = 100 * time.Millisecond

// Conn wraps an admitted connection for the SSH library. During the handshake, Conn reports progress to the gate, and
// passes input to the library only while the connection holds a slot. Reading the client's version and algorithm
// lists needs no slot, because they are cheap to process and the server's first write has already waited for a slot.
// After SetDone, input is not delayed. Only the connection's teardown then waits for the scheduler, so that a mass
// disconnect does not delay Raft.
type Conn struct {
	net.Conn
	ctx  context.Context // the handshake's context
	gate *Gate
	c    *Connection
	done atomic.Bool

	interrupt sync.Once
	greeted   atomic.Bool                // the server has written its version
	slotTimer atomic.Pointer[time.Timer] // releases a slot that is held too long; nil while no slot is held

	preamble  preambleParser // accessed only by the goroutine that calls Read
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

// Read reads from the client. During the handshake, it acquires a slot when data arrives and holds the slot until the
// next Read. This covers the work of a key exchange, because the library reads again only when it needs more input.
func (c *Conn) Read(b []byte) (int, error) {
	if c.done.Load() {
		n, err := c.Conn.Read(b)
		if err != nil {
			c.gate.Scheduler.Wait(scheduler.Departure, scheduler.SharedQueue)
		}
		return n, err
	}
	c.releaseSlot()
	if want := c.preamble.bytesWanted(); want > 0 {
		n, err := c.Conn.Read(b[:min(want, len(b))])
		c.preamble.consume(b[:n])
		c.opened.Store(c.preamble.bytesWanted() == 0)
		c.heard.Store(len(c.preamble.first) > 0)
		if isProxyHeader(c.preamble.first) {
			c.header.Store(true)
			return 0, ErrUnexpectedProxyHeader
		}
		return n, err
	}
	n, err := c.Conn.Read(b)
	if n > 0 && !c.done.Load() && !c.acquireSlot() && !c.done.Load() {
		return 0, net.ErrClosed // if the handshake completed meanwhile, it needs no slot
	}
	return n, err
}

// acquireSlot waits for a handshake slot and then for the scheduler. It returns false if the handshake ends first.
// The slots determine the order in which addresses are served, and the scheduler determines when the work runs.
func (c *Conn) acquireSlot() bool {
	if !c.gate.acquireSlot(c.ctx, c.c) {
		return false
	}
	c.gate.Scheduler.Wait(scheduler.Handshake, scheduler.SharedQueue)
	c.slotTimer.Store(time.AfterFunc(maxSlotHoldTime, func() { c.gate.release(c.c) }))
	return true
}

func (c *Conn) releaseSlot() {
	if overdue := c.slotTimer.Swap(nil); overdue != nil {
		overdue.Stop() // a timer that has fired may not have released the slot yet
		c.gate.release(c.c)
	}
}

// Write writes to the client and records handshake progress. Writes count as progress and reads do not, because the
// server responds only to complete, valid packets. The first write, which is the server's version, waits for a slot
// so that a burst of handshakes does not start all at once.
func (c *Conn) Write(b []byte) (int, error) {
	if !c.done.Load() && !c.greeted.Swap(true) {
		c.acquireSlot() // write the version even if no slot was granted, because the version must precede a refusal; the next read will fail
	}
	if !c.done.Load() {
		c.gate.recordProgress(c.c)
	}
	return c.Conn.Write(b)
}

// Refusable reports whether the server should end the handshake with an unencrypted disconnect message. This is the
// case after ErrUnexpectedProxyHeader, or if the connection was evicted before its key exchange.
func (c *Conn) Refusable() bool { return c.header.Load() || c.gate.wasEvictedBeforeKeyExchange(c.c) }

// Close closes the socket. If the connection is Refusable, Close only interrupts the library's read, so that the
// server can still send the refusal.
func (c *Conn) Close() error {
	if c.Refusable() {
		// interrupt reading only once, because a second deadline would disturb the server while it drains the socket
		c.interrupt.Do(func() { _ = c.SetReadDeadline(time.Now()) })
		return nil
	}
	return c.Conn.Close()
}

// Heard reports whether the client has sent a byte.
func (c *Conn) Heard() bool { return c.heard.Load() }

// Stage describes how far the handshake got, for log messages.
func (c *Conn) Stage() string {
	switch {
	case c.exchanged.Load():
		return "it did not authenticate"
	case c.opened.Load():
		return "its key exchange was not finished"
	}
	return "it asked for no key exchange"
}

// preambleParser finds the end of a client's preamble, which consists of its version string (RFC 4253, 4.2) and the
// packet that lists its algorithms (7.1). Both are cheap for the server to process.
type preambleParser struct {
	first  []byte // the first bytes of the stream, for detecting a PROXY header
	line   []byte // the beginning of the current line
	header []byte // the packet's length field
	left   int    // bytes of the packet still to be read
	stage  byte   // 0: version, 1: packet length, 2: packet body
}

// LongestOpening is the largest packet that the SSH library accepts, in bytes.
const LongestOpening = 256 << 10

// bytesWanted returns how many more bytes can be read without passing the end of the preamble. It returns 0 once the
// preamble is complete.
func (p *preambleParser) bytesWanted() int {
	switch p.stage {
	case 0:
		return 1
	case 1:
		return 4 - len(p.header)
	}
	return p.left
}

// consume advances the parser over b, which must be no longer than bytesWanted.
func (p *preambleParser) consume(b []byte) {
	p.first = append(p.first, b[:min(len(b), proxySignatureBytes-len(p.first))]...)
	for _, c := range b {
		switch p.stage {
		case 0:
			if c != '\n' {
				if len(p.line) < len("SSH-") {
					p.line = append(p.line, c)
				}
				continue
			}
			if bytes.Equal(p.line, []byte("SSH-")) {
				p.stage = 1
			}
			p.line = p.line[:0]
		case 1:
			p.header = append(p.header, c)
			if len(p.header) == 4 {
				p.stage, p.left = 2, int(min(binary.BigEndian.Uint32(p.header), LongestOpening))
			}
		default:
			p.left--
		}
	}
}
