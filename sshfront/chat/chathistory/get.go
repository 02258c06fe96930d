package chathistory

import (
	"context"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// First returns the first row of a query. Its work is bounded, so it may give up before it finds a row.
func (r Reader) First(q Query) (row archival.Row, found bool) {
	c := r.Open(q)
	c.gaps = nil
	rows, _ := c.Next(Budget{Rows: 1})
	if len(rows) == 0 {
		return row, false
	}
	return rows[0], true
}

// Ref identifies a message. If Place is empty, all of the user's places are searched, which is slower.
type Ref struct {
	Place string
	ID    id.Event
}

// Get returns the current versions of the referenced messages, in the order of refs. Deleted messages are returned as
// tombstones. Messages that are no longer retained or that the user may not read are omitted. Get reports no gaps. It
// sets missing.Unavailable if it needed the archive for a message or its Version and the archive did not answer in
// time.
func (r Reader) Get(refs ...Ref) (rows []archival.Row, missing Missing) {
	q := queryForRefs(refs)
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
	switch complete := len(found) == len(q.ids); {
	case complete && !r.Versions:
		return rows, Missing{}
	case !complete && !c.Done():
		missing.Add(Missing{Unavailable: context.DeadlineExceeded})
	}
	return rows, missing
}

// queryForRefs returns a single query that selects the referenced messages, newest first.
func queryForRefs(refs []Ref) (q Query) {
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

// SkipArchiveIfUnavailable returns a Reader that does not wait for the archive if m reports that the archive was
// unavailable. Otherwise it returns r.
func (r Reader) SkipArchiveIfUnavailable(m Missing) Reader {
	if m.Unavailable != nil {
		r.Archive = failedArchive{m.Unavailable}
	}
	return r
}

// Find looks up a single message. Unlike Get, it does not report why a message was not found.
func (r Reader) Find(place string, at id.Event) (row archival.Row, found bool) {
	if rows, _ := r.Get(Ref{place, at}); len(rows) > 0 {
		return rows[0], true
	}
	return row, false
}

// failedArchive is an Archive whose queries fail immediately with a fixed error.
type failedArchive struct{ err error }

// Select implements Archive.
func (f failedArchive) Select(context.Context, archival.Query) (archival.Page, error) {
	return archival.Page{}, f.err
}
