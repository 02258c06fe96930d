package archiver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm/archival"
)

const (
	repairWait         = time.Second // how long readers wait after damage is detected; enough to repair one row
	maxRepairs         = 100         // max repairs that one read waits for
	maxChecks          = 5           // max rounds of checking and repairing in one call of Check
	checkInterval      = 24 * time.Hour
	checkRetryInterval = time.Hour
)

var errRebuilt = errors.New("the archive was found damaged meanwhile")

// repairGeneration returns a number that changes when the store is found damaged, and again when it is repaired.
func (a *Archiver) repairGeneration() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.repairGen
}

// requestRepairIfDamaged requests a repair if err wraps archival.ErrDamaged. The caller passes the generation that
// repairGeneration returned before the operation that failed. If the generation has changed since, the damage has
// already been handled and err is ignored.
func (a *Archiver) requestRepairIfDamaged(generation int, err error) {
	a.mu.Lock()
	first := errors.Is(err, archival.ErrDamaged) && !a.damaged && generation == a.repairGen
	if first {
		a.damaged = true
		a.damagedAt = time.Now()
		a.repairGen++
		a.backfill = backfillState{}
		a.notifyLocked()
	}
	a.mu.Unlock()
	if first {
		a.env.Log.Warn("the archive is damaged, and this node repairs it; check its disk", "error", err)
		a.flushNow.Notify()
	}
}

// rebuildIfDamaged repairs a damaged store. Entries that the store no longer covers become gaps.
func (a *Archiver) rebuildIfDamaged(ctx context.Context) error {
	a.mu.Lock()
	damaged := a.damaged
	a.mu.Unlock()
	if !damaged {
		return nil
	}
	if err := a.store.Rebuild(ctx); err != nil {
		return fmt.Errorf("rebuild it: %v", err) // does not wrap ErrDamaged, so that the error is logged
	}
	if err := a.checkAhead(); errors.Is(err, ErrAhead) { // repeat the startup check, which could not read the coverage of a damaged store
		a.env.Halt(err)
		return err
	}
	c := a.store.Coverage()
	a.mu.Lock()
	defer a.mu.Unlock()
	beyond := a.coverage.Gaps.With(archival.Range{Through: a.stored}).Without(archival.Range{Through: c.Through})
	a.stored = c.Through
	c.Through = max(c.Through, a.coverage.Through)
	c.Gaps = c.Gaps.Union(beyond)
	a.coverage = c
	a.damaged, a.failure = false, nil
	a.repairGen++
	a.gapOpened.Notify()
	a.notifyLocked()
	return nil
}

// awaitRepair blocks until done returns true, or until repairWait has elapsed since the damage was detected. It calls
// done with a.mu held.
func (a *Archiver) awaitRepair(ctx context.Context, done func() bool) {
	a.mu.Lock()
	deadline := a.damagedAt.Add(repairWait)
	a.mu.Unlock()
	if time.Now().Before(deadline) {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		_ = a.await(ctx, func() (bool, error) { return done(), nil })
	}
}

// isRepairedLocked reports whether the store can be read.
func (a *Archiver) isRepairedLocked() bool { return !a.damaged }

// isBackfilledLocked reports whether the store is undamaged and has recovered everything that the members can supply.
func (a *Archiver) isBackfilledLocked() bool {
	return !a.damaged && !a.reportLocked().Seeking()
}

// retryAcrossRepairs calls the read function, and retries whenever damage or a repair interrupts it. Before each
// attempt it waits until ready returns true, but no longer than repairWait after the damage was detected. It returns
// archival.ErrIncomplete if the repair takes longer.
func (a *Archiver) retryAcrossRepairs(ctx context.Context, ready func() bool, read func() error) error {
	for range maxRepairs {
		a.awaitRepair(ctx, ready)
		a.mu.Lock()
		generation, damaged := a.repairGen, a.damaged
		a.mu.Unlock()
		if damaged {
			break
		}
		err := read()
		a.requestRepairIfDamaged(generation, err)
		if a.repairGeneration() == generation {
			return err
		}
	}
	return archival.ErrIncomplete
}

// Check verifies this node's whole archive, and returns once any damage has been repaired as far as the file allows.
// The returned string describes the damage, and is empty if there was none. Archiver.Report lists the gaps and holes
// that remain.
func (a *Archiver) Check(ctx context.Context) (found string, err error) {
	if !a.Report().Kept {
		return "", archival.ErrNone
	}
	store, ok := a.store.(Checker)
	if !ok {
		return "", nil
	}
	for range maxChecks {
		if err := a.modifyStore(ctx, a.writeErasuresForLostRanges); err != nil && !errors.Is(err, archival.ErrDamaged) { // this also repairs any known damage
			return found, err
		}
		generation := a.repairGeneration()
		err = store.Check(ctx)
		if !errors.Is(err, archival.ErrDamaged) {
			a.awaitRepair(ctx, a.isBackfilledLocked)
			return found, err
		}
		if found == "" {
			found = err.Error()
		}
		a.requestRepairIfDamaged(generation, err)
	}
	return found, err
}

// checkLoop checks the archive at startup and then daily, until ctx is done. The startup check is needed because a
// power failure may have lost writes.
func (a *Archiver) checkLoop(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-a.env.Ready.Done():
	}
	for a.awaitBackfill(ctx) == nil && ctx.Err() == nil {
		pause := checkInterval
		if _, err := a.Check(ctx); err != nil && !errors.Is(err, archival.ErrNone) && ctx.Err() == nil {
			a.env.Log.Warn("the archive could not be checked, so this node tries again", "error", err)
			pause = checkRetryInterval
		}
		base.Sleep(ctx, pause)
	}
}
