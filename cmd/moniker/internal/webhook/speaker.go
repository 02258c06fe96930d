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
	minText = 100 // characters that every cluster takes

	// A postponed message is sent again within these bounds, because an operator may end a long slow mode early.
	minPause = time.Second
	maxPause = 5 * time.Second

	noticeInterval = 15 * time.Second // between attempts to tell a quiet room of refused posts, such as during a mute
)

// speaker says the posts for one room. It has one message in flight, so posts gather while the cluster delays its answer.
type speaker struct {
	room   string
	queue  *queue
	client Client
	limits atomic.Pointer[limits]
	log    *log.Logger
}

// run says posts until ctx ends, and then drops the others.
func (s *speaker) run(ctx context.Context) {
	for ctx.Err() == nil {
		if m, ok := s.queue.next(*s.limits.Load()); ok {
			s.say(ctx, m)
			continue
		}
		select {
		case <-s.queue.added:
		case <-time.After(noticeInterval):
			s.queue.tell()
		case <-ctx.Done():
		}
	}
	if n := s.queue.drop(); n > 0 {
		s.log.Printf("%s: %s dropped, because the webhook stops.", s.room, countPosts(n))
	}
}

// say sends a message once, and reports the result to the queue.
func (s *speaker) say(ctx context.Context, m message) {
	answer, err := s.client.Do(ctx, client.Request{Do: "say", Room: s.room, Text: m.text, Verbatim: true})
	if err == nil {
		s.queue.accepted(m)
		if answer.Text != "" { // such as an @here that has alerted nobody
			s.log.Printf("%s: %s", s.room, answer.Text)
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
		s.postpone(ctx, refusal)
	case code == "too long" && size > minText: // an operator has lowered the limit since the hello
		s.limits.Store(&limits{text: max(minText, (size+1)/2), lines: s.limits.Load().lines})
	case code == "bad request" && m.posts > 1: // one text must not cost the others
		s.queue.separate(m)
	default:
		n := s.queue.refused(m, err)
		_, why := explain(err)
		if n > 0 {
			s.log.Printf("%s: %s refused. %s", s.room, countPosts(n), why)
		}
	}
}

// postpone waits after a refusal that passes by itself.
func (s *speaker) postpone(ctx context.Context, refusal *client.Error) {
	if s.queue.postponed(refusal) {
		s.log.Printf("%s: posts wait. %v", s.room, refusal)
	}
	select {
	case <-time.After(min(max(minPause, refusal.Wait), maxPause)):
	case <-ctx.Done():
	}
}

// await returns the result of a post for its sender. Slow mode causes no error, because the retries would fill the
// queue faster than it moves, and none of them would ever succeed.
func (s *speaker) await(ctx context.Context, p *post) error {
	for {
		err := s.queue.await(ctx, p)
		var d delayed
		if !errors.As(err, &d) || d.cause == nil || d.cause.Code != "slow mode" {
			return err
		}
	}
}

// drain closes the queue, and waits for its posts and a last notice. It gives up if the queue does not move for answerTime.
func (s *speaker) drain() {
	s.queue.close()
	if n, last := s.queue.last(); n > 0 {
		s.log.Printf("%s: sending %s before the webhook stops. A second signal drops the rest.", s.room, countPosts(n))
		if errors.As(s.queue.await(context.Background(), last), new(delayed)) {
			return
		}
	}
	s.queue.tell()
	if _, notice := s.queue.last(); notice != nil {
		_ = s.queue.await(context.Background(), notice) // the log has each refusal
	}
}
