package archiver

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const (
	maxQueueBytes = 32 << 20 // measured by Batch.Cost; about 75,000 short messages
	maxIndex      = id.Index(math.MaxUint64)
)

// Archiver is the archive of a running node. Its methods are safe for concurrent use.
type Archiver struct {
	env             *base.Env
	machine         *replica.Machine
	store           Store         // nil on a node without an archive
	writeLock       chan struct{} // semaphore held by the goroutine that is modifying the store
	queued          base.Signal   // signaled when changes are queued
	flushNow        base.Signal   // signaled when a caller is waiting for the queued changes, or when they fill a batch
	gapOpened       base.Signal   // signaled when there is a new gap
	snapshotWaiting base.Signal   // signaled when a snapshot needs to know the coverage of the other nodes
	highTraffic     base.Signal   // signaled when so much was queued that the other nodes' queues may be full
	copied          base.Signal   // signaled when rows or erasures were backfilled into the store

	others     atomic.Pointer[Others] // access to the peers and the raft log; nil until Archiver.RunBackfill starts
	checkAhead func() error           // returns ErrAhead if the archive is newer than the raft log

	coverageWanted atomic.Bool // Run must store the coverage; set by OnApplied and OnPeerReport

	mu        sync.Mutex
	coverage  archival.Coverage // log entries that the archive covers, including those that are still queued
	applied   id.Index          // last applied index, or zero below feature level 3; lags behind coverage after a restart
	revised   id.Index          // the newest entry that has changed or removed a message
	queue     []queueEntry      // oldest first; an entry stays until it is written
	queueCost int               // total Batch.Cost of the queue
	traffic   int               // bytes queued since highTraffic was last signaled
	stored    id.Index          // last log index of the coverage that has been written to the store
	repairGen int               // changes when damage is found and when it is repaired
	damaged   bool              // the store is damaged and must be rebuilt
	damagedAt time.Time         // when damage was last detected
	failure   error             // error from the last modification of the store
	backfill  backfillState
	changed   chan struct{} // closed when a write finishes or the backfill state changes

	loggedErr base.WarningLimiter // guarded by writeLock
}

// queueEntry holds the archive changes of one log entry.
type queueEntry struct {
	after, index id.Index // the log entries between these two indexes have no changes
	archival.Changes
}

// backfillState records what the backfiller has learned about the missing entries.
type backfillState struct {
	onOtherNodes archival.Ranges // entries that other nodes have stored durably
	notInLog     archival.Ranges // entries that were not found in this node's log
	unfillable   archival.Ranges // missing entries that no member has in full
	waitReason   string          // why backfilling is blocked; empty if it is not
}

// New returns an archiver. store is nil on a node without an archive.
func New(env *base.Env, m *replica.Machine, store Store, log raft.LogStore, snapshots raft.SnapshotStore) *Archiver {
	a := &Archiver{
		env: env, machine: m, store: store, writeLock: make(chan struct{}, 1), changed: make(chan struct{}),
		queued: base.NewSignal(), flushNow: base.NewSignal(), gapOpened: base.NewSignal(), snapshotWaiting: base.NewSignal(), highTraffic: base.NewSignal(),
		copied: base.NewSignal(), checkAhead: func() error { return CheckNotAhead(store, log, snapshots) },
	}
	if store != nil {
		a.coverage = store.Coverage()
		a.stored = a.coverage.Through
	}
	return a
}

// ErrAhead means that the archive covers log entries beyond the end of raft's log and snapshots. If the node
// continued, new entries would reuse those indexes, and the archiver would skip them as already archived.
var ErrAhead = errors.New("archive.db is newer than raft.db, so an older copy of raft.db was put back, or its last write is damaged. " +
	"If the other nodes run, remove this node and let it rejoin. Otherwise run moniker recover --from-copy")

// CheckNotAhead returns ErrAhead if store covers entries beyond the last index of the log and its snapshots. store
// may be nil. A node that has not received any entries yet is allowed to start with an existing archive.
func CheckNotAhead(store Store, log raft.LogStore, snapshots raft.SnapshotStore) error {
	last, err := log.LastIndex()
	kept, e := snapshots.List()
	for _, s := range kept {
		last = max(last, s.Index)
	}
	if err = errors.Join(err, e); err == nil && store != nil && last > 0 && uint64(store.Coverage().Through) > last {
		return ErrAhead
	}
	return err
}

// Hooks returns the callbacks through which the state machine updates the archive.
func (a *Archiver) Hooks() replica.Archive {
	if a.store == nil {
		return replica.Archive{}
	}
	return replica.Archive{Applied: a.enqueueChanges, Jumped: a.onSnapshotRestored, Sync: a.awaitArchived}
}

