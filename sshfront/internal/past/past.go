// Package past reads old messages for a user. Only it and package export ask the archive.
//
//   - The state decides what the user may read, before the read and again after it.
//   - A page comes from the state if that evidently has all of it, and else from the archive. A costly search
//     asks the archive first.
//   - If the archive gives no answer, the page has what the state has, and says why.
//   - The work and the time for a page are bounded, and the state's lock is not held meanwhile.
package past

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/lang"
)

const (
	maxWait     = 5 * time.Second // for a page of the archive
	collectTime = 2 * time.Second // after which Collect begins no further page
	perView     = 256             // places or rows that are looked at under one hold of the state's lock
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

// Page is a part of the answer to a query. Its Floors are those that the reader meets: for a Forward query
// they are on the first page, and for another one on the last.
type Page struct {
	archival.Page

	// Why is set if the page may need the archive, and has only the state's messages. Floors then says where
	// the state's limits may have cut them.
	Why error
}

// More reports whether there is a next page. It may have no rows.
func (p Page) More() bool { return p.Next != id.Event{} }

// Partial reports whether messages may be missing that another node, or this one later, can show.
func (p Page) Partial() bool { return p.Why != nil && !errors.Is(p.Why, archival.ErrNone) }

// Note returns a sentence about why a page is Partial, or nil.
func (p Page) Note() *lang.Phrase {
	switch {
	case !p.Partial():
		return nil
	case errors.Is(p.Why, archival.ErrIncomplete):
		return lang.New("Older messages may be missing for now, because this node lacks a part of its archive.")
	}
	return lang.New("Older messages may be missing for now, because this node cannot read its archive.")
}

// Floor returns up to which event messages of a place may be missing. It reports false if none are.
func (p Page) Floor(place string) (through id.Event, cut bool) {
	for _, f := range p.Floors {
		if (f.Place == "" || f.Place == place) && f.Through.After(through) {
			through, cut = f.Through, true
		}
	}
	return through, cut
}

// join takes all but the rows of the next page.
func (p *Page) join(next Page) {
	p.Next, p.Reach = next.Next, next.Reach
	if p.Why == nil {
		p.Why = next.Why
	}
	for _, f := range next.Floors {
		if !slices.Contains(p.Floors, f) {
			p.Floors = append(p.Floors, f)
		}
	}
}

// In returns the spans of whole places.
func In(places ...string) []archival.Span {
	spans := make([]archival.Span, len(places))
	for i, place := range places {
		spans[i].Place = place
	}
	return spans
}

// Select returns one page, which may be short or empty although more follow. It reads those of q.Spans
// that the user may read, and of a room nothing from before it was made. q.Everywhere stands for all rooms
// and conversations of the user, and any q.Partner for all their conversations. Deleted messages are rows,
// unless q.Match refuses them. q.Match may be called twice for a row, and must not take the state's lock.
func (r Reader) Select(q archival.Query) Page {
	k := r.look(q)
	var p Page
	scanned := k.mayBeWhole() && !k.costly()
	if scanned {
		p.Page = k.scan()
		if k.whole(p.Next) {
			return r.checked(p)
		}
	}
	p.Why = archival.ErrNone
	if k.archived {
		ctx, cancel := context.WithTimeout(context.Background(), maxWait)
		defer cancel()
		var all archival.Page
		all, p.Why = r.Archive.Select(ctx, k.query)
		if p.Why == nil {
			return r.checked(Page{Page: all})
		}
	}
	if !scanned {
		p.Page = k.scan()
		if k.mayBeWhole() && k.whole(p.Next) {
			return r.checked(Page{Page: p.Page})
		}
	}
	p.Floors = k.floors
	return r.checked(p)
}

// Collect is Select that joins short pages until q.Limit or q.Bytes is reached. Its work is bounded, too, so
// its page can still be short.
func (r Reader) Collect(q archival.Query) (all Page) {
	for n, began := 1, time.Now(); ; n++ {
		p := r.Select(q)
		all.join(p)
		all.Rows = append(all.Rows, p.Rows...)
		bounded := q.Bytes > 0
		for i := range p.Rows {
			q.Bytes -= len(p.Rows[i].Text)
		}
		q.Limit -= len(p.Rows)
		if !p.More() || q.Limit <= 0 || (bounded && q.Bytes <= 0) || n == maxPages || time.Since(began) > collectTime {
			return all
		}
		q = q.Continued(p.Page)
		if !bounded {
			q.Bytes = 0
		}
	}
}

// Find returns a message of a place, which may be a deleted one. An empty place stands for all of the user's.
func (r Reader) Find(place string, at id.Event) (row archival.Row, found bool) {
	if at.Index == 0 {
		return row, false
	}
	q := archival.Query{Spans: In(place), Everywhere: place == "", After: archival.Previous(at), Before: Next(at), Limit: 1}
	if p := r.Collect(q); len(p.Rows) > 0 {
		return p.Rows[0], true
	}
	return row, false
}

// Count returns how many messages of a query are not deleted, and false if there are at least so many. It gives
// no message away, so it leaves the rights to the caller.
func (r Reader) Count(q archival.Query) (n int, exact bool) {
	ctx, cancel := context.WithTimeout(context.Background(), collectTime)
	defer cancel()
	q.For = r.Who
	archived := false
	r.View(func(st *fsm.State) { archived = r.Archive != nil && st.HasArchive() })
	n, err := q.Count(func(q archival.Query) (archival.Page, error) {
		if !archived {
			return archival.Page{}, archival.ErrNone
		} else if err := ctx.Err(); err != nil {
			return archival.Page{}, err
		}
		return r.Archive.Select(ctx, q)
	}, func() (kept []archival.Log) {
		r.View(func(st *fsm.State) { kept = st.Logs() })
		return kept
	})
	return n, err == nil
}

// Next returns the position just after an event. As a query's Before, it takes that event in.
func Next(e id.Event) id.Event {
	if e.Sub == math.MaxUint32 {
		return id.Event{Index: e.Index + 1}
	}
	return id.Event{Index: e.Index, Sub: e.Sub + 1}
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
func (r Reader) checked(p Page) Page {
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
