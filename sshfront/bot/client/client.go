package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync"
)

const (
	maxInFlight = 4   // maximum requests in flight; a node remembers at least this many idempotency keys per user
	maxEvents   = 256 // the client stops reading when this many events are queued

	maxRequest = 128 << 10 // longest request line that a node accepts, in bytes
)

// ErrClosed is returned for a request that is still unanswered when Run returns. The request may have been executed.
var ErrClosed = errors.New("the client has stopped")

// ErrNodeCannotAsk is returned by DoAsking if Config.Person is not set, because a node asks only humans for consent.
// The request was not sent.
var ErrNodeCannotAsk = errors.New("the node cannot ask for consent")

// ErrWaiting is passed to Config.Trouble when the client has waited a second for a node to answer. It is not passed
// again until a node has answered.
var ErrWaiting = errors.New("waiting for an answer")

// Config specifies how a client connects. Only Nodes and Dial are required.
type Config struct {
	// Nodes returns the node names to pass to Dial. It is called before each round of connection attempts, so the
	// list may change.
	Nodes func() []string
	// Dial opens the moniker-json subsystem on a node. Reads from the returned connection must fail when the node
	// dies, and after Close. Dial is called concurrently, because a node that has not answered after half a second
	// does not keep the next from being tried. ctx ends when the client no longer needs the connection.
	Dial func(ctx context.Context, node string) (io.ReadWriteCloser, error)

	Nick  string // nickname to log in with; defaults to the SSH login name
	After string // ID of the last event that the program handled; if empty, events start at login
	Needs string // request type that a node must support; if empty, any node is accepted

	// Person indicates that a human makes the requests. The node then asks for consent with the error "confirm", and
	// slash commands have no default place. The client uses no node that fails to acknowledge this field.
	Person bool
	// Persist makes the client keep reconnecting until its user is erased. The client then retries even after a
	// failed first login or a ban. It also never gives up searching for a node that has the messages that it missed.
	// Persist is intended for unattended programs.
	Persist bool
	// Trouble is an optional callback. It is called with an error when a node is unusable or slow to answer, and with
	// nil when a node is usable again. Like Nodes, it is called only by the goroutine that calls Run.
	Trouble func(node string, why error)
}

// Client is a bot session that fails over between nodes. Its methods are safe for concurrent use.
type Client struct {
	config     Config
	ready      signal // raised when there may be events, or when Run has returned
	send       signal // raised when there may be requests to write
	wrote      signal // raised when a request has been written
	queueSpace signal // raised when the event queue may have space

	mu      sync.Mutex
	calls   []*pendingCall // unanswered requests, in order
	events  []Event
	stopped bool
}

// pendingCall is a request that is waiting for its response.
type pendingCall struct {
	Request
	line      []byte
	done      func(Event, error)
	written   bool // already sent on the current connection
	cancelled bool // the caller cancelled the request, which still counts as in flight but is not resent
}

// signal wakes one goroutine.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// New returns a client that connects when Run is called. Requests may be made before Run is called.
func New(c Config) *Client {
	return &Client{config: c, ready: make(signal, 1), send: make(signal, 1), wrote: make(signal, 1), queueSpace: make(signal, 1)}
}

// Do sends a request and waits for its response. A refusal is returned as an *Error. If Do returns the context's
// error, the request may still have been executed. A message can then safely be resent with the same ID to learn the
// outcome.
func (c *Client) Do(ctx context.Context, r Request) (Event, error) {
	type result struct {
		answer Event
		err    error
	}
	pending := &pendingCall{Request: r}
	answered := make(chan result, 1)
	c.enqueue(pending, func(e Event, err error) { answered <- result{e, err} })
	select {
	case got := <-answered:
		return got.answer, got.err
	case <-ctx.Done():
		c.removeCalls(func(other *pendingCall) bool {
			pending.cancelled = true
			return other == pending && !pending.written
		})
		return Event{}, ctx.Err()
	}
}

// DoAsking sends a request that may need the user's consent, and waits for its response. Without Config.Person it
// returns ErrNodeCannotAsk and sends nothing, because the node would execute the request without asking.
func (c *Client) DoAsking(ctx context.Context, r Request) (Event, error) {
	if !c.config.Person {
		return Event{}, ErrNodeCannotAsk
	}
	return c.Do(ctx, r)
}

