package fronttest

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"
)

// transitConn delivers each write after a constant delay, in order. Close discards the data in flight.
type transitConn struct {
	net.Conn
	delay    time.Duration
	inFlight chan packet
	closed   <-chan struct{}
	stop     func()
	running  sync.WaitGroup
}

type packet struct {
	data    []byte
	arrives time.Time
}

func newTransitConn(nc net.Conn, delay time.Duration) *transitConn {
	ctx, stop := context.WithCancel(context.Background())
	c := &transitConn{Conn: nc, delay: delay, inFlight: make(chan packet, 1000), closed: ctx.Done(), stop: stop}
	c.running.Go(c.deliver)
	return c
}

func (c *transitConn) deliver() {
	for {
		var p packet
		select {
		case p = <-c.inFlight:
		case <-c.closed:
			return
		}
		select {
		case <-time.After(time.Until(p.arrives)):
			_, _ = c.Conn.Write(p.data) // the error is ignored, because Read reports a broken connection
		case <-c.closed:
			return
		}
	}
}

func (c *transitConn) Write(p []byte) (int, error) {
	select {
	case c.inFlight <- packet{bytes.Clone(p), time.Now().Add(c.delay)}:
		return len(p), nil
	case <-c.closed:
		return 0, net.ErrClosed
	}
}

func (c *transitConn) Close() error {
	defer c.running.Wait()
	c.stop()
	return c.Conn.Close()
}
