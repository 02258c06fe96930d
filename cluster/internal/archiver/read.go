package archiver

import (
	"context"
	"errors"
	"fmt"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// readAfterFlush waits until the store has all applied revisions, and all new messages up to the given index. It then
// calls f with the store's coverage, including all known gaps.
func (a *Archiver) readAfterFlush(ctx context.Context, through id.Index, f func(archival.Coverage) error) error {
	a.mu.Lock()
	through = max(min(through, a.applied), a.revised)
	a.mu.Unlock()
	return a.retryAcrossRepairs(ctx, a.isBackfilledLocked, func() error {
		var c archival.Coverage
		err := a.await(ctx, func() (bool, error) {
			c = a.writtenCoverageLocked()
			c.Gaps = a.coverage.Gaps
			switch {
			case a.applied == 0:
				return false, archival.ErrNone
			case a.damaged, a.applied < a.coverage.Through: // permissions come from the state, so the state must not lag behind the archive
				return false, archival.ErrIncomplete
			case c.Through < through && a.failure != nil:
				return false, fmt.Errorf("%w: %w", errNotWritable, a.failure)
			}
			return c.Through >= through, nil
		})
		if err != nil {
			return err
		}
		return f(c)
	})
}

var errNotWritable = errors.New("the archive cannot be written")

// lowWatermarkAfterRanges returns a low watermark at the end of the last of the given ranges. It also reports whether
// the query q asks for messages older than that watermark.
func lowWatermarkAfterRanges(q archival.Query, ranges archival.Ranges) (archival.Watermark, bool) {
	if len(ranges) == 0 {
		return archival.Watermark{}, false
	}
	return q.Misses(archival.Erasure{Through: archival.End(ranges[len(ranges)-1].Through)})
}

// Select returns a page of rows. The result reflects every change that was visible through View before the call. It
// returns archival.ErrNone below feature level 3. It returns archival.ErrIncomplete instead of rows older than the
// end of a gap, because an entry in the gap may have erased them.
func (a *Archiver) Select(ctx context.Context, q archival.Query) (p archival.Page, err error) {
	through := maxIndex
	if !q.Before.IsZero() {
		through = q.Before.Index
	}
	err = a.readAfterFlush(ctx, through, func(c archival.Coverage) (err error) {
		if gap, reaches := lowWatermarkAfterRanges(q, c.Gaps); reaches {
			p, err = a.selectAfterGap(ctx, q, gap.Through)
		} else {
			p, err = a.store.Select(ctx, q)
		}
		p.Watermarks = append(p.Watermarks, q.Losses(c.Lost)...)
		return err
	})
	if err != nil {
		return archival.Page{}, err
	}
	return p, nil
}

// selectAfterGap serves a query whose range extends into a gap. For a backward query it returns the rows newer than
// the gap. It returns archival.ErrIncomplete if there are none, or if the query reads forward.
func (a *Archiver) selectAfterGap(ctx context.Context, q archival.Query, gap id.Event) (archival.Page, error) {
	if q.Forward {
		return archival.Page{}, archival.ErrIncomplete
	}
	q.After = gap
	p, err := a.store.Select(ctx, q)
	if err != nil || !p.Next.IsZero() {
		return p, err
	}
	if len(p.Rows) == 0 {
		return p, archival.ErrIncomplete
	}
	last := p.Rows[len(p.Rows)-1]
	p.Next, p.Reach = last.ID, last.Wall
	return p, nil
}

// MayLackRows reports whether results of Select may be missing rows that were damaged or lost.
func (a *Archiver) MayLackRows() bool {
	r := a.Report()
	return len(r.Holes)+len(r.Lost) > 0
}

// isBackfilling reports whether a gap may be filled soon, from the log or from a reachable member.
func (a *Archiver) isBackfilling() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.isBackfillingLocked()
}

func (a *Archiver) isBackfillingLocked() bool {
	stalled := a.backfill.notInLog.Without(a.backfill.onOtherNodes...)
	return len(a.coverage.Gaps.Without(stalled...)) > 0
}

// Places returns the archive's usage per place. It returns the same errors as Select, except that it ignores gaps
// that no running member can fill. While the counts still include erased rows, it returns them together with
// archival.ErrPurging.
func (a *Archiver) Places(ctx context.Context) (all []archival.Usage, err error) {
	err = a.readAfterFlush(ctx, maxIndex, func(archival.Coverage) (err error) {
		if a.isBackfilling() {
			return archival.ErrIncomplete
		}
		all, err = a.store.Places(ctx)
		return err
	})
	return all, err
}

// GapTolerantReader reads archived rows for retention and statistics. It works even while the archive has a gap or is
// not writable, so its rows must never be shown to users.
type GapTolerantReader struct{ a *Archiver }

// GapTolerantReader returns a reader for retention and statistics that ignores gaps.
func (a *Archiver) GapTolerantReader() GapTolerantReader { return GapTolerantReader{a} }

// Select returns a page of rows.
func (s GapTolerantReader) Select(ctx context.Context, q archival.Query) (p archival.Page, err error) {
	err = s.readAfterFlush(ctx, func() (err error) {
		p, err = s.a.store.Select(ctx, q)
		return err
	})
	return p, err
}

// Places returns the archive's usage per place. While the counts still include erased rows, it also returns
// archival.ErrPurging.
func (s GapTolerantReader) Places(ctx context.Context) (all []archival.Usage, err error) {
	err = s.readAfterFlush(ctx, func() (err error) {
		all, err = s.a.store.Places(ctx)
		return err
	})
	return all, err
}

// readAfterFlush flushes the write queue and then calls f. If the flush fails, it still writes the queued erasures
// before calling f. Otherwise retention would count rows that are already erased, and would erase more rows than
// necessary.
func (s GapTolerantReader) readAfterFlush(ctx context.Context, f func() error) error {
	err := s.a.readAfterFlush(ctx, maxIndex, func(archival.Coverage) error { return f() })
	if !errors.Is(err, errNotWritable) {
		return err
	}
	return s.a.withWriteLock(ctx, func() error {
		if _, err := s.a.writeQueuedErasures(); err != nil {
			return fmt.Errorf("%w: %w", errNotWritable, err)
		}
		return f()
	})
}
