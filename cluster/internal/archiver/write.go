package archiver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const (
	batchBytes = 1 << 20                // by Batch.Cost, of one write
	linger     = 100 * time.Millisecond // changes wait so long for others, so that the disk syncs rarely beside raft
	idleWork   = time.Second            // between two calls of an idle store, and after a failure
	storeEvery = 5 * time.Second        // entries without changes are in the stored coverage after so long
	syncTime   = 30 * time.Second       // that a snapshot waits for the archive
)

var (
	errStopped = errors.New("this node stops")
	errRebuilt = errors.New("the archive was found damaged meanwhile")
)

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
		if err != nil && !errors.Is(err, archival.ErrNone) {
			base.Pause(ctx, idleWork)
		}
		more = more && err == nil && a.Report().Complete() // filling comes before indexing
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

// change writes the queue and then calls do, while no other goroutine changes the store.
func (a *Archiver) change(ctx context.Context, do func() error) error {
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !a.Report().Kept {
		return archival.ErrNone
	}
	err := a.rebuild(ctx)
	if err == nil {
		if err = a.flush(everything); err != nil && a.makeRoom(ctx) {
			err = a.flush(everything)
		}
	}
	if err == nil {
		err = do()
	}
	if ctx.Err() == nil && !errors.Is(err, errRebuilt) && !errors.Is(err, archival.ErrPurging) {
		a.ended(err)
	}
	return err
}

// ended records how a change of the store has ended.
func (a *Archiver) ended(err error) {
	a.noticed(err)
	a.mu.Lock()
	a.failure = err
	a.notifyLocked()
	a.mu.Unlock()
	switch {
	case errors.Is(err, archival.ErrDamaged): // rebuild logs it
	case err != nil && a.logged.Begins(a.env.Clock.Boot(), false):
		a.env.Log.Error("the archive cannot be written; this node serves and tries again", "error", err)
	case err == nil && a.logged.Ends():
		a.env.Log.Info("the archive can be written again")
	}
}

// noticed gives up all that the store has, if err says that it is damaged. It returns err.
func (a *Archiver) noticed(err error) error {
	if !errors.Is(err, archival.ErrDamaged) {
		return err
	}
	a.mu.Lock()
	first := !a.damaged
	if first {
		a.damaged = true
		a.builds = a.builds + 1
		a.stored = 0
		a.search = search{}
		a.coverage.Lost = nil
		a.missLocked(archival.Range{Through: a.coverage.Through})
		a.notifyLocked()
	}
	a.mu.Unlock()
	if first {
		a.env.Log.Warn("the archive is rebuilt, and then filled from the other nodes", "error", err)
		a.hurry.Poke()
	}
	return err
}

// rebuild replaces a damaged store.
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
	a.mu.Lock()
	a.damaged = false
	a.builds = a.builds + 1
	a.stored = 0
	a.mu.Unlock()
	return nil
}

// flush writes the entries that are in the queue now, up to one of them.
func (a *Archiver) flush(through id.Index) error {
	a.mu.Lock()
	through = min(through, a.coverage.Through)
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
	var b archival.Batch
	a.mu.Lock()
	for _, e := range a.queue {
		b.Erasures = append(b.Erasures, e.Erasures...)
	}
	a.mu.Unlock()
	if b.Len() == 0 {
		return false
	}
	err := a.write(b, 0, nil)
	for more := true; more && err == nil; {
		more, err = a.store.Work(ctx)
	}
	return err == nil
}

// write stores a batch, with which the store has all of the queue up to an entry, or as much as before if that is
// zero. edit changes the gaps with it, and may be nil.
func (a *Archiver) write(b archival.Batch, through id.Index, edit func(*archival.Coverage)) error {
	a.mu.Lock()
	c, builds := upTo(a.coverage, max(through, a.writtenLocked().Through)), a.builds
	a.mu.Unlock()
	if edit != nil {
		edit(&c)
	}
	if err := a.store.Write(b, c); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if builds != a.builds {
		return errRebuilt
	}
	a.stored = c.Through
	if edit != nil {
		edit(&a.coverage)
	}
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
func (a *Archiver) writeLogs(logs []archival.Log, version func(message id.Event) (id.Event, bool)) error {
	var b archival.Batch
	cost := 0
	for _, l := range logs {
		for _, m := range l.Messages {
			if v, wanted := version(m.ID); wanted {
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
func ownVersion(message id.Event) (id.Event, bool) { return message, true }

// add calls write with the turn, unless the store was found damaged since builds was read.
func (a *Archiver) add(ctx context.Context, builds int, write func() error) error {
	return a.change(ctx, func() error {
		if a.build() != builds {
			return errRebuilt
		}
		return write()
	})
}

// build returns a number that changes when the store loses what it had.
func (a *Archiver) build() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.builds
}

// sync returns nil when the log up to an entry may be deleted, because this archive or another has its changes.
func (a *Archiver) sync(index id.Index) error {
	ctx, cancel := context.WithTimeout(a.env.Stopped(), syncTime)
	defer cancel()
	unsaved := a.change(ctx, func() error { return a.write(archival.Batch{}, 0, nil) })
	err := a.await(ctx, func() (bool, error) {
		lacks := a.coverage.Gaps.With(archival.Range{After: a.stored, Through: index})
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
// has applied. It waits until gaps are filled. Without an archive it returns nil.
func (a *Archiver) Scrub(ctx context.Context) error {
	if !a.Report().Kept {
		return nil
	}
	for {
		err := a.await(ctx, func() (bool, error) { return len(a.coverage.Gaps) == 0, nil })
		if err == nil {
			err = a.change(ctx, func() error { return a.store.Scrub(ctx) })
		}
		if !errors.Is(err, archival.ErrPurging) {
			return err
		}
		base.Pause(ctx, linger) // Run purges
	}
}
