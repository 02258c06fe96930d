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

// Hooks connect a Leadership to other components. They must not block.
type Hooks struct {
	Started       func()            // called when this node's batcher starts to accept commands
	Established   func()            // called when the new leader has applied all entries of earlier terms
	ConfirmedHash func() *fsm.Check // returns the latest state hash confirmed by a majority of voters, or nil
}

// Leadership runs a batcher whenever raft makes this node leader. Its methods are safe for concurrent
// use.
type Leadership struct {
	env          *base.Env
	view         *view.View
	machine      *replica.Machine
	hooks        Hooks
	current      atomic.Pointer[batcher] // nil while this node does not lead
	timesLeading atomic.Int64
}

// NewLeadership returns the Leadership of a node that does not lead yet.
func NewLeadership(env *base.Env, v *view.View, m *replica.Machine, hooks Hooks) *Leadership {
	return &Leadership{env: env, view: v, machine: m, hooks: hooks}
}

// IsLeading reports whether this node is running a batcher that accepts commands.
func (l *Leadership) IsLeading() bool { return l.current.Load() != nil }

// EstablishedTerm returns the term in which this node is the leader. ok is false if the node is not the leader or has
// not yet applied all entries of earlier terms.
func (l *Leadership) EstablishedTerm() (term uint64, ok bool) {
	b := l.current.Load()
	if b == nil || !b.isEstablished() || !l.view.IsLeaderInTerm(b.term) {
		return 0, false
	}
	return b.term, true
}

// ElectionsWon returns how often this node has become the leader.
func (l *Leadership) ElectionsWon() int64 { return l.timesLeading.Load() }

// Run runs a batcher whenever raft makes this node the leader, until ctx ends. It is the only reader of raft's
// LeaderCh, which buffers only the latest value. Run may therefore miss a loss of leadership, so it treats every true
// value from the channel as a new term. NotifyCh cannot be used instead, because it blocks raft's main goroutine.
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
		restarted := false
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
			if !l.view.IsLeader() {
				continue
			}
			// The batcher has stopped although this node is still the raft leader, for example after a disk stall.
			// Start a new batcher.
			restarted = true
			base.Sleep(ctx, 100*time.Millisecond)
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
			l.runBatcher(leading, restarted)
		}()
	}
}

// runBatcher runs one batcher until the batcher stops. If restarted is true, an earlier batcher ran in the same term,
// and runBatcher logs the restart.
func (l *Leadership) runBatcher(ctx context.Context, restarted bool) {
	b := newBatcher(l.env, l.view.Raft(), l.machine, l.hooks.ConfirmedHash)
	l.current.Store(b)
	defer l.current.CompareAndSwap(b, nil)
	l.timesLeading.Add(1)
	if restarted {
		l.env.Log.Info("this node leads again", "term", b.term)
	}
	l.hooks.Started()
	err := b.run(ctx, l.hooks.Established)
	if ctx.Err() == nil && !l.env.IsStopping() && !errors.Is(err, raft.ErrLeadershipLost) && !errors.Is(err, raft.ErrNotLeader) {
		l.env.Log.Warn("stopped leading because of an error", "term", b.term, "why", err)
	}
	l.env.Log.Info("this node no longer leads", "term", b.term)
}
