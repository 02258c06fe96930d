package fakentfy

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"
)

// Kind says what a request asks of ntfy.
type Kind int

// The kinds of requests.
const (
	Push Kind = iota
	Check
	Subscription
	Post // to a topic, as for a tap
)

// Request is a request that InMemory has received.
type Request struct {
	*http.Request
	Kind    Kind
	At      time.Time
	Content []byte // the body
}

// Fault runs before a request is served. If it writes a status or a body, that is the whole answer.
type Fault func(http.ResponseWriter, Request)

// InMemory is a stand-in without sockets. It is the http.RoundTripper for any URL. Its methods are safe for
// concurrent use.
type InMemory struct {
	transport *http.Transport
	topics    *topics
	routes    *http.ServeMux

	mu         sync.Mutex
	faults     map[Kind]Fault
	requests   []Request
	endStreams []context.CancelFunc
}

// NewInMemory returns a stand-in that serves until the test ends. Create it before the nodes that use it, so that they
// stop first.
func NewInMemory(t testing.TB) *InMemory {
	m := &InMemory{topics: newTopics(), faults: map[Kind]Fault{}}
	m.routes = newRelay(m.topics)
	m.routes.HandleFunc("POST /{$}", accept)
	server := httptest.NewTestServer(t, http.HandlerFunc(m.serve))
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	server.Config.Protocols = &protocols
	m.transport = server.Client().Transport.(*http.Transport)
	m.transport.Protocols = &protocols
	return m
}

// RoundTrip uses HTTP/2, as a node does with most servers. It leaves out TLS, whose handshakes would slow the tests.
func (m *InMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	plain := r.Clone(r.Context())
	plain.URL.Scheme = "http"
	return m.transport.RoundTrip(plain)
}

// SetFault sets the fault for later requests of the given kinds. A nil fault repairs them.
func (m *InMemory) SetFault(fault Fault, kinds ...Kind) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, kind := range kinds {
		m.faults[kind] = fault
	}
}

// Take returns the requests of the given kinds, oldest first, and forgets them.
func (m *InMemory) Take(kinds ...Kind) (taken []Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var kept []Request
	for _, r := range m.requests {
		if slices.Contains(kinds, r.Kind) {
			taken = append(taken, r)
		} else {
			kept = append(kept, r)
		}
	}
	m.requests = kept
	return taken
}

// Publish adds messages to a topic, without a request.
func (m *InMemory) Publish(topic string, messages ...string) {
	for _, message := range messages {
		m.topics.add(topic, message)
	}
}

// EndSubscriptions ends the streams of all subscriptions.
func (m *InMemory) EndSubscriptions() {
	m.mu.Lock()
	all := m.endStreams
	m.endStreams = nil
	m.mu.Unlock()
	for _, end := range all {
		end()
	}
}

func (m *InMemory) serve(w http.ResponseWriter, r *http.Request) {
	content, _ := io.ReadAll(r.Body)
	ctx, end := context.WithCancel(r.Context())
	defer end()
	r = r.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(content))
	request := Request{Request: r, Kind: kindOf(r), At: time.Now(), Content: content}
	answer := &watchedWriter{ResponseWriter: w}
	if fault := m.record(request, end); fault != nil {
		fault(answer, request)
	}
	if !answer.isWritten && ctx.Err() == nil {
		m.routes.ServeHTTP(w, r.Clone(ctx)) // a clone, because the routes change the request that the test may be reading
	}
}

// record stores a request and the function that ends it, and returns its fault.
func (m *InMemory) record(r Request, end context.CancelFunc) Fault {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.requests = append(m.requests, r)
	if r.Kind == Subscription {
		m.endStreams = append(m.endStreams, end)
	}
	return m.faults[r.Kind]
}

func kindOf(r *http.Request) Kind {
	switch {
	case r.URL.Path == "/":
		return Push
	case r.URL.Path == "/v1/account":
		return Check
	case r.Method == http.MethodGet:
		return Subscription
	}
	return Post
}

// watchedWriter records whether a fault has answered.
type watchedWriter struct {
	http.ResponseWriter
	isWritten bool
}

func (w *watchedWriter) WriteHeader(status int) {
	w.isWritten = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *watchedWriter) Write(p []byte) (int, error) {
	w.isWritten = true
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController flush.
func (w *watchedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
