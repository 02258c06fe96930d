package webhook

import (
	"context"
	"errors"
	"log"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"moniker/sshfront/bot/client"
)

const (
	minTextLimit = 100 // message length in characters that every cluster accepts

	// These constants bound the delay before a temporarily refused message is retried. The delay stays short even if
	// the room's slow mode requires a long wait, because an operator may turn slow mode off at any time.
	minRetryDelay = time.Second
	maxRetryDelay = 5 * time.Second

	noticeInterval = 15 * time.Second // how often an idle worker retries telling the room about refused posts; attempts fail while, for example, the bot is muted
)

// roomWorker sends the queued posts for one room to the cluster. It has at most one message in flight, so posts
// accumulate and are batched while the cluster is slow to respond.
type roomWorker struct {
	room   string
	queue  *queue
	client Client
	limits atomic.Pointer[limits]
	log    *log.Logger
}

// queuedPost is the result of an attempt to queue a post.
type queuedPost struct {
	worker  *roomWorker
	post    *post
	isRetry bool
	err     error // why the queue has refused the post
}

// enqueue adds a post to the queue, with the text that the room is to see.
func (w *roomWorker) enqueue(c content) queuedPost {
	if !c.calls && hasCallWord(c.text) {
		w.log.Printf("%s: %s", w.room, idleWordWarning)
	}
	l := w.limits.Load()
	c.text = l.truncate(l.showCall(c))
	p, isRetry, err := w.queue.add(c)
	return queuedPost{worker: w, post: p, isRetry: isRetry, err: err}
}

// run sends posts until ctx is done, and then drops the posts that are still queued.
func (w *roomWorker) run(ctx context.Context) {
	for ctx.Err() == nil {
		if m, ok := w.queue.peekMessage(*w.limits.Load()); ok {
			w.sendMessage(ctx, m)
			continue
		}
		select {
		case <-w.queue.added:
		case <-time.After(noticeInterval):
			w.queue.addRefusalNotice()
		case <-ctx.Done():
		}
	}
	if n := w.queue.dropAll(); n > 0 {
		w.log.Printf("%s: %s dropped, because the webhook stops.", w.room, formatPostCount(n))
	}
}

// sendMessage makes one attempt to send m and reports the result to the queue.
func (w *roomWorker) sendMessage(ctx context.Context, m message) {
	answer, err := w.client.Do(ctx, client.Request{Do: "say", Room: w.room, Text: m.text, Verbatim: true, Call: m.calls})
	if err == nil {
		w.queue.markAccepted(m)
		if answer.Text != "" { // for example, a warning that an @here notified no users
			w.log.Printf("%s: %s", w.room, answer.Text)
		}
		return
	}
	if ctx.Err() != nil {
		return
	}
	refusal := new(client.Error)
	errors.As(err, &refusal)
	size := utf8.RuneCountInString(m.text)
	switch code := refusal.Code; {
	case code == "slow mode", code == "unreachable", code == "session ended":
		w.backOff(ctx, refusal)
	case code == "too long" && size > minTextLimit: // an operator has lowered the message size limit since the bot logged in
		w.limits.Store(&limits{text: max(minTextLimit, (size+1)/2), lines: w.limits.Load().lines})
	case code == "bad request" && m.posts > 1: // retry separately, so that one bad post does not fail the others
		w.queue.unbatch(m)
	default:
		n := w.queue.markRefused(m, err)
		_, reason := statusForError(err)
		if n > 0 {
			w.log.Printf("%s: %s refused. %s", w.room, formatPostCount(n), reason)
		}
	}
}

// backOff records a temporary refusal and waits before the next attempt.
func (w *roomWorker) backOff(ctx context.Context, refusal *client.Error) {
	if w.queue.markPostponed(refusal) {
		w.log.Printf("%s: posts wait. %v", w.room, refusal)
	}
	select {
	case <-time.After(min(max(minRetryDelay, refusal.Wait), maxRetryDelay)):
	case <-ctx.Done():
	}
}

// await blocks an HTTP request until its post p has a result. While the room's slow mode delays the post, await keeps
// waiting instead of returning an error, because the post will be delivered without a retry.
func (w *roomWorker) await(ctx context.Context, p *post, isRetry bool) error {
	began, maxStall := time.Now(), stallTimeout
	if isRetry {
		maxStall = retryStallTimeout
	}
	for {
		err := w.queue.await(ctx, p, maxStall)
		var d delayedError
		if errors.As(err, &d) && d.cause != nil && d.cause.Code == "slow mode" {
			continue
		}
		if err != nil && time.Since(began) >= minSenderTimeout {
			w.queue.expectRetry(p)
		}
		return err
	}
}

// drain closes the queue, and waits until the remaining posts and any final refusal notice are sent. It stops waiting
// if the queue makes no progress for stallTimeout.
func (w *roomWorker) drain() {
	w.queue.close()
	if n, last := w.queue.lengthAndLastPost(); n > 0 {
		w.log.Printf("%s: sending %s before the webhook stops. A second signal drops the rest.", w.room, formatPostCount(n))
		if errors.As(w.queue.await(context.Background(), last, stallTimeout), new(delayedError)) {
			return
		}
	}
	w.queue.addRefusalNotice()
	if _, notice := w.queue.lengthAndLastPost(); notice != nil {
		_ = w.queue.await(context.Background(), notice, stallTimeout) // best effort, because every refusal is already logged
	}
}
