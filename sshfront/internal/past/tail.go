package past

import (
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Tail reads the last rows of a query, oldest first. It searches backward for the first of them, and reads forward from
// there, so that it holds no rows however many are asked for.
type Tail struct {
	reader  Reader
	query   Query
	cursor  *Cursor           // backward while seek is above zero
	seek    int               // how many rows are still to be found
	deleted map[id.Event]bool // the deleted ones among those that were found
}

// Tail returns the last n rows of a forward query, which has a Before. Its Filter gets each row up to twice. It
// decides about deleted ones on the way back, because Thin depends on the order.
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

// Next returns the next rows, and what is missing among them. It returns none until it has found the first.
func (t *Tail) Next(b Budget) ([]archival.Row, Missing) {
	if t.seek > 0 {
		t.findStart()
	}
	if t.seek > 0 {
		return nil, Missing{}
	}
	return t.cursor.Next(b)
}

// findStart takes one bounded step backward, and turns the cursor around at the first row.
func (t *Tail) findStart() {
	rows, _ := t.cursor.Next(Budget{Rows: min(t.seek, scanRows), Bytes: scanBytes})
	for i := range rows {
		if rows[i].Deleted() && t.cursor.rest.Filter != nil {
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
