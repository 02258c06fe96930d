package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// reconnectLoop holds the state that Run keeps across connections. The goroutine that calls Run owns it.
type reconnectLoop struct {
	*Client
	ctx     context.Context // the argument of Run
	running sync.WaitGroup  // the goroutines of all links

	nick, after   string
	abandoned     string    // the session that may still run a request, until the next login has ended it
	lastNode      string    // the node that served the client last
	slowNodes     []string  // the nodes that have let a short login time out since then
	nextRound     time.Time // earliest start of the next round of connection attempts
	admitted      bool      // the client has logged in at least once
	errorReported bool      // the last call to Config.Trouble reported an error
	waitReported  bool      // ErrWaiting was reported since a node was last usable
	gapSince      time.Time // when the current search for missed messages began
}

// errQuit makes Run return after a "quit" request.
var errQuit = errors.New("the program has quit")

// Run connects the client and reconnects as needed. It must be called only once. It returns nil when ctx is done or
// after a "quit" request. It returns an *Error if the user is permanently refused. If no node accepts the first
// login, it returns the errors of all nodes.
func (c *Client) Run(ctx context.Context) error {
	l := reconnectLoop{Client: c, ctx: ctx, nick: c.config.Nick, after: c.config.After}
	defer l.running.Wait()
	defer c.stop()
	for {
		r := l.beginRound(ctx)
		err := l.serveRound(r)
		switch {
		case ctx.Err() != nil, err == errQuit:
			return nil
		case l.isPermanentError(err), !l.reconnects():
			return cmp.Or(err, errors.New("there is no node"))
		}
	}
}

// reconnects reports whether the client tries a node again after it has failed.
func (l *reconnectLoop) reconnects() bool { return l.admitted || l.config.Persist }

// serveRound logs in at the nodes of a round, in the order in which they answer, until one accepts the login. It
// returns when the client has no connection any more. The result is errQuit, a permanent refusal, or the errors of the
// nodes.
func (l *reconnectLoop) serveRound(r *round) error {
	for k := l.dialFirst(l.ctx, r); k != nil; {
		c := connection{reconnectLoop: l, link: k, greeted: make(chan struct{})}
		timeout := l.loginTimeout(k.node)
		err := c.serve(timeout)
		if l.ctx.Err() != nil || err == errQuit || l.isPermanentError(err) {
			return err
		}
		if err == errNoAnswer && !c.served && timeout < helloTimeout { // the node stays in the round for a longer attempt
			l.reportNodeStatus(k.node, err)
			l.slowNodes = append(l.slowNodes, k.node)
		} else {
			l.recordFailure(r, k.node, err)
		}
		if c.served {
			r.nodes = nil
			l.slowNodes = nil
		}
		k = c.successor
		if k == nil {
			k = l.dialFirst(l.ctx, r)
		}
	}
	return cmp.Or(r.refusal, errors.Join(r.failed...))
}

// stop marks the client as stopped and fails all pending calls with ErrClosed.
func (c *Client) stop() {
	c.mu.Lock()
	c.stopped = true
	c.mu.Unlock()
	for _, pc := range c.removeCalls(func(*pendingCall) bool { return true }) {
		pc.done(Event{}, ErrClosed)
	}
	c.ready.raise()
}

// isPermanentError reports whether reconnecting is pointless because every node would return the same error.
func (l *reconnectLoop) isPermanentError(err error) bool {
	var bye *Error
	switch {
	case !errors.As(err, &bye):
		return false
	case bye.Code == "erased": // logging in again would recreate the user
		return true
	case l.config.Persist, l.admitted && bye.Code == "limit": // the user's sessions on a dead node count against the session limit until that node's lease expires
		return false
	}
	return !slices.Contains([]string{"unreachable", "stopping", "silent"}, bye.Code)
}

// reportNodeStatus calls Config.Trouble, unless the call would repeat that the client is connected or waiting.
func (l *reconnectLoop) reportNodeStatus(node string, reason error) {
	repeated := (reason == nil && !l.errorReported) || (reason == ErrWaiting && l.waitReported)
	if l.config.Trouble != nil && !repeated {
		l.config.Trouble(node, reason)
	}
	l.errorReported = reason != nil
	l.waitReported = reason == ErrWaiting || (l.waitReported && reason != nil)
}

// LogTo returns a callback for Config.Trouble that logs to w. It suppresses an error that repeats the same node's
// previous error.
func LogTo(w io.Writer) func(node string, reason error) {
	last := map[string]string{}
	return func(node string, reason error) {
		if reason == nil {
			clear(last)
			fmt.Fprintf(w, "%s: connected\n", node)
		} else if last[node] != reason.Error() {
			last[node] = reason.Error()
			fmt.Fprintf(w, "%s: %v\n", node, reason)
		}
	}
}
