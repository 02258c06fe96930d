package chathistory

import (
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Tail reads the last rows of a query, oldest first. It searches backward for the starting row and then reads
// forward, so it never buffers rows, however many are requested.
type Tail struct {
	reader  Reader
	query   Query
	cursor  *Cursor           // moves backward until the starting row is found, then forward
	seek    int               // rows that the backward search still has to find
	deleted map[id.Event]bool // tombstones that the backward search accepted
}

// Tail returns an iterator over the last n rows of q, which must be a forward query with Before set. q.Filter may be
// called twice for a row. Tombstones are filtered only during the backward pass, because the result of
// CollapseTombstones depends on the order.
func (r Reader) Tail(q Query, n int) *Tail {
	back := q
	back.Forward = false
	t := &Tail{reader: r, query: q, cursor: r.Open(back), seek: n, deleted: map[id.Event]bool{}}
	t.cursor.gaps = nil
	t.cursor.done = t.cursor.done || n == 0
	t.query.Filter = func(row *archival.Row) bool {
		if q.Filter != nil && row.Deleted() {
			return t.deleted[row.ID]
		}
		return q.Filter == nil || q.Filter(row)
	}
	return t
}

// Done reports whether there are no more rows.
func (t *Tail) Done() bool { return t.cursor.Done() }

// Next returns the next rows and reports the messages that are missing between them. It returns no rows until the
// backward search has found the starting row.
func (t *Tail) Next(b Budget) ([]archival.Row, Missing) {
	if t.seek > 0 {
		t.findStart()
	}
	if t.seek > 0 {
		return nil, Missing{}
	}
	return t.cursor.Next(b)
}

// findStart performs one bounded step of the backward search. When it finds the starting row, it switches to a
// forward cursor.
func (t *Tail) findStart() {
	rows, _ := t.cursor.Next(Budget{Rows: min(t.seek, scanRows), Bytes: scanBytes})
	for i := range rows {
		if rows[i].Deleted() && t.cursor.remaining.Filter != nil {
			t.deleted[rows[i].ID] = true
		}
	}
	t.seek -= len(rows)
	if t.seek == 0 {
		t.query.After = rows[len(rows)-1].ID.Previous()
	}
	if t.seek == 0 || t.cursor.Done() {
		t.seek = 0
		t.cursor = t.reader.Open(t.query)
	}
}
