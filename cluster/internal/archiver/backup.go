package archiver

import (
	"context"
	"errors"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Copy passes the whole archive to the put callback in batches, and returns an image of the state and the coverage of
// the copy. Writing the batches to an empty store reproduces the archive as of that image. On a node without an
// archive, Copy returns only the image. It returns archival.ErrIncomplete while a gap is being backfilled. If the
// store is not writable, Copy reads the unwritten changes from the queue.
//
// A row that changes during the copy gets a new version and is passed to the callback again. Copy can therefore read
// most of the archive while writes continue. It blocks writes only while it reads the last few changes.
func (a *Archiver) Copy(ctx context.Context, put func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
	image := a.machine.Image()
	if !a.Report().Kept {
		return image, archival.Coverage{}, nil
	}
	// Flush the queue first if possible, so that the copy contains no text that was erased before the call.
	if err := a.readAfterFlush(ctx, maxIndex, func(archival.Coverage) error { return nil }); err != nil && !errors.Is(err, errNotWritable) {
		return nil, archival.Coverage{}, err
	}
	c := &backupReader{a: a}
	for caughtUp := false; !caughtUp; {
		var b archival.Batch
		err := a.retryAcrossRepairs(ctx, a.isBackfilledLocked, func() (err error) {
			b, caughtUp, err = c.nextPage(ctx, a.Report().Coverage)
			return err
		})
		if err == nil && b.Len() > 0 {
			err = put(b)
		}
		if err != nil {
			return nil, archival.Coverage{}, err
		}
		c.pageStart = c.pageEnd
	}
	image, rest, err := c.finish(ctx)
	for i := 0; i < len(rest) && err == nil; i++ {
		err = put(rest[i])
	}
	return image, c.coverage, err
}

// backupReader reads the archive page by page for Copy.
type backupReader struct {
	a                  *Archiver
	pageStart, pageEnd id.Event          // bounds of the last page; nextPage rereads that page until the caller advances pageStart
	coverage           archival.Coverage // accumulates the ranges that were missing when each page was read
}

// nextPage reads the next page from the store, and reports whether it has reached coverage.Through.
func (r *backupReader) nextPage(ctx context.Context, coverage archival.Coverage) (b archival.Batch, caughtUp bool, err error) {
	if r.a.isBackfilling() {
		return b, false, archival.ErrIncomplete
	}
	end := archival.End(coverage.Through)
	if b, r.pageEnd, err = r.a.store.Changes(ctx, r.pageStart, end, pageBytes); err != nil {
		return b, false, err
	}
	entries := archival.Ranges{{After: lastCompleteEntry(r.pageStart), Through: r.pageEnd.Index}}
	r.coverage = archival.Coverage{
		Through: coverage.Through,
		Gaps:    r.coverage.Gaps.Union(coverage.Gaps.Within(entries)),
		Lost:    r.coverage.Lost.Union(coverage.Lost.Within(entries)),
		Holes:   r.coverage.Holes.Union(coverage.Holes.Within(entries)),
	}
	return b, r.pageEnd == end, nil
}

// finish blocks the writer and captures an image of the state. It returns the image, and the remaining stored and
// queued changes up to that image.
func (r *backupReader) finish(ctx context.Context) (image *fsm.Image, rest []archival.Batch, err error) {
	a := r.a
	err = a.withWriteLock(ctx, func() error {
		var index id.Index
		image, index = a.machine.ImageWithIndex()
		a.mu.Lock()
		has, queue := truncateCoverage(a.coverage, index), a.queue
		a.mu.Unlock()
		for _, e := range queue {
			if e.Begins {
				return errNotWritable
			}
			if e.index <= index {
				rest = append(rest, e.Batch)
			}
		}
		for {
			b, caughtUp, err := r.nextPage(ctx, has)
			if b.Len() > 0 {
				rest = append(rest, b)
			}
			if caughtUp || err != nil {
				return err
			}
			r.pageStart = r.pageEnd
		}
	})
	return image, rest, err
}

// Import fills gaps, holes and lost ranges from a backup. The other nodes then copy the data from this node. The
// caller must have verified that the backup is intact and that its entries up to coverage.Through belong to this
// cluster. The read function must pass every batch of the backup to its callback.
func (a *Archiver) Import(ctx context.Context, coverage archival.Coverage, read func(put func(archival.Batch) error) error) error {
	if err := a.modifyStore(ctx, a.writeErasuresForLostRanges); err != nil {
		return err
	}
	f := a.newBackfiller()
	own := a.Report()
	coverage = truncateCoverage(coverage, min(coverage.Through, own.Through))
	wanted := own.Missing()
	if len(wanted) == 0 {
		return nil
	}
	// Also import rows from before the missing range, because a missing row may be an edit of such an older row. The
	// store ignores rows that it already has.
	newest := min(coverage.Through, wanted[len(wanted)-1].Through)
	err := read(func(b archival.Batch) error {
		b.Erasures = slices.DeleteFunc(slices.Clone(b.Erasures), func(e archival.Erasure) bool { return e.Version.Index > coverage.Through })
		b.Rows = slices.DeleteFunc(slices.Clone(b.Rows), func(r archival.Row) bool { return r.Version.Index > newest })
		if b.Len() == 0 {
			return ctx.Err()
		}
		a.updateFromState(b.Rows)
		return f.storeBatch(ctx, b, nil)
	})
	if err == nil {
		err = f.storeBatch(ctx, archival.Batch{}, wanted.Within(coverage.Has()))
	}
	if err == nil {
		err = f.adoptHolesAndLosses(ctx, coverage, wanted.Within(a.Report().Unfillable))
	}
	return err
}
