package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

var errWedged = errors.New("raft refuses all commands because of a handover that has long ended (hashicorp/raft#696): start this node again")

// watchLeadership runs a leadership whenever raft makes this node leader, until ctx ends.
// It is the only reader of LeaderCh, which has room for one value and keeps the newest. A
// false between two trues may be lost, so every true means a new term. NotifyCh is no
// alternative, because it blocks raft's main goroutine.
func (n *Node) watchLeadership(ctx context.Context) {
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
	var transfer wedgeDetector
	var last error  // why the last leadership ended
	var opened bool // the last leadership accepted commands
	for {
		again := false
		select {
		case <-ctx.Done():
			return
		case leading := <-n.raft.LeaderCh():
			stop()
			if !leading {
				continue
			}
		case <-done:
			stop()
			if n.raft.State() != raft.Leader {
				continue
			}
			if transfer.wedged(last, opened, n.config.Clock.Boot()) {
				n.halt(errWedged)
				return
			}
			// The leadership ended and raft still leads, for example after a disk stalled.
			// Start again.
			again = true
			select {
			case <-time.After(100 * time.Millisecond):
			case <-ctx.Done():
				return
			}
		}
		leading, end := context.WithCancel(ctx)
		finished := make(chan struct{})
		cancel, done = end, finished
		go func() {
			defer close(finished)
			defer end()
			opened, last = n.lead(leading, again)
		}()
	}
}

// lead runs one leadership until it ends. again means that it follows another one in the
// same term, which logLeader does not log. lead returns whether the leadership accepted
// commands, and why it ended.
func (n *Node) lead(ctx context.Context, again bool) (opened bool, err error) {
	l := newLeadership(n.raft, n.machine, n.config.Clock, n.config.Self, n.log)
	l.onOpen = func() { poke(n.membersChanged) }
	n.leadership.Store(l)
	defer n.leadership.CompareAndSwap(l, nil)
	n.counts.timesLeading.Add(1)
	if again {
		n.log.Info("this node leads again", "term", l.term)
	}
	poke(n.commands.wake)
	n.leaseKeeper.poke()
	err = l.run(ctx)
	if ctx.Err() == nil && !n.isEnding() && !errors.Is(err, raft.ErrLeadershipLost) && !errors.Is(err, raft.ErrNotLeader) {
		n.log.Warn("stopped leading because of an error", "term", l.term, "why", err)
	}
	n.log.Info("this node no longer leads", "term", l.term)
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.opened, err
}

// observeRaft follows raft's events until ctx ends. When the leader changes, all unapplied
// commands are sent again. When another node asks for this node's vote, the time is stored
// for stopWhenRemoved.
func (n *Node) observeRaft(ctx context.Context) {
	ch := make(chan raft.Observation, 16)
	o := raft.NewObserver(ch, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RequestVoteRequest, raft.RequestPreVoteRequest:
			n.voteWanted.Store(int64(n.config.Clock.Boot()))
		case raft.LeaderObservation:
			return true
		}
		return false
	})
	n.raft.RegisterObserver(o)
	defer n.raft.DeregisterObserver(o)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ch:
			n.leaderContext.renew()
			n.commands.rewind()
			n.leaseKeeper.poke()
			n.health.poke()
			n.setTimeouts()
		}
	}
}

// leaderContext ends when the leader changes, so that a call to the old leader does not
// delay calls to the next one.
type leaderContext struct {
	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelFunc
}

func newLeaderContext() *leaderContext {
	e := &leaderContext{}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	return e
}

// renew ends the context and begins the next.
func (c *leaderContext) renew() {
	c.mu.Lock()
	c.cancel()
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.mu.Unlock()
}

// with returns ctx, which also ends when the leader changes, or after limit.
func (c *leaderContext) with(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	c.mu.Lock()
	stop := context.AfterFunc(c.ctx, cancel)
	c.mu.Unlock()
	return ctx, func() { stop(); cancel() }
}
