package transport

import (
	"context"
	"net"
	"sync"
)

// layerBacklog is the maximum number of connections that wait for Accept. Further ones are
// closed.
const layerBacklog = 64

// Layer exposes the incoming connections of one protocol as a net.Listener. Raft's network transport uses it.
type Layer struct {
	// Greet, if set, is called with each connection opened by another node, before Accept
	// returns it. If it returns an error, the connection is closed. It runs in its own
	// goroutine and must return soon after ctx ends. Set it before Run.
	Greet func(ctx context.Context, conn *Conn) error

	port   *Port
	proto  string
	conns  chan *Conn
	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	once   sync.Once
}

func newLayer(p *Port, proto string) *Layer {
	ctx, cancel := context.WithCancel(context.Background())
	return &Layer{port: p, proto: proto, conns: make(chan *Conn, layerBacklog), ctx: ctx, cancel: cancel}
}

// Accept waits for the next connection, which is a *Conn. After Close, or when the port has
// stopped, it returns net.ErrClosed.
func (l *Layer) Accept() (net.Conn, error) {
	if l.ctx.Err() == nil {
		select {
		case c := <-l.conns:
			return c, nil
		case <-l.ctx.Done():
		}
	}
	return nil, &net.OpError{Op: "accept", Net: l.proto, Addr: l.Addr(), Err: net.ErrClosed}
}

// Addr returns the port's address.
func (l *Layer) Addr() net.Addr { return l.port.Addr() }

// Close unblocks Accept, and closes the connections that have not been accepted yet. Accepted connections stay open.
func (l *Layer) Close() error {
	l.once.Do(func() {
		l.cancel()
		for {
			select {
			case c := <-l.conns:
				c.Close()
			default:
				return
			}
		}
	})
	return nil
}

// deliver runs the Greet callback on a connection and then adds the connection to the accept queue without blocking.
// A connection that is queued while the layer is closing stays open until the port stops.
func (l *Layer) deliver(ctx context.Context, conn *Conn) {
	if l.Greet != nil {
		if err := l.Greet(ctx, conn); err != nil {
			conn.Close()
			return
		}
	}
	if l.ctx.Err() == nil {
		select {
		case l.conns <- conn:
			return
		default:
		}
	}
	conn.Close()
}
