package tap_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"moniker/sshfront/chat/calls/tap"
)

const (
	ntfyURL = "https://ntfy.example.org"
	token   = "tk_secret"
	topic   = "answers-dc7d77fcaf98575b4586bac10ddbd8ca" // printf %s tk_secret | sha256sum
)

type push struct {
	Topic, Message string
	Actions        []tap.Button
}

// rules say how the stand-in treats the topic for taps. The zero value admits all that install.md admits.
type rules struct {
	readStatus  int  // refuses subscriptions
	writeStatus int  // refuses posts
	checkStatus int  // refuses the checks of the account
	limitsUP    bool // refuses posts with up=1, as ntfy.sh does
	holdsBack   bool // streams have keepalives, but no messages
	denials     int  // the number of requests that get a 403 by mistake

	stream func(context.Context) io.Reader // replaces the streams of new subscriptions
}

// standIn plays ntfy. It never forgets a post, and replays all posts to a new subscription.
type standIn struct {
	mu       sync.Mutex
	rules    rules
	lines    []string
	changed  chan struct{} // is closed after a new line
	streams  []*io.PipeWriter
	pushes   []push
	requests []string // for the topic for taps
}

func (s *standIn) set(r rules) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rules = r
}

// breakStreams ends all subscriptions.
func (s *standIn) breakStreams() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.streams {
		w.Close()
	}
}

func (s *standIn) takePushes() (all []push) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, s.pushes = s.pushes, nil
	return all
}

// takeRequests returns the requests for the topic since its last call, each as "METHOD REST AUTHORIZATION".
func (s *standIn) takeRequests() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, s.requests = s.requests, nil
	return all
}

// post adds messages to the topic.
func (s *standIn) post(messages ...string) {
	for _, m := range messages {
		s.addLine(lineOf(m))
	}
}

func (s *standIn) addLine(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addLineLocked(line)
}

func (s *standIn) addLineLocked(line string) {
	s.lines = append(s.lines, line)
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

func (s *standIn) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rest, isForTaps := strings.CutPrefix(r.URL.String(), ntfyURL+"/"+topic)
	switch {
	case isForTaps:
		s.requests = append(s.requests, strings.TrimSpace(r.Method+" "+rest+" "+r.Header.Get("Authorization")))
		return s.serveTopicLocked(r), nil
	case r.URL.Path == "/v1/account":
		return respondWith(s.rules.checkStatus), nil
	case r.URL.Path != "/":
		return respondWith(http.StatusNotFound), nil
	}
	var p push
	err := json.NewDecoder(r.Body).Decode(&p)
	s.pushes = append(s.pushes, p)
	return respondWith(http.StatusOK), err
}

func (s *standIn) serveTopicLocked(r *http.Request) *http.Response {
	switch isRead := r.Method == http.MethodGet; {
	case s.rules.denials > 0:
		s.rules.denials--
		return respondWith(http.StatusForbidden)
	case isRead && s.rules.readStatus != 0:
		return respondWith(s.rules.readStatus)
	case isRead:
		return &http.Response{StatusCode: http.StatusOK, Body: s.subscribeLocked(r.Context())}
	case s.rules.writeStatus != 0:
		return respondWith(s.rules.writeStatus)
	case s.rules.limitsUP && r.URL.Query().Has("up"):
		return respondWith(http.StatusInsufficientStorage)
	}
	body, _ := io.ReadAll(r.Body)
	if !s.rules.holdsBack {
		s.addLineLocked(lineOf(string(body)))
	}
	return respondWith(http.StatusOK)
}

func respondWith(status int) *http.Response {
	return &http.Response{StatusCode: max(status, http.StatusOK), Body: io.NopCloser(strings.NewReader(`{"id":"sPs71M8A2T"}`))}
}

func (s *standIn) subscribeLocked(ctx context.Context) io.ReadCloser {
	r, w := io.Pipe()
	s.streams = append(s.streams, w)
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) }) // without the cause, as in HTTP/2
	if s.rules.stream != nil {
		go io.Copy(w, s.rules.stream(ctx))
	} else {
		go s.writeStream(ctx, w)
	}
	return r
}

func (s *standIn) writeStream(ctx context.Context, w io.Writer) {
	io.WriteString(w, `{"event":"open"}`+"\n")
	for sent := 0; ctx.Err() == nil; {
		lines, changed := s.linesFrom(sent)
		for _, line := range lines {
			io.WriteString(w, line)
		}
		sent += len(lines)
		select {
		case <-changed:
		case <-ctx.Done():
		case <-time.After(45 * time.Second):
			io.WriteString(w, `{"event":"keepalive"}`+"\n")
		}
	}
}

func (s *standIn) linesFrom(first int) (lines []string, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.lines[first:], s.changed
}
