package raftguard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

// followerPollInterval is how often a failed append checks whether its follower is reachable again.
const followerPollInterval = 50 * time.Millisecond

// appendBackoff resumes replication to a follower as soon as the follower is reachable again. Raft doubles its
// backoff after each failed append, up to 10 s, and cannot be woken early. Heartbeats continue meanwhile, so a leader
// that needs this follower would remain leader but commit nothing.
//
// appendBackoff therefore blocks a failed append until the follower responds to a heartbeat. Raft then counts only
// one failure, however long the follower was down.
type appendBackoff struct {
	ctx           context.Context // canceled when the node stops
	isReplicating func(to raft.ServerID, term uint64) bool

	mu     sync.Mutex
	absent map[raft.ServerID]bool
}

func newAppendBackoff(ctx context.Context, replicates func(raft.ServerID, uint64) bool) *appendBackoff {
	return &appendBackoff{ctx: ctx, isReplicating: replicates, absent: map[raft.ServerID]bool{}}
}

// waitForFollower blocks after a failed append until the follower is reachable again. It also returns once this node
// no longer replicates to the follower in the given term. If it kept blocking, raft would keep sending heartbeats to
// that follower.
func (a *appendBackoff) waitForFollower(to raft.ServerID, term uint64) {
	a.mu.Lock()
	a.absent[to] = true
	a.mu.Unlock()
	defer a.markReachable(to)
	for a.ctx.Err() == nil && a.isUnreachable(to) && a.isReplicating(to, term) {
		base.Sleep(a.ctx, followerPollInterval)
	}
}

func (a *appendBackoff) isUnreachable(to raft.ServerID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.absent[to]
}

// markReachable unblocks the failed append that is waiting for the follower, if any.
func (a *appendBackoff) markReachable(to raft.ServerID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.absent, to)
}
