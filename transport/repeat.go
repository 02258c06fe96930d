package transport

import (
	"bytes"
	"fmt"
	"net"
	"slices"
)

// Frame kinds of a RepeatConn.
const (
	frameData   = 1
	frameRepeat = 2 // stands for the payload of the last frameData
)

// maxRepeatPayload makes a frame fit one TLS record.
const maxRepeatPayload = 16<<10 - frameHeader

// RepeatConn is a connection that sends only a frame's header for a write that equals the previous write. Both ends must
// use it. One goroutine may read while another writes. After an error, even a timeout, the connection must be closed.
type RepeatConn struct {
	net.Conn
	sent     []byte // payload of the last frameData that was written
	received []byte // payload of the last frameData that was read
	unread   []byte // the part of received that Read has yet to return
	buffer   []byte // memory for ReadFrame
}

// NewRepeatConn wraps conn.
func NewRepeatConn(conn net.Conn) *RepeatConn { return &RepeatConn{Conn: conn} }

// Write implements io.Writer.
func (c *RepeatConn) Write(b []byte) (written int, err error) {
	for chunk := range slices.Chunk(b, maxRepeatPayload) {
		if bytes.Equal(chunk, c.sent) {
			err = WriteFrame(c.Conn, frameRepeat, nil)
		} else {
			c.sent = append(c.sent[:0], chunk...)
			err = WriteFrame(c.Conn, frameData, chunk)
		}
		if err != nil {
			return written, err
		}
		written += len(chunk)
	}
	return written, nil
}

// Read implements io.Reader.
func (c *RepeatConn) Read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		if err := c.readFrame(); err != nil {
			return 0, err
		}
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *RepeatConn) readFrame() error {
	kind, payload, err := ReadFrame(c.Conn, maxRepeatPayload, c.buffer)
	if err != nil {
		return err
	}
	c.buffer = payload
	if kind == frameData {
		c.received = append(c.received[:0], payload...)
	}
	if (kind != frameData && kind != frameRepeat) || len(c.received) == 0 {
		return fmt.Errorf("invalid frame of kind %d: the other side uses another protocol", kind)
	}
	c.unread = c.received
	return nil
}
