package fakentfy

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

const keepaliveInterval = 45 * time.Second // ntfy's default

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

func newTopics() *topics { return &topics{posted: make(chan struct{})} }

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

// subscribe streams the topic's posts until the request ends. It begins with the earlier posts if the parameter "since"
// has a duration.
func (t *topics) subscribe(w http.ResponseWriter, r *http.Request) {
	topic := r.PathValue("topic")
	seen, posted := t.snapshot()
	stream := json.NewEncoder(w)
	sendPosts := func(posts []event, since int64) {
		for _, post := range posts {
			if post.Topic == topic && post.Time >= since {
				_ = stream.Encode(post)
			}
		}
	}
	_ = stream.Encode(event{Time: time.Now().Unix(), Event: "open", Topic: topic})
	if replay, err := time.ParseDuration(r.FormValue("since")); err == nil {
		sendPosts(seen, time.Now().Add(-replay).Unix())
	}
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
			sendPosts(seen[first:], 0)
		}
	}
}
