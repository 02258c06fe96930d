package archiver

import (
	"context"
	"errors"
	"fmt"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// read calls f when the store has every revision that is applied, and the new messages up to an entry. f gets the
// coverage of the store, with all gaps that are known.
func (a *Archiver) read(ctx context.Context, through id.Index, f func(archival.Coverage) error) error {
	a.mu.Lock()
	through = max(min(through, a.applied), a.revised)
	a.mu.Unlock()
	return a.acrossRepairs(ctx, a.refilledLocked, func() error {
		var c archival.Coverage
		err := a.await(ctx, func() (bool, error) {
			c = a.writtenLocked()
			c.Gaps = a.coverage.Gaps
			switch {
			case a.applied == 0:
				return false, archival.ErrNone
			case a.damaged, a.applied < a.coverage.Through: // rights come from the state, so it may not lag
				return false, archival.ErrIncomplete
			case c.Through < through && a.failure != nil:
				return false, fmt.Errorf("%w: %w", errUnwritten, a.failure)
			}
			return c.Through >= through, nil
		})
		if err != nil {
			return err
		}
		return f(c)
	})
}

var errUnwritten = errors.New("the archive cannot be written")

// floorOf returns the floor at the end of some ranges, and whether a query reaches below it.
func floorOf(q archival.Query, ranges archival.Ranges) (archival.Floor, bool) {
	if len(ranges) == 0 {
		return archival.Floor{}, false
	}
	return q.Misses(archival.Erasure{Through: archival.End(ranges[len(ranges)-1].Through)})
}

// Select returns a page of rows. It shows all that View has shown before the call. It returns archival.ErrNone below
// feature level 3, and archival.ErrIncomplete in place of rows from before the end of a gap, because they may have been
// erased in that gap.
func (a *Archiver) Select(ctx context.Context, q archival.Query) (p archival.Page, err error) {
	through := everything
	if !q.Before.IsZero() {
		through = q.Before.Index
	}
	err = a.read(ctx, through, func(c archival.Coverage) (err error) {
		if gap, reaches := floorOf(q, c.Gaps); reaches {
			p, err = a.selectAbove(ctx, q, gap.Through)
		} else {
			p, err = a.store.Select(ctx, q)
		}
		p.Floors = append(p.Floors, q.Losses(c.Lost)...)
		return err
	})
	if err != nil {
		return archival.Page{}, err
	}
	return p, nil
}

// selectAbove returns the page of a query that reaches into a gap, if its next rows come before that gap in its order.
func (a *Archiver) selectAbove(ctx context.Context, q archival.Query, gap id.Event) (archival.Page, error) {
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

// MayLackRows reports whether the answers of Select may lack rows that were damaged or lost.
func (a *Archiver) MayLackRows() bool {
	r := a.Report()
	return len(r.Holes)+len(r.Lost) > 0
}

// expectsRows reports whether a gap may be filled soon, from the log or from a member that answers.
func (a *Archiver) expectsRows() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.expectsRowsLocked()
}

func (a *Archiver) expectsRowsLocked() bool {
	stalled := a.search.sought.Without(a.search.elsewhere...)
	return len(a.coverage.Gaps.Without(stalled...)) > 0
}

// Places returns what the archive has of each place. It fails as Select does, but not for a gap that no running member can fill.
// While erased rows still count, it returns the places together with archival.ErrPurging.
func (a *Archiver) Places(ctx context.Context) (all []archival.Usage, err error) {
	err = a.read(ctx, everything, func(archival.Coverage) (err error) {
		if a.expectsRows() {
			return archival.ErrIncomplete
		}
		all, err = a.store.Places(ctx)
		return err
	})
	return all, err
}

// Stored reads rows for retention, counts and dates, never for users. It also answers while the archive has a gap, and
// while rows cannot be written.
type Stored struct{ a *Archiver }

// Stored returns the reader of stored rows.
func (a *Archiver) Stored() Stored { return Stored{a} }

// Select returns a page of rows.
func (s Stored) Select(ctx context.Context, q archival.Query) (p archival.Page, err error) {
	err = s.read(ctx, func() (err error) {
		p, err = s.a.store.Select(ctx, q)
		return err
	})
	return p, err
}

// Places returns what the archive has of each place, together with archival.ErrPurging while erased rows still count.
func (s Stored) Places(ctx context.Context) (all []archival.Usage, err error) {
	err = s.read(ctx, func() (err error) {
		all, err = s.a.store.Places(ctx)
		return err
	})
	return all, err
}

// read calls f when the queue is written or, if that fails, its erasures are. Without them, retention would erase twice.
func (s Stored) read(ctx context.Context, f func() error) error {
	err := s.a.read(ctx, everything, func(archival.Coverage) error { return f() })
	if !errors.Is(err, errUnwritten) {
		return err
	}
	return s.a.withTurn(ctx, func() error {
		if _, err := s.a.writeErasures(); err != nil {
			return fmt.Errorf("%w: %w", errUnwritten, err)
		}
		return f()
	})
}
