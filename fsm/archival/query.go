package archival

import (
	"errors"
	"maps"
	"slices"

	"moniker/fsm/id"
)

// Why an archive gives no answer. A reader then uses the messages that the state has.
var (
	ErrNone       = errors.New("there is no archive below feature level 3")
	ErrIncomplete = errors.New("the archive of this node has a gap")
	ErrDamaged    = errors.New("the archive is damaged")
)

// ErrPurging means that an archive is still removing erased rows from its file.
var ErrPurging = errors.New("erased messages are still being removed from the archive")

// ErrSetAside means that an archive has scrubbed its file, but still keeps the damaged one that it has replaced.
var ErrSetAside = errors.New("this damaged file is kept because it may have messages that the archive lacks; see moniker admin status")

// Span is the messages of a place after an event. For a room, that is the event that made it.
type Span struct {
	Place string
	After id.Event
}

// Query selects rows. It knows no rights: the caller takes the spans from the state.
type Query struct {
	// Where: the spans, all conversations of Partner, or everywhere.
	Spans      []Span
	Partner    id.Identity
	Everywhere bool

	After, Before id.Event // both are left out; a zero Before is no bound
	Since, Until  id.Wall  // from Since on, before Until; zero is no bound

	IDs []id.Event // if there are any, only these messages; oldest first

	// Match decides about each row in those bounds, deleted ones included. Nil takes all. It must not
	// keep the row, or block.
	Match func(*Row) bool

	// Terms, Authors and Names let an archive use its index. They promise that Match refuses a row whose
	// folded Sentence lacks one of Terms. If Authors or Names is set, they promise that it refuses a row unless
	// it is from one of Authors, or its folded Nick is one of Names. A term has no blanks.
	Terms   []string
	Authors []id.Identity
	Names   []string

	For id.Identity // the user who asks, if any. An archive shares its time for searches among users.

	Forward bool // the oldest first; else the newest first
	Limit   int  // rows in a page; at least 1
	Bytes   int  // a page ends with the row that brings its texts to this size; zero is no bound

	counts bool // it is a page of Count
}

// Searches reports whether the query may read many rows for a short answer, because it counts or looks for words or authors.
func (q *Query) Searches() bool { return q.counts || len(q.Terms)+len(q.Authors)+len(q.Names) > 0 }

// Bounds reports whether a row is in the places, events and times of the query.
func (q *Query) Bounds(r *Row) bool {
	if !r.ID.After(q.After) || (!q.Before.IsZero() && !q.Before.After(r.ID)) ||
		(q.Since != 0 && r.Wall < q.Since) || (q.Until != 0 && r.Wall >= q.Until) {
		return false
	}
	after, in := q.start(r.Place)
	return in && r.ID.After(after) && q.Lists(r.ID)
}

// Lists reports whether IDs has a message, or is empty.
func (q *Query) Lists(message id.Event) bool {
	_, found := slices.BinarySearchFunc(q.IDs, message, id.Event.Compare)
	return found || len(q.IDs) == 0
}

// Selects reports whether a row belongs to the answer.
func (q *Query) Selects(r *Row) bool { return q.Bounds(r) && (q.Match == nil || q.Match(r)) }

// start returns after which event a place is asked for, and whether it is.
func (q *Query) start(place string) (after id.Event, in bool) {
	if q.Everywhere || (q.Partner != "" && IsPartner(q.Partner, place)) {
		return after, true
	}
	if i := slices.IndexFunc(q.Spans, func(s Span) bool { return s.Place == place }); i >= 0 {
		return q.Spans[i].After, true
	}
	return after, false
}

// Misses returns the floor that an erasure leaves in the query's range. It reports false if there is
// none. The erasure of a user's messages leaves no floor, as a deleted message leaves none. Nor does that of
// the entries which a recovery has left behind, because they are no part of this cluster's history.
func (q *Query) Misses(e Erasure) (Floor, bool) {
	if e.OfRecovery() {
		return Floor{}, false
	}
	after, in := q.start(e.Place)
	if e.Place == "" {
		in = q.Everywhere || q.Partner != "" || slices.ContainsFunc(q.Spans, func(s Span) bool { return e.Through.After(s.After) })
	}
	return Floor{Place: e.Place, Through: e.Through}, in && e.Who == "" && e.Through.After(after) && e.Through.After(q.After)
}