// enqueueChanges queues the changes of an applied entry. It records a gap instead if the queue is full.
func (a *Archiver) enqueueChanges(index id.Index, c archival.Changes) {
	a.mu.Lock()
	defer a.mu.Unlock()
	after := a.coverage.Through
	a.setAppliedLocked(index)
	if index <= after {
		return // already covered; the log is being replayed after a restart
	}
	a.coverage.Through = index
	if c.Len() == 0 && !c.Begins {
		return
	}
	cost := c.Cost()
	if a.queueCost > 0 && a.queueCost+cost > maxQueueBytes {
		a.addGapLocked(archival.Range{After: after, Through: index})
		return
	}
	a.queue, a.queueCost = append(a.queue, queueEntry{after, index, c}), a.queueCost+cost
	if c.Revises() {
		a.revised = index
	}
	a.queued.Notify()
	if a.queueCost >= batchBytes {
		a.flushNow.Notify()
	}
	a.traffic += cost
	if a.traffic >= maxQueueBytes/16 {
		a.traffic = 0
		a.highTraffic.Notify()
	}
}

// onSnapshotRestored records that a snapshot has replaced the state. The skipped entries become a gap.
func (a *Archiver) onSnapshotRestored(index id.Index) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setAppliedLocked(index)
	if index > a.coverage.Through {
		a.addGapLocked(archival.Range{After: a.coverage.Through, Through: index})
		a.coverage.Through = index
	}
}

// setAppliedLocked records the last index that the state machine has applied.
func (a *Archiver) setAppliedLocked(index id.Index) {
	if a.applied == 0 {
		a.gapOpened.Notify() // the previous process may have left a gap
	}
	a.applied = index
}

func (a *Archiver) addGapLocked(r archival.Range) {
	a.coverage.Gaps = a.coverage.Gaps.With(r).Coarse()
	a.gapOpened.Notify()
}

// writtenCoverageLocked returns the coverage of the store, extended over any following entries that have no changes.
func (a *Archiver) writtenCoverageLocked() archival.Coverage {
	if len(a.queue) == 0 {
		return a.coverage
	}
	return truncateCoverage(a.coverage, a.queue[0].after)
}

// truncateCoverage returns the part of c up to and including index.
func truncateCoverage(c archival.Coverage, index id.Index) archival.Coverage {
	c.Through = index
	return c.Backfilled(archival.Range{After: index, Through: maxIndex})
}

// notifyLocked wakes the callers of await.
func (a *Archiver) notifyLocked() {
	close(a.changed)
	a.changed = make(chan struct{})
}

// await requests a flush of the queue, and blocks until done returns true or an error. It calls done with a.mu held.
func (a *Archiver) await(ctx context.Context, done func() (bool, error)) error {
	for first := true; ; first = false {
		a.mu.Lock()
		changed := a.changed
		ok, err := done()
		a.mu.Unlock()
		if ok || err != nil {
			return err
		}
		if first { // every iteration of Run wakes the select below, so signaling each time would busy-loop
			a.flushNow.Notify()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-a.env.Stopped().Done():
			return errStopped
		}
	}
}

// awaitBackfill blocks until the archive has no gap that is expected to be filled soon.
func (a *Archiver) awaitBackfill(ctx context.Context) error {
	return a.await(ctx, func() (bool, error) { return !a.isBackfillingLocked(), nil })
}

// Report returns the status of the archive. It does not block.
func (a *Archiver) Report() peer.Archive {
	a.mu.Lock()
	r := a.reportLocked()
	a.mu.Unlock()
	if r.Kept {
		r.Size = a.store.Size()
	}
	return r
}

func (a *Archiver) reportLocked() peer.Archive {
	if a.applied == 0 {
		return peer.Archive{}
	}
	r := peer.Archive{Kept: true, Coverage: a.writtenCoverageLocked(), Stored: a.stored, Queued: uint64(a.queueCost * 100 / maxQueueBytes)}
	r.Gaps = a.coverage.Gaps
	if a.damaged { // the remaining coverage is unknown until the repair finishes
		r.Gaps = r.Gaps.With(archival.Range{Through: a.coverage.Through})
		r.Stored = 0
	}
	if uncovered := r.Lacks(); len(uncovered) > 0 {
		r.Sought = a.backfill.notInLog.Within(uncovered)
		r.Unfillable = a.backfill.unfillable.Within(uncovered)
		r.Waits = a.backfill.waitReason
	}
	if a.failure != nil {
		r.Trouble = a.failure.Error()
		if !r.Complete() {
			r.Waits = errNotWritable.Error()
		}
	}
	return r
}

// Close closes the store. Run must have returned.
func (a *Archiver) Close() error {
	if a.store == nil {
		return nil
	}
	return a.store.Close()
}
