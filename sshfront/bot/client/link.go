package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"
)

const (
	helloTimeout = 15 * time.Second // how long to wait for the response to hello
	maxLine      = 16 << 20
)

var errNoAnswer = errors.New("does not answer")

// link is a connection to one node, from the dial on. It changes nothing in the client, so several links can compete.
// Its methods must not be called concurrently.
type link struct {
	node   string
	ctx    context.Context // ends with the link; its cause is the reason
	cancel context.CancelCauseFunc
	timer  *time.Timer

	conn   io.ReadWriteCloser // valid once dialed is closed
	dialed chan struct{}
	hello  chan []byte
	spoke  chan struct{} // closed when the first event is available
	events chan Event
}

// openLink dials a node in the background. The client therefore never waits for a Config.Dial that ignores its context,
// except when Run returns.
func (l *reconnectLoop) openLink(node string) *link {
	k := &link{node: node, dialed: make(chan struct{}), hello: make(chan []byte, 1), spoke: make(chan struct{}), events: make(chan Event)}
	k.ctx, k.cancel = context.WithCancelCause(l.ctx)
	l.running.Go(func() {
		conn, err := l.config.Dial(k.ctx, node)
		if err != nil {
			k.cancel(err)
			return
		}
		k.conn = conn
		close(k.dialed)
		l.running.Go(func() { k.cancel(k.readEvents()) })
		<-k.ctx.Done()
		conn.Close()
	})
	return k
}

// awaitAnswer waits until the node has answered, the link has failed, or ctx has ended.
//
// A login creates a session, which counts against the user's limit. A pinger exists only after an SSH handshake, so it
// logs in only when it has been chosen. Other connections, such as an ssh subprocess, show no answer before the hello.
func (k *link) awaitAnswer(ctx context.Context, hello []byte) error {
	if err := k.await(ctx, k.dialed); err != nil {
		return err
	}
	if _, is := k.conn.(pinger); is {
		return nil
	}
	k.sendHello(hello, helloTimeout)
	return k.await(ctx, k.spoke)
}

func (k *link) await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-k.ctx.Done():
		return context.Cause(k.ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sendHello starts the login, and sets the link's timeout. It must be called only once.
func (k *link) sendHello(hello []byte, timeout time.Duration) {
	k.setTimeout(timeout, errNoAnswer)
	k.hello <- hello
}

// readEvents writes the hello, and then passes on the node's events until the link ends. It returns the reason.
func (k *link) readEvents() error {
	select {
	case hello := <-k.hello:
		_, _ = k.conn.Write(hello) // after an error, the next read fails too
	case <-k.ctx.Done():
		return nil
	}
	lines := bufio.NewScanner(k.conn)
	lines.Buffer(nil, maxLine)
	for first := true; lines.Scan(); first = false {
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); errors.As(err, new(*json.SyntaxError)) {
			return errors.New("the connection has ended within a line")
		} // type mismatches are ignored because they come from fields added in later releases
		if first {
			close(k.spoke)
		}
		select {
		case k.events <- e:
		case <-k.ctx.Done():
			return nil
		}
	}
	return cmp.Or(lines.Err(), errors.New("the connection has ended"))
}

// setTimeout ends the link with the given reason after d, unless clearTimeout is called first.
func (k *link) setTimeout(d time.Duration, reason error) {
	k.clearTimeout()
	k.timer = time.AfterFunc(d, func() { k.cancel(reason) })
}

func (k *link) clearTimeout() {
	if k.timer != nil {
		k.timer.Stop()
	}
}

// Close ends the link. It does not wait until the connection is closed.
func (k *link) Close() error {
	k.clearTimeout()
	k.cancel(nil)
	return nil
}
