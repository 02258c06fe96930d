package past

import (
	"context"
	"slices"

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
	q := queryOf(refs)
	if len(q.ids) == 0 {
		return nil, missing
	}
	c := r.Open(q)
	c.gaps = nil
	found, missing := c.Next(Budget{Rows: len(q.ids)})
	for _, ref := range refs {
		i, is := slices.BinarySearchFunc(found, ref.ID, func(row archival.Row, at id.Event) int { return at.Compare(row.ID) })
		if is && (ref.Place == "" || ref.Place == found[i].Place) {
			rows = append(rows, found[i])
		}
	}
	switch whole := len(found) == len(q.ids); {
	case whole && !r.Versions:
		return rows, Missing{}
	case !whole && !c.Done():
		missing.Add(Missing{Unavailable: context.DeadlineExceeded})
	}
	return rows, missing
}

// queryOf returns one query for some messages, newest first.
func queryOf(refs []Ref) (q Query) {
	for _, ref := range slices.SortedFunc(slices.Values(refs), func(a, b Ref) int { return a.ID.Compare(b.ID) }) {
		if ref.ID.Index == 0 {
			continue
		}
		if !slices.ContainsFunc(q.Places, func(s archival.Span) bool { return s.Place == ref.Place }) {
			q.Places = append(q.Places, archival.Span{Place: ref.Place, After: ref.ID.Previous()})
		}
		q.Everywhere = q.Everywhere || ref.Place == ""
		q.ids = append(q.ids, ref.ID)
		q.After, q.Before = q.ids[0].Previous(), ref.ID.Next()
	}
	q.ids = slices.Compact(q.ids)
	return q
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
