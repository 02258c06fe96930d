package archiver

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

const (
	batchBytes = 1 << 20                // by Batch.Cost, of one write
	linger     = 500 * time.Millisecond // changes wait so long for others unless a reader waits, because a transaction costs more than its rows
	retryPause = 100 * time.Millisecond // before a repair, and between two looks at a purge
	idleWork   = time.Second            // between two calls of an idle store, and after a failure
	storeEvery = 5 * time.Second        // entries without changes are in the stored coverage after so long
	syncTime   = 30 * time.Second       // that a snapshot waits for the archive
)

var errStopped = errors.New("this node stops")

// Run writes the queue, and lets the store purge and index, until ctx ends.
func (a *Archiver) Run(ctx context.Context) {
	if a.store == nil {
		return
	}
	idle := time.NewTicker(idleWork)
	defer idle.Stop()
	for more, stored := false, time.Now(); ctx.Err() == nil; {
		if !more {
			select {
			case <-ctx.Done():
			case <-idle.C:
			case <-a.hurry:
			case <-a.queued:
				a.linger(ctx)
			}
		}
		err := a.change(ctx, func() (err error) {
			if more, err = a.store.Work(ctx); err == nil && time.Since(stored) >= storeEvery {
				if err = a.storeCoverage(); err == nil {
					stored = time.Now()
				}
			}
			return err
		})
		if errors.Is(err, archival.ErrDamaged) { // readers wait for the repair
			base.Pause(ctx, retryPause)
		} else if err != nil && !errors.Is(err, archival.ErrNone) {
			base.Pause(ctx, idleWork)
		}
		more = more && err == nil && !a.expectsRows() // filling comes before indexing
	}
	if a.env.Leaving.IsSet() { // the log has these changes too, so an error loses nothing
		_ = a.change(context.Background(), func() error { return nil })
	}
}

func (a *Archiver) linger(ctx context.Context) {
	wait := time.NewTimer(linger)
	defer wait.Stop()
	select {
	case <-wait.C:
	case <-a.hurry:
	case <-ctx.Done():
	}
}

// withTurn calls do while no other goroutine changes the store.
func (a *Archiver) withTurn(ctx context.Context, do func() error) error {
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !a.Report().Kept {
		return archival.ErrNone
	}
	return do()
}

// change repairs the store, writes the queue and then calls do, all with the turn.
func (a *Archiver) change(ctx context.Context, do func() error) error {
	return a.withTurn(ctx, func() error {
		err := a.rebuild(ctx)
		if err == nil {
			if err = a.flush(); err != nil && a.makeRoom(ctx) {
				err = a.flush()
			}
		}
		if err == nil {
			err = do()
		}
		if ctx.Err() == nil && !isRefusal(err) {
			a.ended(err)
		}
		return err
	})
}

