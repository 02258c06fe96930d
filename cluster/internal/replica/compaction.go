package replica

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

// A node starts from its newest snapshot and applies the log after it again. Writing a
// snapshot takes as long as the state is large. So one is due when the log since the last
// one has outgrown it: a large state is not written all the time, and the log that a node
// keeps is in proportion to its state. A follower that was away for less than
// snapshotInterval finds its next entries in the leader's log, however fast that grows.

const (
	minLog           = 1 << 20 // bytes; a shorter log is applied again at once
	entryCost        = 1 << 10 // bytes that an entry counts beside its data, because small ones take time too
	snapshotInterval = 20 * time.Second
)

// logGrowth measures the log in bytes, and each entry counts entryCost more. The machine's
// lock protects it.
type logGrowth struct {
	length   int64 // of all entries that were applied since the start
	snapshot int64 // the length at which the newest snapshot was taken
	size     int64 // of the newest snapshot
}

// due reports whether it is time for a snapshot.
func (g *logGrowth) due() bool { return g.length-g.snapshot > max(minLog, g.size) }

// snapshotAt records a snapshot that was taken at this length.
func (g *logGrowth) snapshotAt(length, size int64) {
	if length >= g.snapshot { // else a newer one of the leader was installed meanwhile
		g.snapshot, g.size = length, size
	}
}

// isSnapshotDue reports whether it is time for a snapshot.
func (m *Machine) isSnapshotDue() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.growth.due()
}

// TakeSnapshots takes a snapshot when one is due, until ctx ends. The nodes of a cluster do not all
// write theirs at the same time.
func (m *Machine) TakeSnapshots(ctx context.Context, p *Pacer) {
	for {
		base.Pause(ctx, snapshotInterval+rand.N(snapshotInterval))
		if ctx.Err() != nil {
			return
		}
		if m.isSnapshotDue() {
			_ = p.Take(ctx, snapshotInterval) // raft logs the reason, such as a full disk
		}
	}
}

// Pacer keeps time between the snapshots of a node, because each deletes the log up to the one before.
type Pacer struct {
	take func() raft.SnapshotFuture
	last chan time.Time // when the last snapshot ended; empty while one is taken
}

// NewPacer returns a Pacer that calls take for each snapshot.
func NewPacer(take func() raft.SnapshotFuture) *Pacer {
	p := &Pacer{take, make(chan time.Time, 1)}
	p.last <- time.Time{}
	return p
}

// Take takes a snapshot when the last one is as old as apart, or as snapshotInterval.
func (p *Pacer) Take(ctx context.Context, apart time.Duration) error {
	for ctx.Err() == nil {
		last := <-p.last
		wait := time.Until(last.Add(min(apart, snapshotInterval)))
		if wait <= 0 {
			err := p.take().Error()
			p.last <- time.Now()
			return err
		}
		p.last <- last
		base.Pause(ctx, wait)
	}
	return ctx.Err()
}
