package raftguard

import (
	"context"
	"time"

	"moniker/cluster/internal/base"
)

// diskPollInterval is how often a waiting request checks whether the disk is still stalled.
const diskPollInterval = 50 * time.Millisecond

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
