package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/sshfront/reconnect"
)

const (
	reconnectInterval = time.Second      // minimum time between rounds of connection attempts
	helloTimeout      = 15 * time.Second // how long to wait for the response to hello
	noQuorumTimeout   = 3 * time.Second  // how long to stay on a node without quorum; longer than an election
	gapSearchTimeout  = 20 * time.Second // how long to search for a node that has all missed messages
	maxLine           = 16 << 20
)

// reconnectLoop holds the state that Run keeps across connections.
type reconnectLoop struct {
	*Client
	nick, after   string
	admitted      bool      // the client has logged in at least once
	errorReported bool      // the last call to Config.Trouble reported an error
	gapSince      time.Time // when the current search for missed messages began
}

// errQuit makes Run return after a "quit" request.
var errQuit = errors.New("the program has quit")

// Run connects the client and reconnects as needed. It must be called only once. It returns nil when ctx is done or
// after a "quit" request. It returns an *Error if the user is permanently refused. If no node accepts the first
// login, it returns the errors of all nodes.
func (c *Client) Run(ctx context.Context) error {
	defer c.stop()
	t := reconnectLoop{Client: c, nick: c.config.Nick, after: c.config.After}
	last := ""
	for ctx.Err() == nil {
		began, nodes := time.Now(), slices.Clone(c.config.Nodes())
		if t.admitted {
			nodes = reconnect.ShuffleNodes(nodes, last)
		}
		var failed []error
		for _, node := range nodes {
			served, err := t.serveConnection(ctx, node)
			if ctx.Err() != nil || err == errQuit {
				return nil
			} else if t.isPermanentError(err) {
				return err
			}
			t.reportNodeStatus(node, err)
			failed = append(failed, fmt.Errorf("%s: %w", node, err))
			if served {
				last = node
				break
			}
		}
		if !t.admitted && !c.config.Persist {
			return cmp.Or(errors.Join(failed...), errors.New("there is no node"))
		}
		select {
		case <-ctx.Done():
		case <-time.After(reconnectInterval - time.Since(began)):
		}
	}
	return nil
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

func (l *reconnectLoop) reportNodeStatus(node string, reason error) {
	if l.config.Trouble != nil && (reason != nil || l.errorReported) {
		l.config.Trouble(node, reason)
	}
	l.errorReported = reason != nil
}

// serveConnection connects to a node and returns the error that ended the connection. served reports whether the
// login succeeded.
func (l *reconnectLoop) serveConnection(ctx context.Context, node string) (served bool, err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	conn, err := l.config.Dial(ctx, node)
	if err != nil {
		return false, err
	}
	var running sync.WaitGroup
	defer l.resetInFlightCalls()
	defer running.Wait()
	defer end(nil)
	running.Go(func() {
		<-ctx.Done()
		conn.Close()
	})

	v := connection{reconnectLoop: l, node: node, cancel: end, greeted: make(chan struct{})}
	v.setTimeout(helloTimeout, errors.New("does not answer"))
	defer v.clearTimeout()
	hello := map[string]any{"do": "hello", "version": 1}
	for name, value := range map[string]string{"after": l.after, "nick": l.nick} {
		if value != "" {
			hello[name] = value
		}
	}
	if l.config.Person {
		hello["person"] = true
	}
	running.Go(func() { v.writeLoop(ctx, conn, hello) })
	err = v.readLoop(ctx, conn)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return v.served, err
}

// writeLoop sends the hello, and then sends queued requests until ctx ends. It does not report write errors, because
// the next read fails too.
func (c *connection) writeLoop(ctx context.Context, conn io.Writer, hello any) {
	_ = json.NewEncoder(conn).Encode(hello)
	for wake := c.greeted; ; wake = c.send {
		select {
		case <-wake:
		case <-ctx.Done():
			return
		}
		for _, line := range c.nextLinesToWrite() {
			_, _ = conn.Write(line)
		}
	}
}

// resetInFlightCalls marks the pending calls for resending after a connection ends. It drops cancelled calls and
// fails slash commands that were already sent.
func (c *Client) resetInFlightCalls() {
	for _, pc := range c.removeCalls(func(pc *pendingCall) bool {
		written := pc.written
		pc.written = false
		return pc.cancelled || (written && pc.Do == "command")
	}) {
		pc.done(Event{}, &Error{Code: "unknown", Text: "It is not known whether the command was done."})
	}
}

// connection holds the state of one connection to a node.
type connection struct {
	*reconnectLoop
	node    string // node name from Config.Nodes
	name    string // node name from the hello response
	cancel  context.CancelCauseFunc
	greeted chan struct{}
	served  bool
	timer   *time.Timer
}

// setTimeout closes the connection with the given reason after d, unless clearTimeout is called first.
func (c *connection) setTimeout(d time.Duration, reason error) {
	c.clearTimeout()
	c.timer = time.AfterFunc(d, func() { c.cancel(reason) })
}

func (c *connection) clearTimeout() {
	if c.timer != nil {
		c.timer.Stop()
	}
}

// readLoop handles incoming lines until the connection becomes unusable, and returns the reason.
func (c *connection) readLoop(ctx context.Context, conn io.Reader) error {
	lines := bufio.NewScanner(conn)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); errors.As(err, new(*json.SyntaxError)) {
			return errors.New("the connection has ended within a line")
		} // type mismatches are ignored because they come from fields added in later releases
		if err := c.handleEvent(ctx, e); err != nil {
			return err
		}
	}
	return cmp.Or(lines.Err(), errors.New("the connection has ended"))
}

