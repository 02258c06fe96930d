// Package fakentfy stands in for an ntfy server. It answers the checks of the nodes, accepts their pushes, and passes each
// post to a topic on to that topic's subscribers. It has no accounts or limits.
//
// Start serves a Handler on loopback, for node processes. InMemory serves the nodes of the test's own process, also in
// virtual time. It records their requests, and lets the test inject faults.
package fakentfy

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
)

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
func NewRelay() *http.ServeMux { return newRelay(newTopics()) }

func newRelay(all *topics) *http.ServeMux {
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
		accept(w, r)
	})
	return mux
}

func accept(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, `{"id":"standin00001"}`)
}
