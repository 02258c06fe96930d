package retention

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// The first page of a walk is short, because most walks end at their first row.
const (
	firstPage = 2
	maxPage   = 1024
	pageBytes = 1 << 20
)

// walk passes the rows of a span to next, oldest first, until that returns false. The empty place stands for all.
func walk(ctx context.Context, a Archive, in archival.Span, next func(*archival.Row) (more bool)) error {
	q := archival.Query{Spans: []archival.Span{in}, Everywhere: in.Place == "", Forward: true, Limit: firstPage, Bytes: pageBytes}
	for {
		p, err := a.Select(ctx, q)
		if err != nil {
			return err
		}
		for i := range p.Rows {
			if !next(&p.Rows[i]) {
				return nil
			}
		}
		if p.Next == (id.Event{}) {
			return nil
		}
		q = q.Continued(p)
		q.Limit = min(8*q.Limit, maxPage)
	}
}

// byAge returns the floors of the cluster's age, if it has one, and of rooms. rooms lack only Through.
func byAge(ctx context.Context, a Archive, now id.Wall, age id.Duration, rooms []fsm.Floor) (floors []fsm.Floor, err error) {
	if age > 0 {
		rooms = append(rooms, fsm.Floor{})
	}
	for _, f := range rooms {
		keeps := f.Keeps
		if f.Place == "" {
			keeps = age
		}
		old := ageing{now: now, cutoff: now - id.Wall(keeps)}
		if err := walk(ctx, a, archival.Span{Place: f.Place, After: f.Made}, func(r *archival.Row) bool { return old.add(r.ID, r.Wall) }); err != nil {
			return nil, err
		}
		f.Through = old.floor()
		if f.Through != (id.Event{}) {
			floors = append(floors, f)
		}
	}
	return floors, nil
}

// bySize returns the floors that bring the archive below a limit.
func bySize(ctx context.Context, a Archive, limit int64) (floors []fsm.Floor, err error) {
	before, err := count(ctx, a)
	most, over := share(before, limit)
	if !over {
		return nil, err
	}
	had := map[string]int64{}
	for _, u := range before {
		excess, f := u.Bytes-most, fsm.Floor{Place: u.Place}
		if excess <= 0 {
			continue
		}
		if err := walk(ctx, a, archival.Span{Place: u.Place}, func(r *archival.Row) bool {
			f.Through, excess = r.ID, excess-int64(r.Cost())
			return excess > 0
		}); err != nil {
			return nil, err
		}
		floors, had[u.Place] = append(floors, f), u.Bytes
	}
	after, err := count(ctx, a) // an erasure since the first count would be taken twice
	stands := map[string]bool{}
	for _, u := range after {
		if was, cut := had[u.Place]; cut {
			stands[u.Place] = u.Bytes >= was
		}
	}
	return slices.DeleteFunc(floors, func(f fsm.Floor) bool { return !stands[f.Place] }), err
}

// count returns the places once no erased row counts. It waits until the next look is due.
func count(ctx context.Context, a Archive) ([]archival.Usage, error) {
	for began := time.Now(); time.Since(began) < lookEvery && ctx.Err() == nil; base.Pause(ctx, purgePoll) {
		switch places, err := a.Places(ctx); {
		case err == nil:
			return places, nil
		case !errors.Is(err, archival.ErrPurging):
			return nil, err
		}
	}
	return nil, archival.ErrPurging
}
