package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/sshfront/reconnect"
)

const (
	noQuorumTimeout  = 3 * time.Second  // how long to stay on a node without quorum; longer than an election
	gapSearchTimeout = 20 * time.Second // how long to search for a node that has all missed messages
)

// connection holds the state of the link that the client has chosen.
type connection struct {
	*reconnectLoop
	link      *link
	name      string // node name from the hello response
	session   string // session name from the hello response
	greeted   chan struct{}
	served    bool  // the login has succeeded
	cutOff    error // why the node has no quorum; nil if it has
	successor *link // the link that replaces this one, because it answered while this one was silent
}

// serve logs in and handles the connection until it is unusable. It closes the link, and returns the reason.
func (c *connection) serve(loginTimeout time.Duration) error {
	var running sync.WaitGroup
	defer c.resetInFlightCalls()
	defer running.Wait()
	defer c.link.Close()
	silent := make(chan (<-chan struct{}))
	if p, is := c.link.conn.(pinger); is {
		c.link.sendHello(c.hello(), loginTimeout)
		running.Go(func() { c.watch(c.link.ctx, p, silent) })
	}
	running.Go(c.writeLoop)
	return c.readLoop(silent)
}

// hello returns the request that logs in and resumes after the last event.
func (l *reconnectLoop) hello() []byte {
	hello := map[string]any{"do": "hello", "version": 1, "replaces": l.abandoned}
	for name, value := range map[string]string{"after": l.after, "nick": l.nick} {
		if value != "" {
			hello[name] = value
		}
	}
	if l.config.Person {
		hello["person"] = true
	}
	line, _ := json.Marshal(hello) // these types always encode
	return append(line, '\n')
}

// writeLoop sends queued requests until the link ends. It begins after the hello response, because a request must not
// reach a node that handleHello rejects. It does not report write errors, because the next read fails too.
func (c *connection) writeLoop() {
	for wake := c.greeted; ; wake = c.send {
		select {
		case <-wake:
		case <-c.link.ctx.Done():
			return
		}
		for _, line := range c.nextLinesToWrite() {
			_, _ = c.link.conn.Write(line)
			c.wrote.raise()
		}
	}
}

// resetInFlightCalls marks the pending calls for resending after a connection ends. It drops cancelled calls and
// fails slash commands that were already sent. If any call was sent, the next login ends this connection's session.
func (c *connection) resetInFlightCalls() {
	if c.hasCall(func(pc *pendingCall) bool { return pc.written }) {
		c.abandoned = c.session
	}
	for _, pc := range c.removeCalls(func(pc *pendingCall) bool {
		written := pc.written
		pc.written = false
		return pc.cancelled || (written && pc.Do == "command")
	}) {
		pc.done(Event{}, &Error{Code: "unknown", Text: "It is not known whether the command was done."})
	}
}

// readLoop handles the node's events and silences until the connection becomes unusable, and returns the reason.
func (c *connection) readLoop(silent <-chan (<-chan struct{})) error {
	impatient := time.After(reconnect.Patience)
	for {
		var err error
		select {
		case <-impatient:
			if !c.served {
				c.reportNodeStatus(c.link.node, ErrWaiting)
			}
		case e := <-c.link.events:
			err = c.handleEvent(c.link.ctx, e)
		case answered := <-silent:
			err = c.handleSilence(answered)
		case <-c.link.ctx.Done():
			err = context.Cause(c.link.ctx)
		}
		if err != nil {
			return err
		}
	}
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
		c.cutOff = errors.New(strings.TrimPrefix(e.Text, c.name+" "))
		c.reportNodeStatus(c.link.node, c.cutOff)
		if len(c.config.Nodes()) > 1 {
			c.link.setTimeout(noQuorumTimeout, errors.New("has no majority"))
		}
		return nil
	case "serving":
		c.cutOff = nil
		c.link.clearTimeout()
		c.reportNodeStatus(c.link.node, nil)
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
	c.link.clearTimeout()
	c.name = e.Node
	c.session = e.Session
	c.abandoned = ""
	c.nick = e.Nick
	c.after = cmp.Or(c.after, e.ID)
	c.admitted = true
	c.served = true
	c.lastNode = c.link.node
	c.reportNodeStatus(c.link.node, nil)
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
	if e.Error == "unknown" { // the node may still hold the request
		c.abandoned = c.session
	}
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
