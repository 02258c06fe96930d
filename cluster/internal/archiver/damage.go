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
	repairWait = time.Second // readers wait so long after damage was found, which is enough for one row
	maxRepairs = 100         // in one read
	maxChecks  = 5           // in one call of Check, each after the repair of what the last has found
	checkEvery = 24 * time.Hour
	checkRetry = time.Hour
)

var errRebuilt = errors.New("the archive was found damaged meanwhile")

// build returns a number that changes when the store is found damaged, and again when it is repaired.
func (a *Archiver) build() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.builds
}

// noticed asks for a repair if err says that the store is damaged. builds is from before the call that has failed, because
// a repair since then has dealt with the error.
func (a *Archiver) noticed(builds int, err error) {
	a.mu.Lock()
	first := errors.Is(err, archival.ErrDamaged) && !a.damaged && builds == a.builds
	if first {
		a.damaged = true
		a.damagedAt = time.Now()
		a.builds++
		a.search = search{}
		a.notifyLocked()
	}
	a.mu.Unlock()
	if first {
		a.env.Log.Warn("the archive is damaged, and this node repairs it; check its disk", "error", err)
		a.hurry.Poke()
	}
}

// rebuild repairs a damaged store. Entries that the store no longer covers become gaps.
func (a *Archiver) rebuild(ctx context.Context) error {
	a.mu.Lock()
	damaged := a.damaged
	a.mu.Unlock()
	if !damaged {
		return nil
	}
	if err := a.store.Rebuild(ctx); err != nil {
		return fmt.Errorf("rebuild it: %v", err) // not ErrDamaged, so that it is logged
	}
	if err := a.checkAhead(); errors.Is(err, ErrAhead) { // the damage has hidden the coverage at the start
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
	a.builds++
	a.gap.Poke()
	a.notifyLocked()
	return nil
}

// awaitRepair returns when done reports true under the lock, and at the latest repairWait after damage was found.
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

// repairedLocked reports whether the store can be read.
func (a *Archiver) repairedLocked() bool { return !a.damaged }

// refilledLocked reports whether the store also has all back that a member can give.
func (a *Archiver) refilledLocked() bool {
	return !a.damaged && len(a.coverage.Lacks().Without(a.search.unfillable...)) == 0
}

// acrossRepairs calls read, and again after each repair that has interrupted it. It first waits for ready, as awaitRepair does.
// It returns archival.ErrIncomplete if a repair takes longer.
func (a *Archiver) acrossRepairs(ctx context.Context, ready func() bool, read func() error) error {
	for range maxRepairs {
		a.awaitRepair(ctx, ready)
		a.mu.Lock()
		builds, damaged := a.builds, a.damaged
		a.mu.Unlock()
		if damaged {
			break
		}
		err := read()
		a.noticed(builds, err)
		if a.build() == builds {
			return err
		}
	}
	return archival.ErrIncomplete
}

// Check reads the whole archive of this node, and returns when the damage that it has found is repaired as far as the
// file allows. Report then has the gaps and holes. found describes the damage, and is empty if there was none.
func (a *Archiver) Check(ctx context.Context) (found string, err error) {
	if !a.Report().Kept {
		return "", archival.ErrNone
	}
	store, can := a.store.(Checker)
	if !can {
		return "", nil
	}
	for range maxChecks {
		if err := a.change(ctx, a.eraseInLost); err != nil && !errors.Is(err, archival.ErrDamaged) { // it repairs first
			return found, err
		}
		builds := a.build()
		err = store.Check(ctx)
		if !errors.Is(err, archival.ErrDamaged) {
			a.awaitRepair(ctx, a.refilledLocked)
			return found, err
		}
		if found == "" {
			found = err.Error()
		}
		a.noticed(builds, err)
	}
	return found, err
}

// checkRegularly checks the archive after the start, because a power cut may have lost writes, and then daily, until ctx ends.
func (a *Archiver) checkRegularly(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-a.env.Ready.Done():
	}
	for a.awaitFilled(ctx) == nil && ctx.Err() == nil {
		pause := checkEvery
		if _, err := a.Check(ctx); err != nil && !errors.Is(err, archival.ErrNone) && ctx.Err() == nil {
			a.env.Log.Warn("the archive could not be checked, so this node tries again", "error", err)
			pause = checkRetry
		}
		base.Pause(ctx, pause)
	}
}
