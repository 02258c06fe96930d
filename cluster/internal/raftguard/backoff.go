package raftguard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

// absenceCheck is how often a failed append looks whether its follower is back.
const absenceCheck = 50 * time.Millisecond

// appendBackoff gets entries to a follower as soon as it is back. Raft doubles its pause after each
// failed append, up to 10 s, and nothing ends the pause early. Heartbeats continue meanwhile, so a
// leader that needs this follower would stay leader and commit nothing.
//
// So a failed append returns to raft only when the follower has answered a heartbeat. Raft
// counts one failure, however long the follower was away.
type appendBackoff struct {
	ctx        context.Context // ends with the node
	replicates func(to raft.ServerID, term uint64) bool

	mu     sync.Mutex
	absent map[raft.ServerID]bool
}

func newAppendBackoff(ctx context.Context, replicates func(raft.ServerID, uint64) bool) *appendBackoff {
	return &appendBackoff{ctx: ctx, replicates: replicates, absent: map[raft.ServerID]bool{}}
}

// wait is called after a failed append. It returns when the follower is back, or when raft has
// no more to send to it in this term: raft stops its heartbeats only after the append has returned.
func (a *appendBackoff) wait(to raft.ServerID, term uint64) {
	a.mu.Lock()
	a.absent[to] = true
	a.mu.Unlock()
	defer a.end(to)
	for a.ctx.Err() == nil && a.isAbsent(to) && a.replicates(to, term) {
		base.Pause(a.ctx, absenceCheck)
	}
}

func (a *appendBackoff) isAbsent(to raft.ServerID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.absent[to]
}

// end lets the append to a follower return.
func (a *appendBackoff) end(to raft.ServerID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.absent, to)
}
