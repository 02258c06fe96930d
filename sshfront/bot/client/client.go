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

// Config says how a client connects. Only Nodes and Dial are required.
type Config struct {
	// Nodes returns the names that Dial takes. It is called again for each round, so the list may change.
	Nodes func() []string
	// Dial opens the subsystem on a node. Read must fail when the node dies, and after Close.
	Dial func(ctx context.Context, node string) (io.ReadWriteCloser, error)

	Nick  string // the name to log in with; empty: that of the SSH login
	After string // the last event that the program has handled; empty: it begins with the login
	Needs string // a request that a node must know; empty: a node of any release will do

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
	type result struct {
		answer Event
		err    error
	}
	answered := make(chan result, 1)
	made := c.enqueue(r, func(e Event, err error) { answered <- result{e, err} })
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
	c.enqueue(r, done)
}

func (c *Client) enqueue(r Request, done func(Event, error)) *call {
	if r.ID == "" {
		r.ID = rand.Text()
	}
	line, err := encode(r)
	made := &call{Request: r, line: line, done: done}
	if err != nil {
		done(Event{}, err)
		return made
	}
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
	return made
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
func (c *Client) take(match func(*call) bool) (taken []*call) {
	defer c.send.raise()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = slices.DeleteFunc(c.calls, func(one *call) bool {
		is := match(one)
		if is {
			taken = append(taken, one)
		}
		return is
	})
	return taken
}

// unwritten returns the lines that are to be written now.
func (c *Client) unwritten() (all [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range c.calls[:min(window, len(c.calls))] {
		if !one.written {
			one.written, all = true, append(all, one.line)
		}
	}
	return all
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
