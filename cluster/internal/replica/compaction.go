package replica

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

// A node starts from its newest snapshot and replays the later log entries. A new snapshot is due once those entries
// take more bytes than the newest snapshot. This rule avoids constantly rewriting a large state, and keeps the log
// size proportional to the state size. A follower that was down for less than snapshotInterval can still catch up
// from the leader's log, however fast the log grows.

const (
	minLogBytes      = 1 << 20 // a shorter log replays quickly and needs no snapshot
	entryCost        = 1 << 10 // bytes charged per entry on top of its data, because small entries also take time to replay
	snapshotInterval = 20 * time.Second
)

// logGrowth tracks the size of the log in bytes, charging entryCost extra per entry. It is protected by the machine's
// lock.
type logGrowth struct {
	length           int64 // total size of the entries applied since startup
	lengthAtSnapshot int64 // the length at which the newest snapshot was taken
	snapshotSize     int64 // size of the newest snapshot in bytes
}

// isSnapshotDue reports whether it is time for a snapshot.
func (g *logGrowth) isSnapshotDue() bool {
	return g.length-g.lengthAtSnapshot > max(minLogBytes, g.snapshotSize)
}

// recordSnapshot records the size of a snapshot and the log length at which it was taken.
func (g *logGrowth) recordSnapshot(length, size int64) {
	if length >= g.lengthAtSnapshot { // otherwise a newer snapshot from the leader was installed in the meantime
		g.lengthAtSnapshot, g.snapshotSize = length, size
	}
}

// isSnapshotDue reports whether it is time for a snapshot.
func (m *Machine) isSnapshotDue() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.growth.isSnapshotDue()
}

// TakeSnapshots takes a snapshot whenever one is due, until ctx ends. The checks are jittered, so that the nodes of a
// cluster do not all take snapshots at the same time.
func (m *Machine) TakeSnapshots(ctx context.Context, p *SnapshotPacer) {
	for {
		base.Sleep(ctx, snapshotInterval+rand.N(snapshotInterval))
		if ctx.Err() != nil {
			return
		}
		if m.isSnapshotDue() {
			_ = p.Take(ctx, snapshotInterval) // raft logs the reason, such as a full disk
		}
	}
}

// SnapshotPacer enforces a minimum interval between a node's snapshots. Each snapshot truncates the log up to the
// previous snapshot, so frequent snapshots would leave too little log for a lagging follower to catch up from.
type SnapshotPacer struct {
	take func() raft.SnapshotFuture
	last chan time.Time // holds the time at which the last snapshot finished; empty while a snapshot is in progress
}

// NewSnapshotPacer returns a SnapshotPacer that calls take for each snapshot.
func NewSnapshotPacer(take func() raft.SnapshotFuture) *SnapshotPacer {
	p := &SnapshotPacer{take, make(chan time.Time, 1)}
	p.last <- time.Time{}
	return p
}

// Take waits until minInterval has passed since the last snapshot, and then takes a snapshot. minInterval is capped
// at snapshotInterval.
func (p *SnapshotPacer) Take(ctx context.Context, minInterval time.Duration) error {
	for ctx.Err() == nil {
		last := <-p.last
		wait := time.Until(last.Add(min(minInterval, snapshotInterval)))
		if wait <= 0 {
			err := p.take().Error()
			p.last <- time.Now()
			return err
		}
		p.last <- last
		base.Sleep(ctx, wait)
	}
	return ctx.Err()
}
