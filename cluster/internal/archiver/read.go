package archiver

import (
	"context"
	"fmt"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const pageBytes = 512 << 10 // by Batch.Cost, of a page of changes; with its last version it fits a message between nodes

// refusalLocked returns why the archive cannot be read, or nil.
func (a *Archiver) refusalLocked() error {
	switch {
	case a.applied == 0:
		return archival.ErrNone
	case len(a.coverage.Gaps) > 0, a.applied < a.coverage.Through: // rights come from the state, so it may not lag
		return archival.ErrIncomplete
	}
	return nil
}

// read calls f when the store has every revision that is applied, and the new messages up to an entry.
func (a *Archiver) read(ctx context.Context, through id.Index, f func(archival.Coverage) error) error {
	a.mu.Lock()
	through, builds := max(min(through, a.applied), a.revised), a.builds
	a.mu.Unlock()
	var c archival.Coverage
	err := a.await(ctx, func() (bool, error) {
		if err := a.refusalLocked(); err != nil {
			return false, err
		}
		c = a.writtenLocked()
		if c.Through < through && a.failure != nil {
			return false, fmt.Errorf("the archive cannot be written: %w", a.failure)
		}
		return c.Through >= through, nil
	})
	if err == nil {
		err = a.noticed(f(c))
	}
	if a.build() != builds {
		return archival.ErrIncomplete
	}
	return err
}

// Select returns a page of rows. It shows all that View has shown before the call. It returns
// archival.ErrNone below feature level 3, and archival.ErrIncomplete while the archive has a gap, because
// a row may have been erased in that gap.
func (a *Archiver) Select(ctx context.Context, q archival.Query) (p archival.Page, err error) {
	through := everything
	if q.Before != (id.Event{}) {
		through = q.Before.Index
	}
	err = a.read(ctx, through, func(c archival.Coverage) (err error) {
		p, err = a.store.Select(ctx, q)
		if len(c.Lost) > 0 {
			if floor, misses := q.Misses(archival.Erasure{Through: archival.End(c.Lost[len(c.Lost)-1].Through)}); misses {
				p.Floors = append(p.Floors, floor)
			}
		}
		return err
	})
	if err != nil {
		return archival.Page{}, err
	}
	return p, nil
}

// Places returns what the archive has of each place. It fails as Select does. While erased rows still count,
// it returns the places together with archival.ErrPurging.
func (a *Archiver) Places(ctx context.Context) (all []archival.Usage, err error) {
	err = a.read(ctx, everything, func(archival.Coverage) (err error) {
		all, err = a.store.Places(ctx)
		return err
	})
	return all, err
}

// Copy passes the whole archive to put, and returns an image of the state with the coverage of the copy.
// An empty store that is given the batches has the archive as of that image. Without an archive, Copy
// returns only an image. It fails as Select does.
//
// A row that changes meanwhile gets a new version, and is passed again. So Copy follows the store until
// little is left, and stops the writer only for that rest.
func (a *Archiver) Copy(ctx context.Context, put func(archival.Batch) error) (image *fsm.Image, c archival.Coverage, err error) {
	image = a.machine.Image()
	if !a.Report().Kept {
		return image, c, nil
	}
	var at id.Event
	builds := a.build()
	for pages := 2; pages > 1; {
		var end id.Event
		if err := a.read(ctx, everything, func(c archival.Coverage) error {
			end = archival.End(c.Through)
			return nil
		}); err != nil {
			return nil, c, err
		}
		pages = 0
		if err := a.changes(ctx, at, end, func(b archival.Batch) error {
			pages++
			return put(b)
		}); err != nil {
			return nil, c, err
		}
		at = end
	}
	var rest []archival.Batch
	var refusal error
	err = a.add(ctx, builds, func() error {
		var index id.Index
		image, index = a.machine.ImageAt()
		if err := a.flush(index); err != nil {
			return err
		}
		a.mu.Lock()
		c, refusal = upTo(a.coverage, index), a.refusalLocked()
		a.mu.Unlock()
		return a.changes(ctx, at, archival.End(index), func(b archival.Batch) error {
			rest = append(rest, b)
			return nil
		})
	})
	if err == nil {
		err = refusal
	}
	for i := 0; i < len(rest) && err == nil; i++ {
		err = put(rest[i])
	}
	return image, c, err
}

// changes passes the rows and erasures between two versions to put, in pages.
func (a *Archiver) changes(ctx context.Context, after, through id.Event, put func(archival.Batch) error) error {
	for through.After(after) {
		b, reached, err := a.store.Changes(ctx, after, through, pageBytes)
		after = reached
		if a.noticed(err) == nil && b.Len() > 0 {
			err = put(b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
