package archiver

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

const (
	batchBytes           = 1 << 20                // target size of one write, measured by Batch.Cost
	batchDelay           = 500 * time.Millisecond // how long changes are batched to amortize the cost of a commit, unless a reader is waiting
	retryPause           = 100 * time.Millisecond // delay before a repair, and poll interval while purging
	idleInterval         = time.Second            // interval between calls of Store.Work when idle, and delay after a failure
	coverageSaveInterval = 5 * time.Second        // minimum time between two writes of the coverage alone
	syncTimeout          = 30 * time.Second       // how long a snapshot waits for the archive
)

var errStopped = errors.New("this node stops")

// Run flushes the queue to the store, and drives the store's purging and indexing, until ctx is done.
func (a *Archiver) Run(ctx context.Context) {
	if a.store == nil {
		return
	}
	idle := time.NewTicker(idleInterval)
	defer idle.Stop()
	for more, stored := false, time.Now(); ctx.Err() == nil; {
		if !more {
			select {
			case <-ctx.Done():
			case <-idle.C:
			case <-a.flushNow:
			case <-a.queued:
				a.waitForBatch(ctx)
			}
		}
		err := a.modifyStore(ctx, func() (err error) {
			more, err = a.store.Work(ctx)
			due := time.Since(stored) >= coverageSaveInterval && a.coverageWanted.Swap(false)
			// Work may succeed without writing, so it does not show that a failure has ended.
			if err == nil && (due || a.Report().Trouble != "") {
				err = a.storeCoverage()
				stored = time.Now()
			}
			return err
		})
		if errors.Is(err, archival.ErrDamaged) { // retry quickly, because readers are waiting for the repair
			base.Sleep(ctx, retryPause)
		} else if err != nil && !errors.Is(err, archival.ErrNone) {
			base.Sleep(ctx, idleInterval)
		}
		more = more && err == nil && !a.isBackfilling() // backfilling has priority over indexing
	}
	if a.env.Leaving.IsSet() { // the log has these changes too, so an error loses nothing
		_ = a.modifyStore(context.Background(), a.storeCoverage)
	}
}

func (a *Archiver) waitForBatch(ctx context.Context) {
	wait := time.NewTimer(batchDelay)
	defer wait.Stop()
	select {
	case <-wait.C:
	case <-a.flushNow:
	case <-ctx.Done():
	}
}

