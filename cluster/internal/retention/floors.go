package retention

import (
	"context"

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
// It ends before an event, unless that is zero.
func walk(ctx context.Context, a Archive, in archival.Span, before id.Event, next func(*archival.Row) (more bool)) error {
	q := archival.Query{Spans: []archival.Span{in}, Everywhere: in.Place == "", Before: before, Forward: true, Limit: firstPage, Bytes: pageBytes}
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
		if p.Next.IsZero() {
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
		if err := walk(ctx, a, archival.Span{Place: f.Place, After: f.Made}, id.Event{}, func(r *archival.Row) bool { return old.add(r.ID, r.Wall) }); err != nil {
			return nil, err
		}
		f.Through = old.floor()
		if !f.Through.IsZero() {
			floors = append(floors, f)
		}
	}
	return floors, nil
}
