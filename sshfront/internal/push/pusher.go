package push

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/chathistory"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const pollInterval = time.Second

// Role says whether a node sends pushes.
type Role byte

// The roles of a node.
const (
	Undecided Role = iota // the node has no majority; it keeps its waiting messages, because it may lead again
	Leader
	Follower
)

// Config holds what a Pusher needs from its node.
type Config struct {
	URL       string            // the ntfy server, without a path
	Token     string            // may be empty
	Transport http.RoundTripper // nil means http.DefaultTransport

	View    func(func(*fsm.State))
	Feed    Feed
	Archive chathistory.Archive // may be nil
	Role    func() Role
	Now     func() time.Time // the wall clock with which this node stamps messages as leader
	Logger  hclog.Logger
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
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var found *scanner
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		switch p.config.Role() {
		case Follower:
			found = nil
		case Leader:
			if found == nil {
				found = newScanner(p.config.View, p.config.Feed, p.config.Now)
			}
			found.scan()
			p.sendAll(ctx, found)
		}
	}
}

// selectDue prunes the mailboxes, and returns those that need a push. Users who were served longest ago come first.
func (p *Pusher) selectDue(all map[id.Identity]*mailbox) (due []*mailbox) {
	now := time.Now()
	for who, box := range all {
		p.config.View(func(st *fsm.State) {
			p.dropped.Add(box.prune(st, now))
			switch {
			case box.isDue(st, now):
				due = append(due, box)
			case box.isUnused(now):
				delete(all, who)
			}
		})
	}
	slices.SortFunc(due, func(a, b *mailbox) int { return a.attempted.Compare(b.attempted) })
	return due
}

// sendAll makes requests until the next poll is due, or the limiter pauses them.
func (p *Pusher) sendAll(ctx context.Context, found *scanner) {
	if p.isPaused() {
		return
	}
	due := p.selectDue(found.mailboxes)
	began := time.Now()
	for _, box := range due {
		if p.isPaused() || ctx.Err() != nil || time.Since(began) > pollInterval || p.config.Role() != Leader {
			return
		}
		p.send(ctx, found, box)
	}
}

func (p *Pusher) isPaused() bool {
	wait, _ := p.server.limiter.wait(time.Now())
	return wait > 0
}

// send pushes the messages that are due for one user. A message stays in the mailbox if the ntfy server fails, or if it
// has left memory and the archive is unavailable.
func (p *Pusher) send(ctx context.Context, found *scanner, box *mailbox) {
	due := box.due(time.Now())
	reader := chathistory.Reader{View: p.config.View, Archive: p.config.Archive, Who: box.who}
	rows, missing := reader.Get(due...)
	covered := due
	if missing.Unavailable != nil {
		p.archiveWarnings.Do(func() {
			p.config.Logger.Warn("cannot push older messages: the archive is unavailable", "error", missing.Unavailable)
		})
		covered = nil
		for _, row := range rows {
			covered = append(covered, chathistory.Ref{Place: row.Place, ID: row.ID})
		}
	}
	partial := len(covered) < len(due)
	n, needed := compose(p.config.View, box.who, rows, partial)
	if !needed && !partial {
		box.remove(due)
		return
	}
	box.attempted = time.Now()
	if needed && p.publishWhileScanning(ctx, found, n) == nil {
		box.recordPush(covered)
		p.config.View(box.startInterval)
	}
}

// publishWhileScanning makes a request, and keeps scanning until it ends. Otherwise the messages of a whole timeout
// would be scanned in one burst, which takes a core away from the sessions.
func (p *Pusher) publishWhileScanning(ctx context.Context, found *scanner, n notification) error {
	result := make(chan error)
	go func() { result <- p.server.publish(ctx, n) }()
	for {
		select {
		case err := <-result:
			return err
		case <-time.After(pollInterval):
			found.scan()
		}
	}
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
	return p.server.publish(ctx, notification{topic, l.Text("Push works. Mentions and direct messages that stay unread arrive here.")})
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