// withWriteLock calls fn with exclusive write access to the store. It returns archival.ErrNone if the archive is not
// active.
func (a *Archiver) withWriteLock(ctx context.Context, fn func() error) error {
	select {
	case a.writeLock <- struct{}{}:
		defer func() { <-a.writeLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !a.Report().Kept {
		return archival.ErrNone
	}
	return fn()
}

// modifyStore acquires the write lock, repairs the store if necessary, flushes the queue, and then calls fn.
func (a *Archiver) modifyStore(ctx context.Context, fn func() error) error {
	return a.withWriteLock(ctx, func() error {
		err := a.rebuildIfDamaged(ctx)
		if err == nil {
			if err = a.flush(); err != nil && a.purgeQueuedErasures(ctx) {
				err = a.flush()
			}
		}
		if err == nil {
			err = fn()
		}
		if ctx.Err() == nil && !isPreconditionError(err) {
			a.recordWriteResult(err)
		}
		return err
	})
}

// isPreconditionError reports whether err only means that an operation cannot proceed yet. Such an error does not
// indicate whether the store is writable.
func isPreconditionError(err error) bool {
	refusals := []error{errRebuilt, archival.ErrPurging, archival.ErrIncomplete, archival.ErrSetAside}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

// recordWriteResult records and logs the outcome of a store modification. It requests a repair if err indicates
// damage.
func (a *Archiver) recordWriteResult(err error) {
	if errors.Is(err, archival.ErrDamaged) {
		a.requestRepairIfDamaged(a.repairGeneration(), err)
		return
	}
	a.mu.Lock()
	a.failure = err
	a.notifyLocked()
	a.mu.Unlock()
	switch {
	case err != nil && a.loggedErr.ShouldWarn(a.env.Clock.Boot(), false):
		a.env.Log.Error("the archive cannot be written; this node serves and tries again", "error", err)
	case err == nil && a.loggedErr.ShouldLogRecovery():
		a.env.Log.Info("the archive can be written again")
	}
}

// flush writes the entries that are in the queue now.
func (a *Archiver) flush() error {
	a.mu.Lock()
	through := a.coverage.Through
	a.mu.Unlock()
	for {
		var c archival.Changes
		n, cost := 0, 0
		a.mu.Lock()
		queue := a.queue
		a.mu.Unlock()
		for ; n < len(queue) && queue[n].index <= through && cost < batchBytes; n++ {
			c.Add(queue[n].Batch)
			c.Seed, cost = append(c.Seed, queue[n].Seed...), cost+queue[n].Cost()
		}
		if n == 0 {
			return nil
		}
		if err := a.writeHistory(c.Seed, initialRowVersion); err != nil {
			return err
		}
		if err := a.writeBatch(c.Batch, queue[n-1].index, nil); err != nil {
			return err
		}
		a.mu.Lock()
		clear(a.queue[:n])
		a.queue, a.queueCost = a.queue[n:], a.queueCost-cost
		a.notifyLocked()
		a.mu.Unlock()
	}
}

// purgeQueuedErasures writes the queued erasures ahead of the queued rows, and purges the erased rows. This lets an
// operator free a full disk by erasing messages. It reports whether there were erasures and the purge succeeded.
func (a *Archiver) purgeQueuedErasures(ctx context.Context) bool {
	hasErasures, err := a.writeQueuedErasures()
	for more := hasErasures; more && err == nil; {
		more, err = a.store.Work(ctx)
	}
	return hasErasures && err == nil
}

// writeQueuedErasures writes the queued erasures without dequeuing them, and reports whether there were any.
func (a *Archiver) writeQueuedErasures() (bool, error) {
	var b archival.Batch
	a.mu.Lock()
	for _, e := range a.queue {
		b.Erasures = append(b.Erasures, e.Erasures...)
	}
	a.mu.Unlock()
	if b.Len() == 0 {
		return false, nil
	}
	return true, a.writeBatch(b, 0, nil)
}

// writeBatch stores b together with the coverage. The through argument is the index of the last queued entry in b, or
// zero if b does not advance the queue. The optional edit function modifies the coverage as part of the same write.
func (a *Archiver) writeBatch(b archival.Batch, through id.Index, edit func(*archival.Coverage)) error {
	a.mu.Lock()
	c := truncateCoverage(a.coverage, max(through, a.stored, a.writtenCoverageLocked().Through))
	a.mu.Unlock()
	if edit != nil {
		edit(&c)
	}
	if err := a.store.Write(b, c); err != nil {
		return err
	}
	regained := c.Lacks().Without(a.store.Coverage().Lacks()...)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stored = c.Through
	if edit != nil {
		edit(&a.coverage)
	}
	a.coverage.Gaps = a.coverage.Gaps.Without(regained...)
	a.coverage.Holes = a.coverage.Holes.Without(regained...)
	return nil
}

// OnApplied makes Run store the coverage after an entry with events, such as a ban. CheckNotAhead then detects an
// older log that lacks the entry. Like OnPeerReport, it does not block, and is not a method because package cluster
// exports the methods of Archiver.
func OnApplied(a *Archiver, out fsm.Outcome) {
	if len(out.Events) > 0 {
		a.coverageWanted.Store(true)
	}
}

// OnPeerReport makes Run store the coverage if the peer's archive fails, or lacks entries that are not stored here.
// That peer may truncate its log only up to the coverage that another node has stored.
func OnPeerReport(a *Archiver, r peer.Archive) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.Trouble != "" || len(r.Lacks().Without(archival.Range{Through: a.stored})) > 0 {
		a.coverageWanted.Store(true)
	}
}

// storeCoverage advances the coverage on disk past recent log entries that did not change the archive.
func (a *Archiver) storeCoverage() error {
	if r := a.Report(); r.Stored == r.Through {
		return nil
	}
	return a.writeBatch(archival.Batch{}, 0, nil)
}

// writeHistory stores in-memory messages as rows. The version function returns the version for a message's row, or
// false to skip the message.
func (a *Archiver) writeHistory(logs []archival.Log, version func(*history.Message) (id.Event, bool)) error {
	var b archival.Batch
	cost := 0
	for _, l := range logs {
		for _, m := range l.Messages {
			if v, wanted := version(&m); wanted {
				b.Rows, cost = append(b.Rows, archival.Row{Place: l.Place, Version: v, Message: m}), cost+m.Cost()
			}
			if cost >= batchBytes {
				if err := a.writeBatch(b, 0, nil); err != nil {
					return err
				}
				b, cost = archival.Batch{}, 0
			}
		}
	}
	if b.Len() == 0 {
		return nil
	}
	return a.writeBatch(b, 0, nil)
}

// initialRowVersion returns the row version to use when an in-memory message is copied into a new archive. That
// version is the message's own id.
func initialRowVersion(m *history.Message) (id.Event, bool) { return m.ID, true }

// modifyIfUndamaged flushes the queue and calls write under the write lock. It returns errRebuilt instead if the
// store was damaged or repaired since the caller read generation.
func (a *Archiver) modifyIfUndamaged(ctx context.Context, generation int, write func() error) error {
	return a.modifyStore(ctx, func() error {
		if a.repairGeneration() != generation {
			return errRebuilt
		}
		return write()
	})
}

// awaitArchived waits until the log may be truncated up to index, because this node or a peer has archived those
// entries. It returns an error after syncTimeout.
func (a *Archiver) awaitArchived(index id.Index) error {
	ctx, cancel := context.WithTimeout(a.env.Stopped(), syncTimeout)
	defer cancel()
	writeErr := a.modifyStore(ctx, func() error { return a.writeBatch(archival.Batch{}, 0, nil) })
	err := a.await(ctx, func() (bool, error) {
		own := a.reportLocked()
		unarchived := own.Lacks().With(archival.Range{After: own.Stored, Through: index})
		unarchived = unarchived.Without(archival.Range{After: index, Through: maxIndex}).Without(a.backfill.onOtherNodes...).Without(a.backfill.notInLog...)
		if len(unarchived) > 0 {
			a.snapshotWaiting.Notify()
		}
		return len(unarchived) == 0, nil
	})
	if err != nil {
		return errors.Join(errors.New("the log has messages that no archive is known to have"), writeErr)
	}
	return nil
}

// Scrub blocks until the archive's files contain no trace of the data erased by the entries that this node has
// applied. It first waits for gaps that may be filled soon. On a node without an archive it returns nil.
func (a *Archiver) Scrub(ctx context.Context) error {
	if !a.Report().Kept {
		return nil
	}
	for {
		err := a.awaitBackfill(ctx)
		if err == nil {
			err = a.modifyStore(ctx, func() error { return a.store.Scrub(ctx) })
		}
		if !errors.Is(err, archival.ErrPurging) {
			return err
		}
		base.Sleep(ctx, retryPause) // give the background goroutine time to purge
	}
}