// All fetches every page of a list of places or users and returns the combined result.
func (c *Client) All(ctx context.Context, r Request) (all Event, err error) {
	for {
		page, err := c.Do(ctx, r)
		all.Places, all.Users = append(all.Places, page.Places...), append(all.Users, page.Users...)
		all.Readers = append(all.Readers, page.Readers...)
		r.Page = page.Next
		if err != nil || r.Page == "" {
			return all, err
		}
	}
}

// Send queues a request and returns immediately. The optional done callback receives the result and must not block.
// If the request cannot be sent or the client has stopped, Send calls done before it returns.
func (c *Client) Send(r Request, done func(Event, error)) {
	if done == nil {
		done = func(Event, error) {}
	}
	c.enqueue(&pendingCall{Request: r}, done)
}

func (c *Client) enqueue(pending *pendingCall, done func(Event, error)) {
	if pending.ID == "" {
		pending.ID = rand.Text()
	}
	line, err := encodeRequest(pending.Request)
	if err != nil {
		done(Event{}, err)
		return
	}
	pending.line, pending.done = line, done
	c.mu.Lock()
	stopped := c.stopped
	if !stopped {
		c.calls = append(c.calls, pending)
	}
	c.mu.Unlock()
	if stopped {
		done(Event{}, ErrClosed)
	}
	c.send.raise()
	c.queueSpace.raise()
}

// encodeRequest returns a request as a JSON line. It fails if the request cannot be encoded or exceeds the nodes'
// line limit.
func encodeRequest(r Request) ([]byte, error) {
	var line bytes.Buffer
	out := json.NewEncoder(&line)
	out.SetEscapeHTML(false)
	if err := out.Encode(r); err != nil {
		return nil, &Error{Code: "bad request", Text: err.Error()}
	} else if line.Len() > maxRequest {
		return nil, &Error{Code: "too long", Text: fmt.Sprintf("A request holds %d bytes.", maxRequest)}
	}
	return line.Bytes(), nil
}

// removeCalls removes the calls that match, and returns them.
func (c *Client) removeCalls(match func(*pendingCall) bool) (removed []*pendingCall) {
	defer c.send.raise()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = slices.DeleteFunc(c.calls, func(pc *pendingCall) bool {
		matched := match(pc)
		if matched {
			removed = append(removed, pc)
		}
		return matched
	})
	return removed
}

// hasCall reports whether an unanswered request matches.
func (c *Client) hasCall(match func(*pendingCall) bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.calls, match)
}

// nextLinesToWrite returns the unsent requests that fit in the in-flight window and marks them as written.
func (c *Client) nextLinesToWrite() (all [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, pc := range c.calls[:min(maxInFlight, len(c.calls))] {
		if !pc.written {
			pc.written, all = true, append(all, pc.line)
		}
	}
	return all
}

// Events yields events until ctx is done, or until Run has returned and the queue is drained. Each login produces a
// "hello" event.
func (c *Client) Events(ctx context.Context) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		for ctx.Err() == nil {
			switch e, err := c.Poll(); {
			case err == nil:
				if !yield(e) {
					return
				}
			case err == ErrClosed:
				c.ready.raise() // wake other goroutines that range over Events
				return
			default:
				select {
				case <-c.ready:
				case <-ctx.Done():
				}
			}
		}
	}
}

// ErrNoEvent is returned by Poll when no event is queued.
var ErrNoEvent = errors.New("no event waits")

// Poll returns the next event without waiting. If no event is queued, it returns ErrNoEvent, or ErrClosed if the
// client has stopped.
func (c *Client) Poll() (e Event, err error) {
	defer c.queueSpace.raise()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case len(c.events) > 0:
		e = c.events[0]
		c.events[0] = Event{}
		c.events = c.events[1:]
		return e, nil
	case c.stopped:
		return e, ErrClosed
	}
	return e, ErrNoEvent
}

// Waiting returns the number of queued events.
func (c *Client) Waiting() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.events)
}

// Ready returns a channel that signals when to call Poll again after ErrNoEvent. It lets a program wait for events in
// a select statement.
func (c *Client) Ready() <-chan struct{} { return c.ready }

// deliver adds an event to the client's event queue, and blocks while that queue is full.
func (c *Client) deliver(ctx context.Context, e Event) {
	c.mu.Lock()
	c.events = append(c.events, e)
	c.mu.Unlock()
	c.ready.raise()
	for ctx.Err() == nil && c.isEventQueueFull() {
		select {
		case <-c.queueSpace:
		case <-ctx.Done():
		}
	}
}

func (c *Client) isEventQueueFull() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.events) >= maxEvents && len(c.calls) == 0
}