func (c *connection) handleEvent(ctx context.Context, e Event) error {
	switch e.Event {
	case "hello":
		if err := c.handleHello(e); err != nil {
			return err
		}
	case "done", "refused":
		return c.handleResponse(e)
	case "bye":
		return errorFromEvent(e)
	case "named":
		c.nick = e.Nick
	case "cut off":
		c.reportNodeStatus(c.node, errors.New(strings.TrimPrefix(e.Text, c.name+" ")))
		if len(c.config.Nodes()) > 1 {
			c.setTimeout(noQuorumTimeout, errors.New("has no majority"))
		}
		return nil
	case "serving":
		c.clearTimeout()
		c.reportNodeStatus(c.node, nil)
		return nil
	case "skipped":
		if e.Incomplete && c.shouldTryAnotherNode() {
			return errors.New("lacks older messages for now")
		}
		c.gapSince = time.Time{}
	default:
		c.after, c.gapSince = cmp.Or(e.ID, c.after), time.Time{}
	}
	c.deliver(ctx, e)
	return nil
}

func (c *connection) handleHello(e Event) error {
	switch need := c.config.Needs; {
	case need != "" && !slices.Contains(e.Requests, need):
		return errors.New("runs a release that is too old for this client")
	case c.config.Person && !e.Person: // it would destroy messages without asking the user
		return errors.New("does not ask for consent")
	case c.served:
		return errors.New("has sent a second hello")
	}
	c.clearTimeout()
	c.name = e.Node
	c.nick = e.Nick
	c.after = cmp.Or(c.after, e.ID)
	c.admitted = true
	c.served = true
	c.reportNodeStatus(c.node, nil)
	close(c.greeted)
	return nil
}

// shouldTryAnotherNode reports whether to fail over because the current node lacks messages that the client has
// missed.
func (l *reconnectLoop) shouldTryAnotherNode() bool {
	if l.gapSince.IsZero() {
		l.gapSince = time.Now()
	}
	return l.config.Persist || time.Since(l.gapSince) < gapSearchTimeout
}

func (c *connection) handleResponse(e Event) (err error) {
	first := true // complete only the first matching call, because a program may reuse a request ID
	for _, pc := range c.removeCalls(func(pc *pendingCall) bool {
		matched := first && pc.written && pc.ID == e.Request
		first = first && !matched
		return matched
	}) {
		if e.Event == "refused" {
			pc.done(e, errorFromEvent(e))
		} else {
			pc.done(e, nil)
			if pc.Do == "quit" {
				err = errQuit
			}
		}
	}
	return err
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
