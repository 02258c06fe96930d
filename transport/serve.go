package transport

import (
	"bufio"
	"context"
	"fmt"
	"sync"
)

// Handler handles messages from other nodes. Its functions may retain the payload.
type Handler struct {
	// Call answers a request. Each call runs in its own goroutine, with at most Limits.Calls
	// at once for each connection. The text of an error is sent back, up to 1 KiB. ctx ends
	// with the connection.
	Call func(ctx context.Context, peerID string, kind byte, payload []byte) (answer []byte, err error)
	// Oneway handles the one-way messages of a connection one at a time, in the order in which they were sent. Later
	// messages are queued. If the queue is full, all other traffic on the connection is blocked too, and after 5 s
	// the sender closes the connection.
	Oneway func(ctx context.Context, peerID string, kind byte, payload []byte)
}

type onewayMessage struct {
	kind    byte
	payload []byte
}

// connServer serves one connection.
type connServer struct {
	conn    *Conn
	handler Handler
	limits  Limits
	buffer  *writeBuffer
	calls   chan struct{} // limits concurrent calls
	oneways chan onewayMessage
	work    sync.WaitGroup
}

// Serve handles the messages of a Peer until the connection is lost, the peer is silent for five seconds, or ctx
// ends. It closes the connection and waits for all handlers. It returns the error that ended the connection, or nil
// if ctx ended.
func Serve(ctx context.Context, conn *Conn, handler Handler, limits Limits) error {
	limits = limits.withDefaults()
	s := &connServer{
		conn:    conn,
		handler: handler,
		limits:  limits,
		buffer:  newWriteBuffer(limits.Buffer),
		calls:   make(chan struct{}, limits.Calls),
		oneways: make(chan onewayMessage, limits.Oneway),
	}
	inner, cancel := context.WithCancelCause(ctx)
	s.work.Go(func() {
		<-inner.Done()
		s.buffer.close()
		conn.Close()
	})
	s.work.Go(func() { cancel(s.buffer.writeTo(conn, nil)) })
	s.work.Go(func() { s.deliverOnewayMessages(inner) })
	cancel(s.readLoop(inner))
	s.work.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(inner)
}

// readLoop handles frames until the connection is lost.
func (s *connServer) readLoop(ctx context.Context) error {
	r := bufio.NewReader(s.conn)
	var buf []byte
	for {
		kind, payload, err := readFrameWithDeadline(s.conn, r, s.limits.maxFramePayload(), buf)
		if err != nil {
			return err
		}
		buf = reuseIfSmall(payload)
		if err := s.dispatch(ctx, kind, payload); err != nil {
			return err
		}
	}
}

func (s *connServer) dispatch(ctx context.Context, frame byte, payload []byte) error {
	switch frame {
	case kindPing:
		_, err := s.buffer.tryPut(appendFrame(nil, kindPong)) // a full buffer needs no pong, because the queued frames prove liveness
		return err
	case kindOneway:
		kind, body, err := splitMessageKind(payload)
		if err != nil {
			return err
		}
		select {
		case s.oneways <- onewayMessage{kind, append([]byte(nil), body...)}:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	case kindCall:
		number, rest, err := splitCallNumber(payload)
		if err != nil {
			return err
		}
		kind, body, err := splitMessageKind(rest)
		if err != nil {
			return err
		}
		return s.startCall(ctx, number, kind, append([]byte(nil), body...))
	}
	return fmt.Errorf("unknown frame (kind %d): the other node runs a newer version", frame)
}

// startCall runs the handler for a call in a new goroutine. If Limits.Calls handlers are already running, it answers
// the remote caller with an error instead. Waiting for a free slot would block all later frames on the connection.
func (s *connServer) startCall(ctx context.Context, number uint64, kind byte, payload []byte) error {
	select {
	case s.calls <- struct{}{}:
	default:
		return s.buffer.put(ctx, encodeResponseFrame(kindError, number, []byte("too many concurrent calls on this connection")))
	}
	s.work.Go(func() {
		defer func() { <-s.calls }()
		answer, err := s.handler.Call(ctx, s.conn.PeerID, kind, payload)
		if err != nil && ctx.Err() != nil {
			return // send no answer, so that the remote caller sees the lost connection and not the handler error that the loss caused
		}
		if err == nil {
			err = s.limits.checkMessageSize(answer)
		}
		frame := kindAnswer
		if err != nil {
			frame, answer = kindError, []byte(sanitizeText(err.Error(), maxErrorText))
		}
		s.buffer.put(ctx, encodeResponseFrame(byte(frame), number, answer)) // fails only if the connection is lost
	})
	return nil
}

// deliverOnewayMessages passes one-way messages to the handler, in order.
func (s *connServer) deliverOnewayMessages(ctx context.Context) {
	for {
		select {
		case m := <-s.oneways:
			s.handler.Oneway(ctx, s.conn.PeerID, m.kind, m.payload)
		case <-ctx.Done():
			return
		}
	}
}