// Floors returns the floors of a page: the highest that the erasures leave in each place. Users can make any number
// of places. So a query with Everywhere gets only the floor of all places, and the end of a guest's conversation
// counts only if a span names it.
func (q *Query) Floors(erasures []Erasure) (floors []Floor) {
	highest := map[string]id.Event{}
	for _, e := range erasures {
		named := func(s Span) bool { return s.Place == e.Place }
		if (q.Everywhere && e.Place != "") || (e.endsGuest() && !slices.ContainsFunc(q.Spans, named)) {
			continue
		}
		if f, misses := q.Misses(e); misses && f.Through.After(highest[f.Place]) {
			highest[f.Place] = f.Through
		}
	}
	for _, place := range slices.Sorted(maps.Keys(highest)) {
		floors = append(floors, Floor{Place: place, Through: highest[place]})
	}
	return floors
}

// Losses returns a floor for each range of lost entries that the query's events reach into.
func (q *Query) Losses(lost Ranges) (floors []Floor) {
	for _, r := range lost {
		f, misses := q.Misses(Erasure{Through: End(r.Through)})
		f.After = End(r.After)
		if misses && (q.Before.IsZero() || q.Before.Previous().After(f.After)) {
			floors = append(floors, f)
		}
	}
	if len(floors) > fewRanges { // the newest ones are joined
		floors[fewRanges-1].Through = floors[len(floors)-1].Through
		floors = floors[:fewRanges]
	}
	return floors
}

// Continued returns the query for the page after p.
func (q Query) Continued(p Page) Query {
	if q.Forward {
		q.After = p.Next
	} else {
		q.Before = p.Next
	}
	return q
}

// From returns the query for the messages of some authors, in place of its Match.
func (q Query) From(authors ...id.Identity) Query {
	q.Authors, q.Match = authors, func(r *Row) bool { return slices.Contains(authors, r.From) }
	return q
}

// Count returns how many messages of the query are not deleted. It asks page until that fails, which is how the
// caller bounds the time. It then counts in kept, the messages of the state, too. With an error there are at least n.
func (q Query) Count(page func(Query) (Page, error), kept func() []Log) (n int, err error) {
	q.Limit, q.Bytes = 1000, 1<<20
	q.counts = true
	for next := q; err == nil; {
		var p Page
		p, err = page(next)
		for i := range p.Rows {
			if !p.Rows[i].Deleted() {
				n++
			}
		}
		next = q.Continued(p)
		if err == nil && p.Next.IsZero() {
			return n, nil
		}
	}
	inState := 0
	for _, l := range kept() {
		for _, m := range l.Messages {
			if !m.Deleted() && q.Selects(&Row{Place: l.Place, Message: m}) {
				inState++
			}
		}
	}
	if errors.Is(err, ErrNone) {
		err = nil
	}
	return max(n, inState), err
}

// Page is a part of the answer to a query. The work for one page is bounded, so it may have fewer rows
// than Limit, or none, although more follow.
type Page struct {
	Rows  []Row
	Next  id.Event // the last message that was looked at; zero if no more can follow
	Reach id.Wall  // the time of that message, if Next is set

	Floors []Floor // of the whole query, in any order; see Query.Floors
}

// Floor says that messages of a place up to an event may have expired or be lost.
type Floor struct {
	Place   string // empty for all places
	Through id.Event
	After   id.Event // where lost messages begin; zero if all up to Through have expired
}

// Lost reports whether the floor is of an accepted loss, so that older messages may still be kept.
func (f Floor) Lost() bool { return !f.After.IsZero() }

// Usage counts the rows that an archive has under the name of a place.
type Usage struct {
	Place    string
	Messages int64 // without deleted ones
	Bytes    int64 // the sum of Cost of its rows, so it is the same on every node
}
