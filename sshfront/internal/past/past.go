// Package past reads old messages for a user. It is the only package of the front end that asks the archive.
// A Cursor pages over them, Reader.Get reads them by id, and Missing says what neither could return.
//
//   - The state decides what the user may read, before the read and again after it.
//   - A page comes from the state if that evidently has all of it, and else from the archive. A costly search
//     asks the archive first.
//   - If the archive gives no answer, the page has what the state has, and says why.
//   - The work and the time for a page are bounded, and the state's lock is not held meanwhile.
package past

import (
	"context"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
)

const (
	maxWait = 5 * time.Second // for a page of the archive
	perView = 256             // places or rows that are looked at under one hold of the state's lock
)

// Archive has all messages of the cluster, also those that the state has dropped. It knows no rights.
type Archive interface {
	// Select returns a page of rows, with every change that View has shown before the call. It reads a file
	// and may wait, so it is never called inside View. After an error, only the state's messages can be read.
	Select(context.Context, archival.Query) (archival.Page, error)
}

// Reader reads for one user. Its methods take the state's lock, so the caller must not hold it.
type Reader struct {
	View    func(func(*fsm.State))
	Archive Archive // nil: there are only the messages that the state has
	Who     id.Identity

	Ignored bool // the messages of users whom Who ignores are read, too

	// Versions reads all rows from the archive, because only that knows which event last changed a message. A row from
	// the state has its ID as its Version, and the read then reports Unavailable or NoArchive.
	Versions bool
}

// page is one answer of the state or the archive.
type page struct {
	archival.Page

	// err is set if the page may need the archive, and has only the state's messages. Floors then says where
	// the state's limits may have cut them.
	err error
}

// In returns the spans of whole places.
func In(places ...string) []archival.Span {
	spans := make([]archival.Span, len(places))
	for i, place := range places {
		spans[i].Place = place
	}
	return spans
}

// read returns one page, which may be short or empty although more follow. It reads those of q.Spans
// that the user may read, and of a room nothing from before it was made. q.Everywhere stands for all rooms
// and conversations of the user, and any q.Partner for all their conversations.
func (r Reader) read(q archival.Query) page {
	k := r.look(q)
	var p page
	scanned := k.mayBeWhole() && !k.costly()
	if scanned {
		p.Page = k.scan()
		if k.whole(p.Next) {
			return r.checked(p)
		}
	}
	p.err = archival.ErrNone
	if k.archived {
		ctx, cancel := context.WithTimeout(context.Background(), maxWait)
		defer cancel()
		var all archival.Page
		all, p.err = r.Archive.Select(ctx, k.query)
		if p.err == nil {
			return r.checked(page{Page: all})
		}
	}
	if !scanned {
		p.Page = k.scan()
		if k.mayBeWhole() && k.whole(p.Next) {
			return r.checked(page{Page: p.Page})
		}
	}
	p.Floors = k.floors
	return r.checked(p)
}

// Count returns how many messages of a query are not deleted, and false if there are at least so many. It gives
// no message away, so it leaves the rights to the caller.
func (r Reader) Count(q archival.Query) (n int, exact bool) {
	ctx, cancel := context.WithTimeout(context.Background(), maxTime)
	defer cancel()
	q.For = r.Who
	archived := fsm.Query(r.View, func(st *fsm.State) bool { return r.Archive != nil && st.HasArchive() })
	n, err := q.Count(func(q archival.Query) (archival.Page, error) {
		if !archived {
			return archival.Page{}, archival.ErrNone
		} else if err := ctx.Err(); err != nil {
			return archival.Page{}, err
		}
		return r.Archive.Select(ctx, q)
	}, func() []archival.Log {
		return fsm.Query(r.View, func(st *fsm.State) []archival.Log { return st.Logs() })
	})
	return n, err == nil
}

// Messages returns the messages of rows.
func Messages(rows []archival.Row) []history.Message {
	all := make([]history.Message, len(rows))
	for i := range rows {
		all[i] = rows[i].Message
	}
	return all
}

// checked removes from a page what the newest state does not let the user read. A room that was made again
// meanwhile begins after all rows of the earlier one.
func (r Reader) checked(p page) page {
	rows := p.Rows[:0]
	for some := range slices.Chunk(p.Rows, perView) {
		r.View(func(st *fsm.State) {
			prefs := st.Profiles().Of(r.Who)
			for _, row := range some {
				if span, may := st.Readable(r.Who, row.Place); may && row.ID.After(span.After) && (r.Ignored || !prefs.Ignoring(row.From)) {
					row.Reactions = HeardReactions(row.Reactions, prefs)
					rows = append(rows, row)
				}
			}
		})
	}
	p.Rows = rows
	var floors []archival.Floor
	for some := range slices.Chunk(p.Floors, perView) {
		r.View(func(st *fsm.State) {
			for _, f := range some {
				if !r.partnerIsGone(st, f.Place) {
					floors = append(floors, f)
				}
			}
		})
	}
	p.Floors = floors
	return p
}

// partnerIsGone reports whether a place is a conversation with a user who is not known any more, such as a guest
// who has left. It has ended with that user, so its messages do not count as missing.
func (r Reader) partnerIsGone(st *fsm.State, place string) bool {
	one, other, private := room.Partners(place)
	if other == r.Who {
		other = one
	}
	_, known := st.People().Get(other)
	return private && !known
}

// Said is a message and the place where it was said.
type Said struct {
	Place string
	history.Message
}

// SaidOf returns the messages of rows with their places.
func SaidOf(rows []archival.Row) []Said {
	all := slices.Grow([]Said(nil), len(rows))
	for i := range rows {
		all = append(all, Said{Place: rows[i].Place, Message: rows[i].Message})
	}
	return all
}

// HeardReactions returns the reactions of the users whom a reader does not ignore. It does not modify all.
func HeardReactions(all []history.Reaction, reader profile.Row) (heard []history.Reaction) {
	if len(reader.Ignores) == 0 {
		return all
	}
	for _, r := range all {
		r.Who = slices.DeleteFunc(slices.Clone(r.Who), reader.Ignoring)
		if len(r.Who) > 0 {
			heard = append(heard, r)
		}
	}
	return heard
}
