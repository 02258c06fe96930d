package push

import (
	"context"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/pushstate"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

const pollInterval = time.Second

// Role says whether a node sends pushes.
type Role byte

// The roles of a node.
const (
	Undecided Role = iota // the node has no majority; it keeps its waiting messages, because it may lead again
	Idle
	Chosen
	Relieved
)

// Config holds what a Pusher needs from its node.
type Config struct {
	URL       string            // the ntfy server, without a path
	Token     string            // may be empty
	Transport http.RoundTripper // nil means http.DefaultTransport

	View        func(func(*fsm.State))
	Feed        Feed
	Archive     chathistory.Archive // may be nil
	Role        func() Role
	RefreshRole func()
	Now         func() time.Time // the wall clock with which this node stamps messages as leader
	Logger      hclog.Logger
}

// Pusher sends the pushes of a node. Its methods are safe for concurrent use.
type Pusher struct {
	config          Config
	server          *ntfyClient
	dropped         atomic.Int64
	archiveWarnings rate.Sometimes

	mu     sync.Mutex
	tested map[id.Identity]time.Time // the tests of the last minInterval
}

// New returns a Pusher. Call Run to start it.
func New(c Config) *Pusher {
	return &Pusher{config: c, server: newNtfyClient(c), archiveWarnings: rate.Sometimes{Interval: time.Minute}, tested: map[id.Identity]time.Time{}}
}

// Counts returns the numbers of accepted requests, of failed requests and of unread messages that were given up.
func (p *Pusher) Counts() (sent, failed, dropped int64) {
	return p.server.sent.Load(), p.server.failed.Load(), p.dropped.Load()
}

// Run sends pushes whenever the node is the leader, until ctx ends.
func (p *Pusher) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	changed := make(chan struct{}, 1)
	stop := p.config.Feed.Watch(func() {
		select {
		case changed <- struct{}{}:
		default:
		}
	})
	defer stop()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	results := make(chan attempt, maxInFlight)
	pending := newSchedule(p.config.View)
	var found *scanner
	for {
		select {
		case <-ticker.C:
			found = p.poll(found, pending)
		case <-changed:
			if found != nil && found.hasNewCall() {
				found = p.poll(found, pending)
			}
		case result := <-results:
			pending.finish(result)
		case <-ctx.Done():
			return
		}
		for pending.hasNext(p.server.limiter.capacity(time.Now())) && p.config.Role() == Chosen {
			next := pending.start()
			running.Go(func() { results <- p.send(ctx, next) })
		}
	}
}

// poll schedules the pushes that are due, if the node is the leader. It returns the scanner for the next poll, which
// is nil on a follower.
func (p *Pusher) poll(found *scanner, pending *schedule) *scanner {
	pending.clear()
	switch p.config.Role() {
	case Idle:
		return nil
	case Chosen, Relieved:
		if found == nil {
			found = newScanner(p.config.View, p.config.Feed, p.config.Now)
		}
		found.scan()
		p.dropped.Add(pending.fill(found.mailboxes))
	}
	return found
}

// send pushes the messages that are due for one user, and returns the attempt with its result.
func (p *Pusher) send(ctx context.Context, a attempt) attempt {
	reader := chathistory.Reader{View: p.config.View, Archive: p.config.Archive, Who: a.box.who}
	rows, missing := reader.Get(a.due...)
	a.covered = a.due
	if missing.Unavailable != nil {
		p.archiveWarnings.Do(func() {
			p.config.Logger.Warn("cannot push older messages: the archive is unavailable", "error", missing.Unavailable)
		})
		a.covered = nil
		for _, row := range rows {
			a.covered = append(a.covered, chathistory.Ref{Place: row.Place, ID: row.ID})
		}
	}
	partial := len(a.covered) < len(a.due)
	n, needed := compose(p.config.View, a.box.who, rows, partial)
	if needed || partial {
		a.at = time.Now()
	}
	if needed {
		a.answer = p.server.publish(ctx, n)
	}
	return a
}

// Test sends a user a push from this node, and waits for the server's answer. The error is meant for the user.
func (p *Pusher) Test(ctx context.Context, who id.Identity, l lang.Lang) error {
	topic := fsm.Query(p.config.View, func(st *fsm.State) string { return topicOf(st, who) })
	if topic == "" {
		return lang.New("push is off")
	}
	if wait, cause := p.server.limiter.wait(time.Now()); wait > 0 {
		return lang.New("%s. Try again in %s", cause, lang.Span(render.Left(wait)))
	}
	if wait := p.admitTest(who, time.Now()); wait > 0 {
		return lang.New("you can send one test a minute. Try again in %s", lang.Span(render.Left(wait)))
	}
	text := l.Text("Push works. Calls ring like this. Mentions and direct messages that stay unread arrive with normal priority.")
	a := p.server.publish(ctx, notification{topic: topic, text: text, isTest: true})
	if !a.accepted {
		return a.explain()
	}
	return nil
}

// admitTest records a test, or returns how long the user must wait. All users share the server's rate limit.
func (p *Pusher) admitTest(who id.Identity, now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.tested, func(_ id.Identity, at time.Time) bool { return now.Sub(at) >= minInterval })
	if at, recent := p.tested[who]; recent {
		return minInterval - now.Sub(at)
	}
	p.tested[who] = now
	return 0
}

// Report returns whether this node can push. It does not block.
func (p *Pusher) Report() pushstate.Report { return pushstate.Report{State: pushstate.Working} }