// isRefusal reports whether an error says nothing about whether the store can be written.
func isRefusal(err error) bool {
	refusals := []error{errRebuilt, archival.ErrPurging, archival.ErrIncomplete, archival.ErrSetAside}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

// ended records how a change of the store has ended.
func (a *Archiver) ended(err error) {
	if errors.Is(err, archival.ErrDamaged) {
		a.noticed(a.build(), err)
		return
	}
	a.mu.Lock()
	a.failure = err
	a.notifyLocked()
	a.mu.Unlock()
	switch {
	case err != nil && a.logged.Begins(a.env.Clock.Boot(), false):
		a.env.Log.Error("the archive cannot be written; this node serves and tries again", "error", err)
	case err == nil && a.logged.Ends():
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
		if err := a.writeLogs(c.Seed, ownVersion); err != nil {
			return err
		}
		if err := a.write(c.Batch, queue[n-1].index, nil); err != nil {
			return err
		}
		a.mu.Lock()
		clear(a.queue[:n])
		a.queue, a.cost = a.queue[n:], a.cost-cost
		a.notifyLocked()
		a.mu.Unlock()
	}
}

// makeRoom writes the erasures of the queue before its rows, and purges, so that an operator can free a full disk
// by erasing messages. It reports whether it has.
func (a *Archiver) makeRoom(ctx context.Context) bool {
	some, err := a.writeErasures()
	for more := some; more && err == nil; {
		more, err = a.store.Work(ctx)
	}
	return some && err == nil
}

// writeErasures writes the erasures of the queue, and reports whether it has any. They stay in the queue.
func (a *Archiver) writeErasures() (bool, error) {
	var b archival.Batch
	a.mu.Lock()
	for _, e := range a.queue {
		b.Erasures = append(b.Erasures, e.Erasures...)
	}
	a.mu.Unlock()
	if b.Len() == 0 {
		return false, nil
	}
	return true, a.write(b, 0, nil)
}

// write stores a batch, with which the store has all of the queue up to an entry, or as much as before if that is
// zero. edit changes the gaps with it, and may be nil.
func (a *Archiver) write(b archival.Batch, through id.Index, edit func(*archival.Coverage)) error {
	a.mu.Lock()
	c := upTo(a.coverage, max(through, a.stored, a.writtenLocked().Through))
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

// storeCoverage records the entries without changes that have come since the last write. A node whose own archive
// fails can cut its log only up to what another has stored.
func (a *Archiver) storeCoverage() error {
	if r := a.Report(); r.Stored == r.Through {
		return nil
	}
	return a.write(archival.Batch{}, 0, nil)
}

// writeLogs stores messages of the state. version returns that of a message, or false to leave it out.
func (a *Archiver) writeLogs(logs []archival.Log, version func(*history.Message) (id.Event, bool)) error {
	var b archival.Batch
	cost := 0
	for _, l := range logs {
		for _, m := range l.Messages {
			if v, wanted := version(&m); wanted {
				b.Rows, cost = append(b.Rows, archival.Row{Place: l.Place, Version: v, Message: m}), cost+m.Cost()
			}
			if cost >= batchBytes {
				if err := a.write(b, 0, nil); err != nil {
					return err
				}
				b, cost = archival.Batch{}, 0
			}
		}
	}
	if b.Len() == 0 {
		return nil
	}
	return a.write(b, 0, nil)
}

// ownVersion is the version of a message with which the archive begins.
func ownVersion(m *history.Message) (id.Event, bool) { return m.ID, true }

// add calls write with the turn, unless the store was found damaged since builds was read.
func (a *Archiver) add(ctx context.Context, builds int, write func() error) error {
	return a.change(ctx, func() error {
		if a.build() != builds {
			return errRebuilt
		}
		return write()
	})
}

// sync returns nil when the log up to an entry may be deleted, because this archive or another has its changes.
func (a *Archiver) sync(index id.Index) error {
	ctx, cancel := context.WithTimeout(a.env.Stopped(), syncTime)
	defer cancel()
	unsaved := a.change(ctx, func() error { return a.write(archival.Batch{}, 0, nil) })
	err := a.await(ctx, func() (bool, error) {
		own := a.reportLocked()
		lacks := own.Lacks().With(archival.Range{After: own.Stored, Through: index})
		lacks = lacks.Without(archival.Range{After: index, Through: everything}).Without(a.search.elsewhere...).Without(a.search.sought...)
		if len(lacks) > 0 {
			a.doubt.Poke()
		}
		return len(lacks) == 0, nil
	})
	if err != nil {
		return errors.Join(errors.New("the log has messages that no archive is known to have"), unsaved)
	}
	return nil
}

// Scrub returns when the archive's files have no byte of what was erased in the entries that this node
// has applied. It waits for gaps that may be filled soon. Without an archive it returns nil.
func (a *Archiver) Scrub(ctx context.Context) error {
	if !a.Report().Kept {
		return nil
	}
	for {
		err := a.awaitFilled(ctx)
		if err == nil {
			err = a.change(ctx, func() error { return a.store.Scrub(ctx) })
		}
		if !errors.Is(err, archival.ErrPurging) {
			return err
		}
		base.Pause(ctx, retryPause) // Run purges
	}
}
