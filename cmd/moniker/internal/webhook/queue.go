package webhook

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"moniker/sshfront/bot/client"
)

// The bounds of the queue follow the cluster's default rate, so that a post that is let in is said within answerTime.
const (
	maxWaiting = 8               // messages, while the cluster takes one a second
	burst      = 20              // more messages, less those that the cluster has just taken
	stallTime  = 2 * time.Second // a message that takes longer has met an outage

	minText = 100 // characters that every cluster takes

	maxUnsettled = 256
	retryTime    = 10 * time.Minute // twice Alertmanager's default group_interval
)

var (
	errFlood   = errors.New("the queue is full")
	errStalled = errors.New("the queue is full because the cluster does not answer")
)

// post is the text of a request. Only queue.run uses messages, said and err until done is closed.
type post struct {
	hash     [sha256.Size]byte // of room and text
	id, room string
	messages []string
	said     int // messages that the cluster has accepted
	err      error
	done     chan struct{}
	expires  time.Time // while it is unsettled
}

func (p *post) finished() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// queue says posts in their order.
type queue struct {
	client Client
	posts  chan *post // never full, because a post has at least one message

	mu        sync.Mutex
	waiting   int       // messages
	refilled  time.Time // when the cluster allows a whole burst again
	progress  time.Time // when the last message was answered, or the queue was last empty
	unsettled []*post   // of which some may be said, and whose sender has got no 200; oldest first
}

func newQueue(c Client) *queue { return &queue{client: c, posts: make(chan *post, maxWaiting+burst)} }

// say returns nil when the cluster has accepted all of a text. After the error of ctx the text stays in the queue.
func (q *queue) say(ctx context.Context, room, text string, l limits) error {
	hash := sha256.Sum256([]byte(room + "\n" + text))
	p := q.recall(room, hash)
	if p == nil {
		p = &post{hash: hash, id: rand.Text(), room: room, messages: l.split(text)}
	}
	var err error
	if p.done == nil || (p.finished() && p.err != nil) {
		err = q.add(p)
	}
	if err == nil {
		select {
		case <-p.done:
			err = p.err
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil && p.done != nil {
		q.remember(p)
		return ctx.Err()
	} else if err != nil && p.said > 0 {
		q.remember(p)
	}
	return err
}

// add queues the messages of a post that are not said yet.
func (q *queue) add(p *post) error {
	err := q.reserve(len(p.messages) - p.said)
	if err == nil {
		p.done, p.err = make(chan struct{}), nil
		q.posts <- p
	}
	return err
}

// reserve makes room for messages, or returns why there is none.
func (q *queue) reserve(messages int) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch spent := max(0, int(time.Until(q.refilled)/time.Second)); {
	case q.waiting == 0:
		q.progress = time.Now()
	case q.waiting+messages <= maxWaiting+burst-spent:
	case time.Since(q.progress) > stallTime:
		return errStalled // Alertmanager retries after 503, but not after 429
	default:
		return errFlood
	}
	q.waiting += messages
	return nil
}

// release records an answer of the cluster, after which some messages wait no more.
func (q *queue) release(messages int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting, q.progress = q.waiting-messages, time.Now()
	q.refilled = q.progress.Add(min(max(0, q.refilled.Sub(q.progress))+time.Second, burst*time.Second))
}

// run says the posts until ctx ends. A refusal ends its post.
func (q *queue) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-q.posts:
			for p.err == nil && p.said < len(p.messages) {
				r := client.Request{Do: "say", ID: fmt.Sprint(p.id, "-", p.said), Room: p.room, Text: p.messages[p.said], Verbatim: true}
				_, p.err = q.client.Do(ctx, r)
				if q.halve(p) {
					p.err = nil
				} else if p.err != nil {
					q.release(len(p.messages) - p.said)
				} else {
					p.said++
					q.release(1)
				}
			}
			close(p.done)
		}
	}
}

// halve splits the next message of a post if the cluster has refused it as too long, because an operator has lowered
// the limit since the hello. It reports whether it did.
func (q *queue) halve(p *post) bool {
	var refused *client.Error
	size := utf8.RuneCountInString(p.messages[p.said])
	if !errors.As(p.err, &refused) || refused.Code != "too long" || size <= minText {
		return false
	}
	head, rest := limits{text: (size + 1) / 2, lines: size}.cut(p.messages[p.said])
	parts := slices.DeleteFunc([]string{head, rest}, func(part string) bool { return strings.TrimSpace(part) == "" })
	p.messages = slices.Replace(p.messages, p.said, p.said+1, parts...)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting += len(parts) - 1
	return true
}

// remember keeps a post for its sender's retry.
func (q *queue) remember(p *post) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.expires = time.Now().Add(retryTime)
	q.unsettled = append(slices.Delete(q.unsettled, 0, max(0, len(q.unsettled)+1-maxUnsettled)), p)
}

// recall removes and returns the post that a request repeats, or nil. After a new post, those that are said in its
// room count as new, too. "down, up, down" must not lose its end, even if a late retry is said twice for that.
func (q *queue) recall(room string, hash [sha256.Size]byte) *post {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.unsettled = slices.DeleteFunc(q.unsettled, func(p *post) bool { return p.finished() && time.Now().After(p.expires) })
	i := slices.IndexFunc(q.unsettled, func(p *post) bool { return p.hash == hash })
	if i < 0 {
		q.unsettled = slices.DeleteFunc(q.unsettled, func(p *post) bool { return p.finished() && p.room == room })
		return nil
	}
	p := q.unsettled[i]
	q.unsettled = slices.Delete(q.unsettled, i, i+1)
	return p
}
