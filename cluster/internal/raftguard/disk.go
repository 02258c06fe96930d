package raftguard

import (
	"context"
	"sync"
	"time"

	"moniker/cluster/internal/base"
)

// diskPollInterval is how often a waiting request checks whether the disk is still stalled.
const diskPollInterval = 50 * time.Millisecond

// toleratedStall is how long a leader stays in office during a stall that an election is unlikely to cure. That is a
// stall of its followers, or one of its own that silenceLimit does not allow it to react to.
const toleratedStall = 5 * time.Second

// silenceInterval is the minimum time between two terms that a node gives up for a stall under toleratedStall.
const silenceInterval = 10 * time.Minute

// diskGate makes raft silent while this node's disk is stalled. Heartbeats do not touch the disk, so a stalled leader
// would otherwise keep its followers and commit nothing. The silence makes the followers fail over.
//
// Requests wait instead of failing, because raft would log a failure as the follower's fault, and would back off for
// up to 10 s after the stall.
type diskGate struct {
	ctx   context.Context // canceled when the node stops
	stall func() time.Duration
}

func (g diskGate) isStalled() bool { return g.stall() > 0 }

// wait returns when the disk is not stalled, or when the node stops.
func (g diskGate) wait() {
	for g.ctx.Err() == nil && g.isStalled() {
		base.Sleep(g.ctx, diskPollInterval)
	}
}

// waitWhileStalled makes the leader of a term silent while its disk is stalled.
func (t *Transport) waitWhileStalled(term uint64) {
	if stall := t.disk.stall(); stall > toleratedStall || (stall > 0 && t.silences.allow(term, time.Now())) {
		t.disk.wait()
	}
}

// silenceLimit lets a node fall silent early in one term per silenceInterval. If it leads again so soon, the other
// nodes are probably no better, and each stall would only add an election.
type silenceLimit struct {
	mu    sync.Mutex
	term  uint64    // the last term in which the node fell silent early
	until time.Time // when it may do so in another term
}

// allow reports whether the node may fall silent in a term, and records that it does.
func (l *silenceLimit) allow(term uint64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term != l.term && now.Before(l.until) {
		return false
	}
	l.term, l.until = term, now.Add(silenceInterval)
	return true
}
