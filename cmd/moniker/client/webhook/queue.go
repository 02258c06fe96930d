package webhook

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/wakeup"
)

const (
	maxQueuedBytes = 1 << 20 // max bytes queued per room
	postOverhead   = 100     // bytes charged per post in addition to its text, so that the number of posts is bounded too

	stallTimeout = 10 * time.Second // an HTTP request fails if the queue makes no progress for this long; the value is below Grafana's 30 s timeout

	// retryStallTimeout replaces stallTimeout for a retry. Senders pause longer after each failure, and a post that
	// is delivered during a pause may be duplicated by the next retry.
	retryStallTimeout = time.Minute

	retryWindow      = time.Minute            // how long after its delivery the newest post can answer a retry
	minSenderTimeout = 500 * time.Millisecond // a sender that disconnects sooner ignores the response, so it does not retry
)

var (
	errFull    = errors.New("the queue is full")
	errStopped = errors.New("the webhook has stopped")
)

// delayedError reports that a post is still queued because the queue has stalled.
type delayedError struct {
	cause *client.Error // the cluster's last refusal, or nil if it has not answered
}

// Error implements error.
func (d delayedError) Error() string {
	if d.cause == nil {
		return "The cluster has not answered."
	}
	return d.cause.Error()
}

// post is the queued text of one HTTP request and its retries.
type post struct {
	content
	unsent string
	bytes  int  // size charged against maxQueuedBytes
	alone  bool // the post must not be combined with others
	done   chan struct{}
	err    error // the result, set before done is closed

	expectsRetry bool      // the last request ended without the result
	finished     time.Time // when the post left the queue
}

// message is a chat message built from the head of a queue. It contains one or more complete posts, or a part of one
// post.
type message struct {
	content
	posts int
	rest  string // the remainder of a post that continues in the next message
}

// queue holds the posts for one room. Any goroutine may add a post and wait for its result. A single worker fetches
// messages, and must report each message's result before it fetches the next.
type queue struct {
	added wakeup.Signal // wakes the worker

	mu           sync.Mutex
	posts        []*post
	inFlight     int   // number of posts at the head of the queue that the worker is sending
	newest       *post // the post of the latest request, even if it has left the queue
	bytes        int
	lastProgress time.Time // when a message last left the queue
	delay        delayedError
	answered     bool // the cluster has answered since the queue was last empty
	closed       bool

	unreported  int   // number of refused posts not yet reported to the room
	notice      *post // the queued notice about refused posts, or nil
	noticeCount int   // number of refused posts that the queued notice reports
}

func newQueue() *queue { return &queue{added: wakeup.NewSignal()} }

// add queues a post, or returns errFull or errStopped. For a retry, it returns the existing post.
func (q *queue) add(c content) (_ *post, isRetry bool, _ error) {
	defer q.added.Raise()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		q.unreported++
		return nil, false, errStopped
	}
	if p := q.reuseLocked(c); p != nil {
		p.expectsRetry = false
		q.newest = p
		return p, true, nil
	}
	if q.bytes >= maxQueuedBytes { // the new text's size is not counted, because otherwise a stream of small posts could keep a large post from ever fitting
		q.unreported++
		return nil, false, errFull
	}
	q.newest = q.insertLocked(len(q.posts), c)
	return q.newest, false, nil
}

// reuseLocked returns a post with this content that expects a retry, or nil. The request may also be an alert that fires
// again, so the post must come after all others. It is therefore either the newest post, or an unsent post, which
// reuseLocked moves to the end of the queue.
func (q *queue) reuseLocked(c content) *post {
	matches := func(p *post) bool { return p != nil && p.expectsRetry && p.content == c }
	if p := q.newest; matches(p) && p.err == nil && (p.finished.IsZero() || time.Since(p.finished) < retryWindow) {
		return p
	}
	for i, p := range q.posts {
		if i >= q.inFlight && matches(p) && p.unsent == c.text {
			q.posts = append(slices.Delete(q.posts, i, i+1), p)
			return p
		}
	}
	return nil
}

// expectRetry lets the next request with the same text reuse p.
func (q *queue) expectRetry(p *post) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.expectsRetry = true
}

func (q *queue) insertLocked(at int, c content) *post {
	p := &post{content: c, unsent: c.text, bytes: len(c.text) + postOverhead, done: make(chan struct{})}
	q.posts = slices.Insert(q.posts, at, p)
	q.bytes += p.bytes
	return p
}

