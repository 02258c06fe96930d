package push

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"syscall"
	"time"
)

const keepalive = 45 * time.Second

// tapTopic is the only topic that the token may read, and to which anonymous clients may write.
var tapTopic = fmt.Sprintf("answers-%.16x", sha256.Sum256([]byte(token)))

// post is a message on the topic for taps.
type post struct {
	at      time.Time
	body    string
	process int // of the node that tests the topic, or zero
}

// topic stands in for the topic for taps. It keeps all posts, and a record of all subscriptions.
type topic struct {
	mu      sync.Mutex
	posts   []post
	streams []*stream
}

// stream is one subscription. The topic's lock guards its fields.
type stream struct {
	topic   *topic
	node    string
	process int
	ctx     context.Context
	cancel  context.CancelCauseFunc
	wake    chan struct{}

	opened, ended time.Time // a silent stream has ended, although its reader still waits
	nextKeepalive time.Time
	unread        []byte
}

// event is a line of a stream, and the answer to a post.
type event struct {
	ID      string `json:"id"`
	Time    int64  `json:"time"`
	Event   string `json:"event"`
	Topic   string `json:"topic"`
	Message string `json:"message,omitempty"`
}

func (e event) line() []byte {
	e.Topic = tapTopic
	line, _ := json.Marshal(e) // strings and numbers cause no error
	return append(line, '\n')
}

func (t *topic) publish(body string, process int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.posts = append(t.posts, post{time.Now(), body, process})
	for _, s := range t.streams {
		s.sendPostLocked(len(t.posts) - 1)
	}
}

// subscribe opens a stream that begins with the posts of the given last period.
func (t *topic) subscribe(ctx context.Context, node string, process int, since time.Duration) *stream {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	s := &stream{topic: t, node: node, process: process, wake: make(chan struct{}, 1), opened: now, nextKeepalive: now.Add(keepalive)}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	t.streams = append(t.streams, s)
	s.sendLocked(event{ID: "open00000000", Time: now.Unix(), Event: "open"})
	for i, p := range t.posts {
		if now.Sub(p.at) < since {
			s.sendPostLocked(i)
		}
	}
	return s
}

// silence makes the streams of a node lose all further lines, and returns those streams.
func (t *topic) silence(node string) []*stream {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := filter(t.streams, func(s *stream) bool { return s.node == node })
	for _, s := range own {
		s.endLocked()
	}
	return own
}

// reset breaks the open streams of a node.
func (t *topic) reset(node string) {
	for _, s := range t.silence(node) {
		s.cancel(syscall.ECONNRESET)
	}
}

func (s *stream) endLocked() {
	if s.ended.IsZero() {
		s.ended = time.Now()
	}
}

func (s *stream) sendPostLocked(i int) {
	p := s.topic.posts[i]
	s.sendLocked(event{ID: fmt.Sprintf("post%08d", i), Time: p.at.Unix(), Event: "message", Message: p.body})
}

func (s *stream) sendLocked(e event) {
	if !s.ended.IsZero() {
		return
	}
	s.unread = append(s.unread, e.line()...)
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *stream) Read(p []byte) (int, error) {
	for s.ctx.Err() == nil {
		n, nextKeepalive := s.take(p)
		if n > 0 {
			return n, nil
		}
		select {
		case <-s.wake:
		case <-s.ctx.Done():
		case <-time.After(time.Until(nextKeepalive)):
		}
	}
	return 0, context.Cause(s.ctx)
}

// take moves unread bytes into p, after it has added a keepalive that is due.
func (s *stream) take(p []byte) (n int, nextKeepalive time.Time) {
	s.topic.mu.Lock()
	defer s.topic.mu.Unlock()
	if now := time.Now(); !now.Before(s.nextKeepalive) {
		s.nextKeepalive = now.Add(keepalive)
		s.sendLocked(event{ID: "keepalive000", Time: now.Unix(), Event: "keepalive"})
	}
	n = copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, s.nextKeepalive
}

func (s *stream) Close() error {
	s.cancel(http.ErrBodyReadAfterClose)
	s.topic.mu.Lock()
	defer s.topic.mu.Unlock()
	s.endLocked()
	return nil
}

func isSubscription(req *http.Request) bool {
	return req.Method == http.MethodGet && req.URL.Path == "/"+tapTopic+"/json"
}

// serveTopic answers a node's subscription or its test. Neither is recorded as a request.
func (l link) serveTopic(req *http.Request) (*http.Response, error) {
	node := l.sender().node
	outcome := l.server.behaviourTo(node)
	isTest := req.Method == http.MethodPost && req.URL.Path == "/"+tapTopic
	switch {
	case outcome != accepts && outcome != rejectsToken && outcome != forbids: // the request fails like a push
	case isTest && req.Header.Get("Authorization") == "":
		outcome = accepts
	case outcome == rejectsToken:
	case isSubscription(req) && hasToken(req):
		since, _ := time.ParseDuration(req.URL.Query().Get("since")) // without it, ntfy sends no old posts
		return &http.Response{StatusCode: http.StatusOK, Body: l.server.topic.subscribe(req.Context(), node, l.process, since)}, nil
	default:
		outcome = forbids
	}
	if isTest {
		defer req.Body.Close()
		body, err := io.ReadAll(req.Body)
		if err != nil {
			return nil, err
		}
		if outcome.delivers() {
			l.server.topic.publish(string(body), l.process)
		}
	}
	return outcome.answer(req)
}
