package retention

import (
	"context"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// forEachRow starts with a small page, because most scans stop at their first row.
const (
	firstPageRows = 2
	maxPageRows   = 1024
	pageBytes     = 1 << 20
)

// forEachRow calls visit for the rows in span, oldest first, until visit returns false. An empty span.Place selects
// all places. The before argument is an exclusive upper bound, or zero for no bound.
func forEachRow(ctx context.Context, a Archive, span archival.Span, before id.Event, visit func(*archival.Row) (more bool)) error {
	q := archival.Query{Spans: []archival.Span{span}, Everywhere: span.Place == "", Before: before, Forward: true, Limit: firstPageRows, Bytes: pageBytes}
	for {
		p, err := a.Select(ctx, q)
		if err != nil {
			return err
		}
		for i := range p.Rows {
			if !visit(&p.Rows[i]) {
				return nil
			}
		}
		if p.Next.IsZero() {
			return nil
		}
		q = q.Continued(p)
		q.Limit = min(8*q.Limit, maxPageRows)
	}
}

// lowWatermarksByAge returns the low watermarks below which messages have outlived their room's retention period. If
// age is not zero, it also applies age as the cluster-wide retention period. The caller sets every field of the
// elements of rooms except Through, which this function computes.
func lowWatermarksByAge(ctx context.Context, a Archive, now id.Wall, age id.Duration, rooms []fsm.Watermark) (watermarks []fsm.Watermark, err error) {
	if age > 0 {
		rooms = append(rooms, fsm.Watermark{})
	}
	for _, f := range rooms {
		period := f.Retention
		if f.Place == "" {
			period = age
		}
		scanner := ageScanner{now: now, cutoff: now - id.Wall(period)}
		if err := forEachRow(ctx, a, archival.Span{Place: f.Place, After: f.Made}, id.Event{},
			func(r *archival.Row) bool { return scanner.add(r.ID, r.Wall) }); err != nil {
			return nil, err
		}
		f.Through = scanner.lowWatermark()
		if !f.Through.IsZero() {
			watermarks = append(watermarks, f)
		}
	}
	return watermarks, nil
}
