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
	window    = 4   // requests in flight; a node remembers at least so many ids of a user's messages
	maxEvents = 256 // that wait for the program before the client stops reading

	maxRequest = 128 << 10 // bytes of a line that a node reads
)

// ErrClosed is the error of a request that has no answer when Run returns. It may have been done.
var ErrClosed = errors.New("the client has stopped")

// ErrNodeCannotAsk is the error of DoAsking at a node that treats a person as a program. That node has not got the
// request. An earlier node may have done it, if its connection was lost before the answer.
var ErrNodeCannotAsk = errors.New("the node cannot ask for consent")

// Config says how a client connects. Only Nodes and Dial are required.
type Config struct {
	// Nodes returns the names that Dial takes. It is called again for each round, so the list may change.
	Nodes func() []string
	// Dial opens the subsystem on a node. Read must fail when the node dies, and after Close.
	Dial func(ctx context.Context, node string) (io.ReadWriteCloser, error)

	Nick  string // the name to log in with; empty: that of the SSH login
	After string // the last event that the program has handled; empty: it begins with the login
	Needs string // a request that a node must know; empty: a node of any release will do

	// Person states that a person makes the requests. A node then asks for consent with the error "confirm", and a slash
	// command has no default place. Nodes up to release 0.3.0 ignore it: see DoAsking.
	Person bool
	// Persist makes the client try until it is erased: also if it has never been let in, after a ban, and for as long
	// as nodes lack messages that it has missed. It is for programs that no person watches.
	Persist bool
	// Trouble is called with the reason when a node cannot be used, and with nil when one can be again. It may be nil.
	Trouble func(node string, why error)
}

// Client is a session that moves from node to node. Its methods are safe for concurrent use.
type Client struct {
	config Config
	ready  signal // there may be events, or Run has returned
	send   signal // there may be requests to write
	room   signal // there may be room for events

	mu      sync.Mutex
	calls   []*call // without an answer, in order
	events  []Event
	stopped bool
}

// call is a request that has no answer yet.
type call struct {
	Request
	line      []byte
	done      func(Event, error)
	asking    bool // only a node that asks for consent may get it
	written   bool // to the present connection
	cancelled bool // it only keeps its place in the window, and is not sent again
}

// signal wakes one goroutine.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// New returns a client, which connects when Run is called. Requests may be made before.
func New(c Config) *Client {
	return &Client{config: c, ready: make(signal, 1), send: make(signal, 1), room: make(signal, 1)}
}

// Do makes a request and waits for its answer. A refusal is an *Error. After the error of ctx the request may have
// been done: to find out, send the same message again under the same ID.
func (c *Client) Do(ctx context.Context, r Request) (Event, error) {
	return c.await(ctx, &call{Request: r})
}

// DoAsking makes a request that may need a person's consent, and waits for its answer. It never writes the request
// to a node that has not confirmed Config.Person, not even after a failover, and returns ErrNodeCannotAsk instead.
func (c *Client) DoAsking(ctx context.Context, r Request) (Event, error) {
	return c.await(ctx, &call{Request: r, asking: true})
}

func (c *Client) await(ctx context.Context, made *call) (Event, error) {
	type result struct {
		answer Event
		err    error
	}
	answered := make(chan result, 1)
	c.enqueue(made, func(e Event, err error) { answered <- result{e, err} })
	select {
	case got := <-answered:
		return got.answer, got.err
	case <-ctx.Done():
		c.take(func(other *call) bool {
			made.cancelled = true
			return other == made && !made.written
		})
		return Event{}, ctx.Err()
	}
}

// All is Do for a list of places or users. It joins all pages.
func (c *Client) All(ctx context.Context, r Request) (all Event, err error) {
	for {
		page, err := c.Do(ctx, r)
		all.Places, all.Users = append(all.Places, page.Places...), append(all.Users, page.Users...)
		r.Page = page.Next
		if err != nil || r.Page == "" {
			return all, err
		}
	}
}

// Send is Do that does not wait. done gets the result, must not block, and may be nil. Send calls it itself if the
// request cannot be sent or the client has stopped.
func (c *Client) Send(r Request, done func(Event, error)) {
	if done == nil {
		done = func(Event, error) {}
	}
	c.enqueue(&call{Request: r}, done)
}

func (c *Client) enqueue(made *call, done func(Event, error)) {
	if made.ID == "" {
		made.ID = rand.Text()
	}
	line, err := encode(made.Request)
	if err != nil {
		done(Event{}, err)
		return
	}
	made.line, made.done = line, done
	c.mu.Lock()
	stopped := c.stopped
	if !stopped {
		c.calls = append(c.calls, made)
	}
	c.mu.Unlock()
	if stopped {
		done(Event{}, ErrClosed)
	}
	c.send.raise()
	c.room.raise()
}

// encode returns the line of a request. It refuses one that no node would answer.
func encode(r Request) ([]byte, error) {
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

// take removes the calls that match, and returns them.
func (c *Client) take(match func(*call) bool) []*call {
	defer c.send.raise()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.takeLocked(match)
}

func (c *Client) takeLocked(match func(*call) bool) (taken []*call) {
	c.calls = slices.DeleteFunc(c.calls, func(one *call) bool {
		is := match(one)
		if is {
			taken = append(taken, one)
		}
		return is
	})
	return taken
}

// unwritten returns the lines that are to be written now. It removes and returns the calls that the node may not get.
func (c *Client) unwritten(nodeAsks bool) (all [][]byte, withheld []*call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !nodeAsks {
		withheld = c.takeLocked(func(one *call) bool { return one.asking })
	}
	for _, one := range c.calls[:min(window, len(c.calls))] {
		if !one.written {
			one.written, all = true, append(all, one.line)
		}
	}
	return all, withheld
}

// Events yields the events until ctx ends, or until Run has returned and all are taken. Each login is a hello.
func (c *Client) Events(ctx context.Context) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		for ctx.Err() == nil {
			switch e, err := c.Poll(); {
			case err == nil:
				if !yield(e) {
					return
				}
			case err == ErrClosed:
				c.ready.raise() // for other loops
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

// ErrNoEvent is the error of Poll while no event waits.
var ErrNoEvent = errors.New("no event waits")

// Poll returns the next event without waiting. The error is ErrNoEvent, or ErrClosed after the last event.
func (c *Client) Poll() (e Event, err error) {
	defer c.room.raise()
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

// Waiting returns how many events Poll has now.
func (c *Client) Waiting() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.events)
}

// Ready has a value when it is time to call Poll again after ErrNoEvent. It is for a program that waits for other
// things, too.
func (c *Client) Ready() <-chan struct{} { return c.ready }

// deliver queues an event, and waits while too many are queued.
func (c *Client) deliver(ctx context.Context, e Event) {
	c.mu.Lock()
	c.events = append(c.events, e)
	c.mu.Unlock()
	c.ready.raise()
	for ctx.Err() == nil && c.full() {
		select {
		case <-c.room:
		case <-ctx.Done():
		}
	}
}

func (c *Client) full() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.events) >= maxEvents && len(c.calls) == 0
}
