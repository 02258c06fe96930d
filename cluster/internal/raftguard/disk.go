package raftguard

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

// diskPollInterval is how often a waiting request checks whether the disk is still stalled.
const diskPollInterval = 50 * time.Millisecond

// irreplaceableStall is how long a stalled leader continues its heartbeats if the others cannot elect a leader without
// it. Silence would only add an election to the stall. After this time, the followers learn that they have no leader.
const irreplaceableStall = 5 * time.Second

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

// waitWhileStalled makes this leader silent while its disk is stalled. See irreplaceableStall for the exception.
func (t *Transport) waitWhileStalled() {
	if stall := t.disk.stall(); stall > irreplaceableStall || (stall > 0 && t.isReplaceable()) {
		t.disk.wait()
	}
}

// isReplaceable reports whether the voters that this leader reaches are a majority without it.
func (t *Transport) isReplaceable() bool {
	voters, reachable := t.voters(), 0
	for _, voter := range voters {
		if voter != t.self && !t.backoff.isUnreachable(raft.ServerID(voter)) {
			reachable++
		}
	}
	return reachable > len(voters)/2
}
