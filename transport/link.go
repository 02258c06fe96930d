package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// link is a single connection of a Peer, with its pending calls.
type link struct {
	conn   *Conn
	limits Limits
	buffer *writeBuffer
	lost   chan struct{} // closed when the connection is lost

	mu             sync.Mutex
	err            error // why the connection was lost
	received       bool  // at least one frame has arrived
	lastCallNumber uint64
	pending        map[uint64]chan callResult
}

type callResult struct {
	answer []byte
	err    error
}

func newLink(conn *Conn, limits Limits) *link {
	return &link{
		conn:    conn,
		limits:  limits,
		buffer:  newWriteBuffer(limits.Buffer),
		lost:    make(chan struct{}),
		pending: make(map[uint64]chan callResult),
	}
}

// run transfers frames until the connection is lost or ctx ends. It returns after all calls
// have failed and its goroutines have ended.
func (l *link) run(ctx context.Context) {
	var children sync.WaitGroup
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	children.Go(func() { l.fail(l.readLoop()) })
	children.Go(func() {
		if err := l.buffer.writeTo(l.conn, ticker.C); err != nil {
			l.fail(err)
		}
	})
	select {
	case <-l.lost:
	case <-ctx.Done():
		l.fail(ErrClosed)
	}
	l.conn.Close()
	children.Wait()
}

// fail marks the link as lost and fails all pending calls. Only the first cause is recorded.
func (l *link) fail(cause error) {
	l.mu.Lock()
	if l.err != nil {
		l.mu.Unlock()
		return
	}
	l.err = fmt.Errorf("%w: %w", ErrConnLost, cause)
	pending := l.pending
	l.pending = nil
	close(l.lost)
	l.mu.Unlock()
	l.buffer.close()
	for _, answer := range pending {
		answer <- callResult{err: l.err} // never blocks, because each channel is buffered for its single result
	}
}

// readLoop handles responses until the connection is lost or has been silent for too long.
func (l *link) readLoop() error {
	r := bufio.NewReader(l.conn)
	var buf []byte
	for {
		kind, payload, err := readFrameWithDeadline(l.conn, r, l.limits.maxFramePayload(), buf)
		if err != nil {
			return err
		}
		buf = reuseIfSmall(payload)
		if err := l.handleFrame(kind, payload); err != nil {
			return err
		}
	}
}

func (l *link) handleFrame(kind byte, payload []byte) error {
	var number uint64
	var err error
	if kind == kindAnswer || kind == kindError {
		if number, payload, err = splitCallNumber(payload); err != nil {
			return err
		}
	}
	l.mu.Lock()
	l.received = true
	answer := l.pending[number] // nil for a pong, which has no call number and is looked up as 0
	delete(l.pending, number)
	l.mu.Unlock()
	switch {
	case answer == nil: // a pong, or the call was cancelled
	case kind == kindAnswer:
		answer <- callResult{answer: append([]byte(nil), payload...)}
	default:
		answer <- callResult{err: &RemoteError{Text: sanitizeText(string(payload), maxErrorText)}}
	}
	return nil
}

// call sends one call and waits for its answer.
func (l *link) call(ctx context.Context, kind byte, payload []byte) ([]byte, error) {
	number, answer, err := l.registerCall()
	if err != nil {
		return nil, err
	}
	if err := l.buffer.put(ctx, encodeCallFrame(number, kind, payload)); err != nil {
		l.cancelCall(number)
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	select {
	case r := <-answer:
		return r.answer, r.err
	case <-ctx.Done():
		l.cancelCall(number)
		return nil, ctx.Err()
	}
}

func (l *link) registerCall() (number uint64, answer chan callResult, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return 0, nil, fmt.Errorf("%w: %w", ErrUnreachable, l.err)
	}
	l.lastCallNumber++
	answer = make(chan callResult, 1)
	l.pending[l.lastCallNumber] = answer
	return l.lastCallNumber, answer, nil
}

func (l *link) cancelCall(number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.pending, number)
}

func (l *link) status() (received bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.received, l.err
}

// readFrameWithDeadline reads a frame, which must arrive within silenceTimeout. It sets a new deadline
// only if the reader needs more data from the connection.
func readFrameWithDeadline(conn *Conn, r *bufio.Reader, max int, buf []byte) (byte, []byte, error) {
	if !hasBufferedFrame(r) {
		if err := conn.SetReadDeadline(time.Now().Add(silenceTimeout)); err != nil {
			return 0, nil, err
		}
	}
	kind, payload, err := ReadFrame(r, max, buf)
	if err == io.EOF {
		err = errors.New("the other side closed the connection")
	}
	return kind, payload, err
}

// hasBufferedFrame reports whether the reader has already buffered a whole frame.
func hasBufferedFrame(r *bufio.Reader) bool {
	if r.Buffered() < frameHeader {
		return false
	}
	h, err := r.Peek(4)
	return err == nil && int64(r.Buffered()) >= 4+(int64(h[0])<<24|int64(h[1])<<16|int64(h[2])<<8|int64(h[3]))
}

// reuseIfSmall returns b for reuse, or nil if it uses a lot of memory.
func reuseIfSmall(b []byte) []byte {
	if cap(b) > 256<<10 {
		return nil
	}
	return b
}
