// Package fakentfy stands in for an ntfy server on loopback. It answers the checks of the nodes, and passes each post to
// a topic on to that topic's subscribers. The caller handles the pushes. It has no accounts, limits or cache.
package fakentfy

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"
)

const keepaliveInterval = 45 * time.Second // ntfy's default

// Server is a running stand-in.
type Server struct {
	URL    string
	server *httptest.Server
	cancel context.CancelFunc
}

// Start serves a handler on loopback until Close.
func Start(handler http.Handler) *Server {
	ctx, cancel := context.WithCancel(context.Background())
	server := httptest.NewUnstartedServer(handler)
	server.Config.BaseContext = func(net.Listener) context.Context { return ctx }
	server.Start()
	return &Server{URL: server.URL, server: server, cancel: cancel}
}

// Close cancels the contexts of all requests, which ends the subscriptions, and waits for the handlers.
func (s *Server) Close() {
	s.cancel()
	s.server.Close()
}

// NewRelay returns a handler for all requests but pushes. The caller can add those under the pattern "POST /{$}".
func NewRelay() *http.ServeMux {
	all := &topics{posted: make(chan struct{})}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/account", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /{topic}/json", all.subscribe)
	mux.HandleFunc("POST /{topic}", all.publish)
	return mux
}

// Handler returns the stand-in's handler. It calls onPush with the body of each push, and accepts the push when onPush
// returns. The context ends when the node gives up.
func Handler(onPush func(ctx context.Context, body []byte)) http.Handler {
	mux := NewRelay()
	mux.HandleFunc("POST /{$}", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // net/http detects the client's timeout only after the body is read
		onPush(r.Context(), body)
		_, _ = io.WriteString(w, `{"id":"standin00001"}`)
	})
	return mux
}

// event is a line of a subscription's stream.
type event struct {
	ID      string `json:"id,omitempty"`
	Time    int64  `json:"time"`
	Event   string `json:"event"`
	Topic   string `json:"topic"`
	Message string `json:"message,omitempty"`
}

// topics holds the posts to all topics.
type topics struct {
	mu     sync.Mutex
	posts  []event       // only appended to
	posted chan struct{} // closed and replaced at each post
}

func (t *topics) publish(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	post := t.add(r.PathValue("topic"), string(body))
	_ = json.NewEncoder(w).Encode(post)
}

func (t *topics) add(topic, message string) event {
	t.mu.Lock()
	defer t.mu.Unlock()
	post := event{ID: fmt.Sprintf("post%08d", len(t.posts)), Time: time.Now().Unix(), Event: "message", Topic: topic, Message: message}
	t.posts = append(t.posts, post)
	close(t.posted)
	t.posted = make(chan struct{})
	return post
}

// snapshot returns all posts so far, and a channel that is closed at the next post.
func (t *topics) snapshot() ([]event, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.posts, t.posted
}

// subscribe streams the topic's later posts until the request ends.
func (t *topics) subscribe(w http.ResponseWriter, r *http.Request) {
	topic := r.PathValue("topic")
	stream := json.NewEncoder(w)
	seen, posted := t.snapshot()
	_ = stream.Encode(event{Time: time.Now().Unix(), Event: "open", Topic: topic})
	keepalive := time.Tick(keepaliveInterval)
	for http.NewResponseController(w).Flush() == nil {
		select {
		case <-r.Context().Done():
			return
		case now := <-keepalive:
			_ = stream.Encode(event{Time: now.Unix(), Event: "keepalive", Topic: topic})
		case <-posted:
			first := len(seen)
			seen, posted = t.snapshot()
			for _, post := range seen[first:] {
				if post.Topic == topic {
					_ = stream.Encode(post)
				}
			}
		}
	}
}
