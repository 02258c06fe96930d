package transport

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Peer sends calls and one-way messages to one node. It uses one connection, which is opened
// when it is first needed. After a failure, Peer waits from 50 ms up to 1 s before it dials
// again. It sends a ping each second. If the node is silent for 5 s, the connection is closed.
// All methods are safe for concurrent use.
type Peer struct {
	dial   func(ctx context.Context) (*Conn, error)
	limits Limits
	slots  chan struct{} // limits the calls in flight
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup

	mu       sync.Mutex
	closed   bool
	link     *link
	attempt  *dialAttempt
	backoff  time.Duration
	nextDial time.Time // time of the next attempt
	connects uint64
}

// dialAttempt is one attempt to connect. All callers that wait for a connection share it.
type dialAttempt struct {
	done chan struct{}
	link *link
	err  error
}

// NewPeer returns a Peer with the default limits. The Peer calls dial when it needs a connection. Dials never
// overlap, and each has a timeout of 5 s.
func NewPeer(dial func(ctx context.Context) (*Conn, error)) *Peer {
	return NewPeerLimits(dial, Limits{})
}

// NewPeerLimits returns a Peer that uses the given limits and calls dial when it needs a connection. The remote
// node's limits should be at least as large.
func NewPeerLimits(dial func(ctx context.Context) (*Conn, error), limits Limits) *Peer {
	limits = limits.withDefaults()
	ctx, cancel := context.WithCancel(context.Background())
	return &Peer{dial: dial, limits: limits, slots: make(chan struct{}, limits.Calls), ctx: ctx, cancel: cancel}
}

// Call sends a request and returns its answer. If too many calls are in flight, it waits until
// one of them ends. It never waits longer than ctx.
//
// The error indicates whether the call was executed. A *RemoteError comes from the remote handler. ErrUnreachable,
// ErrTooLarge and ErrClosed mean that the call was not sent. After any other error, such as ErrConnLost or a context
// error, the call may have been executed.
func (p *Peer) Call(ctx context.Context, kind byte, payload []byte) ([]byte, error) {
	if err := p.limits.checkMessageSize(payload); err != nil {
		return nil, err
	}
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-p.ctx.Done():
		return nil, ErrClosed
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: too many calls in flight: %w", ErrUnreachable, ctx.Err())
	}
	l, err := p.waitForLink(ctx)
	if err != nil {
		return nil, err
	}
	return l.call(ctx, kind, payload)
}

// Send sends a one-way message. Messages are handled in the order of sending. Send waits for a
// connection and for room in the buffer, but never longer than ctx. A nil result does not mean
// that the message arrives: messages can be lost with the connection. See Connects.
func (p *Peer) Send(ctx context.Context, kind byte, payload []byte) error {
	if err := p.limits.checkMessageSize(payload); err != nil {
		return err
	}
	l, err := p.waitForLink(ctx)
	if err != nil {
		return err
	}
	if err := l.buffer.put(ctx, encodeOnewayFrame(kind, payload)); err != nil {
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return nil
}

// Connects returns how many connections the Peer has established so far. If the count has increased since a call to
// Send, that message may have been lost with its connection.
func (p *Peer) Connects() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connects
}

// Close closes the connection, fails all pending calls, and returns after all goroutines of
// the Peer have ended. Callers of Call may return slightly later.
func (p *Peer) Close() error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.cancel()
	p.work.Wait()
	return nil
}

// waitForLink returns the current connection, or waits for the current attempt to connect.
func (p *Peer) waitForLink(ctx context.Context) (*link, error) {
	l, a, err := p.linkOrDialAttempt()
	if l != nil || err != nil {
		return l, err
	}
	select {
	case <-a.done:
		if a.err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnreachable, a.err)
		}
		return a.link, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, ctx.Err())
	}
}

// linkOrDialAttempt returns the open connection or the attempt to connect. It starts an attempt if there
// is neither.
func (p *Peer) linkOrDialAttempt() (*link, *dialAttempt, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, nil, ErrClosed
	}
	if p.link != nil {
		if _, lost := p.link.status(); lost == nil {
			return p.link, nil, nil
		}
	}
	if p.attempt == nil {
		a := &dialAttempt{done: make(chan struct{})}
		p.attempt = a
		previous := p.link
		p.work.Go(func() { p.connect(a, previous) })
	}
	return nil, p.attempt, nil
}

// connect makes one dial attempt and, on success, runs the connection until it is lost. If the connection ends
// without receiving any data, the backoff grows as it does after a failed dial. Without this rule, a node that
// accepts and immediately closes connections would be redialled in a tight loop.
func (p *Peer) connect(a *dialAttempt, previous *link) {
	if previous != nil {
		received, _ := previous.status()
		p.mu.Lock()
		p.setBackoffLocked(received)
		p.mu.Unlock()
	}
	conn, err := p.dialAfterBackoff()
	p.mu.Lock()
	p.attempt = nil
	if err == nil {
		a.link = newLink(conn, p.limits)
		p.link = a.link
		p.connects++
	} else {
		a.err = err
		p.link = nil
		p.setBackoffLocked(false)
	}
	p.mu.Unlock()
	close(a.done)
	if err == nil {
		a.link.run(p.ctx)
	}
}

// setBackoffLocked sets the pause before the next attempt.
func (p *Peer) setBackoffLocked(succeeded bool) {
	if succeeded {
		p.backoff = 0
		return
	}
	p.backoff = min(max(2*p.backoff, backoffMin), backoffMax)
	p.nextDial = time.Now().Add(p.backoff)
}

func (p *Peer) dialAfterBackoff() (*Conn, error) {
	p.mu.Lock()
	pause := time.Duration(0)
	if p.backoff > 0 {
		pause = time.Until(p.nextDial)
	}
	p.mu.Unlock()
	if pause > 0 {
		timer := time.NewTimer(pause)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-p.ctx.Done():
			return nil, ErrClosed
		}
	}
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout)
	defer cancel()
	return p.dial(ctx)
}
