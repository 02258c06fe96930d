package past

import (
	"context"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// First returns the first row of a query, if bounded work finds one.
func (r Reader) First(q Query) (row archival.Row, found bool) {
	c := r.Open(q)
	c.gaps = nil
	rows, _ := c.Next(Budget{Rows: 1})
	if len(rows) == 0 {
		return row, false
	}
	return rows[0], true
}

// Ref names a message. An empty place stands for all of the user's, which is slower.
type Ref struct {
	Place string
	ID    id.Event
}

// Get returns messages as they are now, in the order of refs. Deleted ones are rows. It leaves out those that are not
// kept or that the user may not read. missing has no gaps. It is Unavailable if a message may be left out, or lack the
// Version that was asked for, only because the archive gave no answer in time.
func (r Reader) Get(refs ...Ref) (rows []archival.Row, missing Missing) {
	began := time.Now()
	for _, ref := range refs {
		if ref.ID.Index == 0 {
			continue
		}
		q := Query{Places: In(ref.Place), Everywhere: ref.Place == "", After: archival.Previous(ref.ID), Before: Next(ref.ID)}
		found, m := r.Open(q).Next(Budget{Rows: 1})
		rows = append(rows, found...)
		r = r.After(m)
		if m.Unavailable == nil && r.Archive != nil && time.Since(began) > maxWait {
			r.Archive = failed{context.DeadlineExceeded}
		}
		if len(found) == 0 || r.Versions {
			missing.Add(Missing{Unavailable: m.Unavailable, NoArchive: m.NoArchive})
		}
	}
	return rows, missing
}

// After returns the reader for the reads that follow another one. If the archive was unavailable, they do not wait for it again.
func (r Reader) After(m Missing) Reader {
	if m.Unavailable != nil {
		r.Archive = failed{m.Unavailable}
	}
	return r
}

// Find returns one message, for a caller to which it does not matter why Get leaves one out.
func (r Reader) Find(place string, at id.Event) (row archival.Row, found bool) {
	if rows, _ := r.Get(Ref{place, at}); len(rows) > 0 {
		return rows[0], true
	}
	return row, false
}

// failed stands in for an archive that has given no answer.
type failed struct{ err error }

// Select implements Archive.
func (f failed) Select(context.Context, archival.Query) (archival.Page, error) {
	return archival.Page{}, f.err
}
