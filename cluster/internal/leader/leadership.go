package leader

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/fsm"
)

// Hooks connect a Leadership with other parts. They must not block.
type Hooks struct {
	Began     func()            // this node takes commands into its batcher
	Opened    func()            // OpenTerm has become true
	Confirmed func() *fsm.Check // returns the newest hash that a majority of voters has, or nil
}

// Leadership runs a batcher whenever raft makes this node leader. Its methods are safe for concurrent
// use.
type Leadership struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	hooks   Hooks
	current atomic.Pointer[batcher] // nil while this node does not lead
	times   atomic.Int64
}

// NewLeadership returns the Leadership of a node that does not lead yet.
func NewLeadership(env *base.Env, v *view.View, m *replica.Machine, hooks Hooks) *Leadership {
	return &Leadership{env: env, view: v, machine: m, hooks: hooks}
}

// Leads reports whether this node has a batcher that takes commands.
func (l *Leadership) Leads() bool { return l.current.Load() != nil }

// OpenTerm returns the term in which this node leads. ok is false if it does not, or has not yet
// applied all entries of earlier terms.
func (l *Leadership) OpenTerm() (term uint64, ok bool) {
	b := l.current.Load()
	if b == nil || !b.hasOpened() || !l.view.LeadsIn(b.term) {
		return 0, false
	}
	return b.term, true
}

// Times returns how often this node has begun to lead.
func (l *Leadership) Times() int64 { return l.times.Load() }

// Run runs a batcher whenever raft makes this node leader, until ctx ends.
// It is the only reader of LeaderCh, which has room for one value and keeps the newest. A
// false between two trues may be lost, so every true means a new term. NotifyCh is no
// alternative, because it blocks raft's main goroutine.
func (l *Leadership) Run(ctx context.Context) {
	var done chan struct{} // closed when the current leadership has ended
	cancel := func() {}
	stop := func() {
		cancel()
		if done != nil {
			<-done
		}
		done = nil
	}
	defer func() { stop() }()
	for {
		again := false
		select {
		case <-ctx.Done():
			return
		case leading := <-l.view.Raft().LeaderCh():
			stop()
			if !leading {
				continue
			}
		case <-done:
			stop()
			if !l.view.Leads() {
				continue
			}
			// The leadership ended and raft still leads, for example after a disk stalled.
			// Start again.
			again = true
			base.Pause(ctx, 100*time.Millisecond)
			if ctx.Err() != nil {
				return
			}
		}
		leading, end := context.WithCancel(ctx)
		finished := make(chan struct{})
		cancel, done = end, finished
		go func() {
			defer close(finished)
			defer end()
			l.lead(leading, again)
		}()
	}
}

// lead runs one batcher until it ends. again means that it follows another one in the same term,
// which is not logged elsewhere.
func (l *Leadership) lead(ctx context.Context, again bool) {
	b := newBatcher(l.env, l.view.Raft(), l.machine, l.hooks.Confirmed)
	l.current.Store(b)
	defer l.current.CompareAndSwap(b, nil)
	l.times.Add(1)
	if again {
		l.env.Log.Info("this node leads again", "term", b.term)
	}
	l.hooks.Began()
	err := b.run(ctx, l.hooks.Opened)
	if ctx.Err() == nil && !l.env.IsEnding() && !errors.Is(err, raft.ErrLeadershipLost) && !errors.Is(err, raft.ErrNotLeader) {
		l.env.Log.Warn("stopped leading because of an error", "term", b.term, "why", err)
	}
	l.env.Log.Info("this node no longer leads", "term", b.term)
}
