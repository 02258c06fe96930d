package archiver

import (
	"context"
	"errors"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Copy passes the whole archive to put, and returns an image of the state with the coverage of the copy.
// An empty store that is given the batches has the archive as of that image. Without an archive, Copy
// returns only an image. It returns archival.ErrIncomplete while a gap is being filled. If the store cannot be written,
// the copy takes the rest from the queue.
//
// A row that changes meanwhile gets a new version, and is passed again. So Copy follows the store until
// little is left, and stops the writer only for that rest.
func (a *Archiver) Copy(ctx context.Context, put func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
	image := a.machine.Image()
	if !a.Report().Kept {
		return image, archival.Coverage{}, nil
	}
	// The queue is written first if it can be, so that the copy has no text that was erased before the call.
	if err := a.read(ctx, everything, func(archival.Coverage) error { return nil }); err != nil && !errors.Is(err, errUnwritten) {
		return nil, archival.Coverage{}, err
	}
	c := &copier{a: a}
	for caughtUp := false; !caughtUp; {
		var b archival.Batch
		err := a.acrossRepairs(ctx, a.refilledLocked, func() (err error) {
			b, caughtUp, err = c.next(ctx, a.Report().Coverage)
			return err
		})
		if err == nil && b.Len() > 0 {
			err = put(b)
		}
		if err != nil {
			return nil, archival.Coverage{}, err
		}
		c.at = c.reached
	}
	image, rest, err := c.finish(ctx)
	for i := 0; i < len(rest) && err == nil; i++ {
		err = put(rest[i])
	}
	return image, c.coverage, err
}

// copier reads the pages of a copy.
type copier struct {
	a           *Archiver
	at, reached id.Event          // the last page was between them; it is read again until the caller moves at
	coverage    archival.Coverage // lacks what each page lacked when it was read
}

// next reads a page from a store that has a coverage, and reports whether it has reached the end of that.
func (c *copier) next(ctx context.Context, has archival.Coverage) (b archival.Batch, caughtUp bool, err error) {
	if c.a.expectsRows() {
		return b, false, archival.ErrIncomplete
	}
	end := archival.End(has.Through)
	if b, c.reached, err = c.a.store.Changes(ctx, c.at, end, pageBytes); err != nil {
		return b, false, err
	}
	entries := archival.Ranges{{After: wholeEntries(c.at), Through: c.reached.Index}}
	c.coverage = archival.Coverage{
		Through: has.Through,
		Gaps:    c.coverage.Gaps.Union(has.Gaps.Within(entries)),
		Lost:    c.coverage.Lost.Union(has.Lost.Within(entries)),
		Holes:   c.coverage.Holes.Union(has.Holes.Within(entries)),
	}
	return b, c.reached == end, nil
}

// finish stops the writer, and returns an image of the state and the pages and the queue up to it.
func (c *copier) finish(ctx context.Context) (image *fsm.Image, rest []archival.Batch, err error) {
	a := c.a
	err = a.withTurn(ctx, func() error {
		var index id.Index
		image, index = a.machine.ImageAt()
		a.mu.Lock()
		has, queue := upTo(a.coverage, index), a.queue
		a.mu.Unlock()
		for _, e := range queue {
			if e.Begins {
				return errUnwritten
			}
			if e.index <= index {
				rest = append(rest, e.Batch)
			}
		}
		for {
			b, caughtUp, err := c.next(ctx, has)
			if b.Len() > 0 {
				rest = append(rest, b)
			}
			if caughtUp || err != nil {
				return err
			}
			c.at = c.reached
		}
	})
	return image, rest, err
}

// Import fills gaps, holes and lost ranges from a backup, and the other nodes follow. The caller has checked that the
// backup is whole, and that its entries up to has.Through are this cluster's. read passes all its batches to put.
func (a *Archiver) Import(ctx context.Context, has archival.Coverage, read func(put func(archival.Batch) error) error) error {
	if err := a.change(ctx, a.eraseInLost); err != nil {
		return err
	}
	f := a.newFiller()
	own := a.Report()
	has = upTo(has, min(has.Through, own.Through))
	wanted := own.Missing()
	if len(wanted) == 0 {
		return nil
	}
	// Older rows are wanted too, because a missing row may be a later version of one. The archive ignores those that it has.
	newest := min(has.Through, wanted[len(wanted)-1].Through)
	err := read(func(b archival.Batch) error {
		b.Erasures = slices.DeleteFunc(slices.Clone(b.Erasures), func(e archival.Erasure) bool { return e.Version.Index > has.Through })
		b.Rows = slices.DeleteFunc(slices.Clone(b.Rows), func(r archival.Row) bool { return r.Version.Index > newest })
		if b.Len() == 0 {
			return ctx.Err()
		}
		a.updateFromState(b.Rows)
		return f.store(ctx, b, nil)
	})
	if err == nil {
		err = f.store(ctx, archival.Batch{}, wanted.Within(has.Has()))
	}
	if err == nil {
		err = f.inherit(ctx, has, wanted.Within(a.Report().Unfillable))
	}
	return err
}