// await waits for the result of p. It returns ctx.Err() if ctx is done first, and a delayedError if the queue makes
// no progress for maxStall. As long as the queue makes progress, await keeps waiting. An error would make the
// HTTP sender retry, which would only lengthen the queue.
func (q *queue) await(ctx context.Context, p *post, maxStall time.Duration) error {
	for timeout := maxStall; ; {
		select {
		case <-p.done:
			return p.err
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(timeout):
		}
		q.mu.Lock()
		lastProgress, delay := q.lastProgress, q.delay
		q.mu.Unlock()
		timeout = time.Until(lastProgress.Add(maxStall))
		if timeout <= 0 {
			return delay
		}
	}
}

// lengthAndLastPost returns the number of queued posts and the last post, which is nil if the queue is empty.
func (q *queue) lengthAndLastPost() (int, *post) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.posts) == 0 {
		return 0, nil
	}
	return len(q.posts), q.posts[len(q.posts)-1]
}

// peekMessage builds the next message from as many posts as fit, without removing them. It reports false if the queue
// is empty. The first post after a pause is sent alone, because the cluster may be down, and retries can duplicate
// every post that is in flight. A call begins with the beginning of a post that calls, because a push shows no more.
func (q *queue) peekMessage(l limits) (message, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.posts) == 0 {
		return message{}, false
	}
	m := message{posts: 1}
	q.inFlight = 1
	first := q.posts[0]
	m.text, m.rest = l.cutMessage(first.unsent)
	m.calls = first.calls && first.unsent == first.text
	if m.rest != "" || first.alone || !q.answered {
		return m, true
	}
	for _, p := range q.posts[1:] {
		joined := m.text + "\n" + p.unsent
		if !l.fits(joined) || (p.calls && !m.calls) {
			break
		}
		m.text = joined
		m.posts++
		q.inFlight++
	}
	return m, true
}

// markAccepted removes a message that the cluster has accepted from the queue. The acceptance shows that the bot can
// post to the room, so markAccepted also queues any pending notice about refused posts.
func (q *queue) markAccepted(m message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if m.rest != "" {
		q.posts[0].unsent = m.rest
		m.posts = 0
	}
	q.removeLocked(m.posts, nil)
	q.addRefusalNoticeLocked()
}

// countRefusal adds a post that never reached the queue to the next notice about refused posts.
func (q *queue) countRefusal() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.unreported++
}

// addRefusalNotice queues a notice for the room if any refused posts have not been reported yet.
func (q *queue) addRefusalNotice() {
	defer q.added.Raise()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.addRefusalNoticeLocked()
}

func (q *queue) addRefusalNoticeLocked() {
	if q.unreported > 0 && q.notice == nil {
		q.noticeCount = q.unreported
		// Insert the notice second in the queue, so that it is sent soon but neither interrupts a partly sent post
		// nor starves the other posts.
		text := fmt.Sprintf("[The webhook has refused %s. Its log says why.]", formatPostCount(q.noticeCount))
		q.notice = q.insertLocked(min(1, len(q.posts)), content{text: text})
	}
}

// markRefused removes the posts in m and fails them with err. It returns how many failed, not counting the webhook's
// own notice.
func (q *queue) markRefused(m message, err error) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.removeLocked(m.posts, err)
}

// unbatch marks each post in m to be sent as a separate message.
func (q *queue) unbatch(m message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.posts[:m.posts] {
		p.alone = true
	}
}

// markPostponed records that the cluster has temporarily refused a message. It reports whether this refusal is the
// first since the queue last made progress.
func (q *queue) markPostponed(cause *client.Error) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	first := q.delay.cause == nil
	q.delay.cause = cause
	q.answered = true
	q.inFlight = 0
	return first
}

// close causes all later calls of add to fail with errStopped.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
}

// dropAll removes all posts and fails them with errStopped. It returns how many failed, not counting the webhook's
// own notice.
func (q *queue) dropAll() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.removeLocked(len(q.posts), errStopped)
}

// removeLocked removes the first n posts and completes them with err. It returns how many failed, not counting the
// webhook's own notice.
func (q *queue) removeLocked(n int, err error) (failed int) {
	for _, p := range q.posts[:n] {
		if p == q.notice {
			q.notice = nil
			if err == nil {
				q.unreported -= q.noticeCount
			}
		} else if err != nil {
			failed++
		}
		q.bytes -= p.bytes
		p.err = err
		p.finished = time.Now()
		close(p.done)
	}
	q.posts = slices.Delete(q.posts, 0, n)
	q.inFlight = 0
	q.answered = len(q.posts) > 0
	q.unreported += failed
	q.lastProgress = time.Now()
	q.delay = delayedError{}
	return failed
}

func formatPostCount(n int) string {
	if n == 1 {
		return "1 post"
	}
	return fmt.Sprintf("%d posts", n)
}
