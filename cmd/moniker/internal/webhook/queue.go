package webhook

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"moniker/sshfront/bot/client"
)

const (
	maxQueued = 1 << 20 // bytes that wait for one room
	postBytes = 100     // count for each post beside its text, so that the bound also limits the number of posts

	answerTime = 10 * time.Second // that a sender waits for a queue that does not move; Grafana waits 30 s
)

var (
	errFull    = errors.New("the queue is full")
	errStopped = errors.New("the webhook has stopped")
)

// delayed is the error of a post that is still in its queue.
type delayed struct {
	cause *client.Error // the cluster's last refusal, or nil if it has not answered
}

// Error implements error.
func (d delayed) Error() string {
	if d.cause == nil {
		return "The cluster has not answered."
	}
	return d.cause.Error()
}

// post is the text of one request.
type post struct {
	unsaid string
	bytes  int  // that count against maxQueued
	alone  bool // it shares no message
	done   chan struct{}
	err    error // is set before done is closed
}

// message is the beginning of a queue: whole posts, or a part of one.
type message struct {
	text  string
	posts int
	rest  string // of a post that continues in the next message
}

// queue holds the posts for one room. Any goroutine may add a post and wait for it. One speaker takes the next message,
// and reports its result before it takes another.
type queue struct {
	added chan struct{} // wakes the speaker

	mu     sync.Mutex
	posts  []*post
	bytes  int
	moved  time.Time // when a message last left
	delay  delayed
	closed bool

	untold  int   // refused posts of which the room does not know
	notice  *post // the queued post that tells the room, or nil
	telling int   // the number in the notice
}

func newQueue() *queue { return &queue{added: make(chan struct{}, 1)} }

// add queues a text, or returns errFull or errStopped.
func (q *queue) add(text string) (*post, error) {
	defer q.wake()
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.closed:
		q.untold++
		return nil, errStopped
	case q.bytes >= maxQueued: // whatever the size of the text, or small posts could keep a large one out for ever
		q.untold++
		return nil, errFull
	}
	return q.insertLocked(len(q.posts), text), nil
}

func (q *queue) wake() {
	select {
	case q.added <- struct{}{}:
	default:
	}
}

func (q *queue) insertLocked(at int, text string) *post {
	p := &post{unsaid: text, bytes: len(text) + postBytes, done: make(chan struct{})}
	q.posts = slices.Insert(q.posts, at, p)
	q.bytes += p.bytes
	return p
}

// await returns the result of a post. It returns the error of ctx if that ends first, and delayed if the queue does not
// move for answerTime. A queue that is only long causes no error, because the retries would make it longer.
func (q *queue) await(ctx context.Context, p *post) error {
	for patience := answerTime; ; {
		select {
		case <-p.done:
			return p.err
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(patience):
		}
		q.mu.Lock()
		moved, delay := q.moved, q.delay
		q.mu.Unlock()
		patience = time.Until(moved.Add(answerTime))
		if patience <= 0 {
			return delay
		}
	}
}

// last returns the number of posts that wait, and the last of them.
func (q *queue) last() (int, *post) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.posts) == 0 {
		return 0, nil
	}
	return len(q.posts), q.posts[len(q.posts)-1]
}

// next returns as many posts as fit into a message, and leaves them in the queue. It reports false if there are none.
func (q *queue) next(l limits) (message, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.posts) == 0 {
		return message{}, false
	}
	m := message{posts: 1}
	m.text, m.rest = l.cut(q.posts[0].unsaid)
	if m.rest != "" || q.posts[0].alone {
		return m, true
	}
	for _, p := range q.posts[1:] {
		joined := m.text + "\n" + p.unsaid
		if !l.holds(joined) {
			break
		}
		m.text = joined
		m.posts++
	}
	return m, true
}

// accepted removes a message that the room has. The room can be written to, so a notice of refused posts is queued now.
func (q *queue) accepted(m message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if m.rest != "" {
		q.posts[0].unsaid = m.rest
		m.posts = 0
	}
	q.removeLocked(m.posts, nil)
	q.tellLocked()
}

// tell queues a notice if the room does not know of all refused posts.
func (q *queue) tell() {
	defer q.wake()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.tellLocked()
}

func (q *queue) tellLocked() {
	if q.untold > 0 && q.notice == nil {
		q.telling = q.untold
		// In the second place a notice comes soon, interrupts no post, and cannot keep the posts from moving.
		q.notice = q.insertLocked(min(1, len(q.posts)), fmt.Sprintf("[The webhook has refused %s. Its log says why.]", countPosts(q.telling)))
	}
}

// refused removes the posts of a message, and returns their number without the notice.
func (q *queue) refused(m message, err error) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.removeLocked(m.posts, err)
}

// separate gives each post of a message a message of its own.
func (q *queue) separate(m message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.posts[:m.posts] {
		p.alone = true
	}
}

// postponed records why the cluster takes no message for now. It reports whether the queue was moving until then.
func (q *queue) postponed(cause *client.Error) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	first := q.delay.cause == nil
	q.delay.cause = cause
	return first
}

// close makes add refuse all further posts.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
}

// drop removes all posts, and returns their number without the notice.
func (q *queue) drop() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.removeLocked(len(q.posts), errStopped)
}

// removeLocked gives the first n posts their result, and returns how many posts of senders have failed.
func (q *queue) removeLocked(n int, err error) (failed int) {
	for _, p := range q.posts[:n] {
		if p == q.notice {
			q.notice = nil
			if err == nil {
				q.untold -= q.telling
			}
		} else if err != nil {
			failed++
		}
		q.bytes -= p.bytes
		p.err = err
		close(p.done)
	}
	q.posts = slices.Delete(q.posts, 0, n)
	q.untold += failed
	q.moved = time.Now()
	q.delay = delayed{}
	return failed
}

func countPosts(n int) string {
	if n == 1 {
		return "1 post"
	}
	return fmt.Sprintf("%d posts", n)
}
