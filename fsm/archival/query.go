package archival

import (
	"errors"
	"maps"
	"slices"

	"moniker/fsm/id"
)

// These errors mean that an archive cannot answer a query. The caller then falls back to the messages in the
// in-memory state.
var (
	ErrNone       = errors.New("this node has no archive yet")
	ErrIncomplete = errors.New("the archive of this node has a gap")
	ErrDamaged    = errors.New("the archive is damaged")
)

// ErrPurging means that an archive is still removing erased rows from its file.
var ErrPurging = errors.New("erased messages are still being removed from the archive")

// ErrSetAside means that erased text may remain on disk. The archive has scrubbed its current file, but still retains
// an earlier, damaged file.
var ErrSetAside = errors.New("this damaged file is kept because it may have messages that the archive lacks; see moniker admin status")

// Span selects the messages of a place that are newer than the event After. For a room, After is the event that
// created the room.
type Span struct {
	Place string
	After id.Event
}

// Query selects rows from an archive. It does not check permissions, so the caller must obtain the permitted spans
// from the state.
type Query struct {
	// These fields select the places to query: the listed spans, all direct conversations of one user, or all places.
	Spans      []Span
	Partner    id.Identity
	Everywhere bool

	After, Before id.Event // exclusive bounds; a zero Before means no upper bound
	Since, Until  id.Wall  // time range [Since, Until); zero means unbounded

	IDs []id.Event // if not empty, restricts the query to these messages; sorted oldest first

	// Match filters the rows within the query's bounds, including rows of deleted messages. A nil Match accepts all
	// rows. Match must not retain the row or block.
	Match func(*Row) bool

	// Terms, Authors and Nicks are hints that let an archive use its search index. Match must reject every row that
	// the hints exclude. A row is excluded if its folded text (Message.Sentence) does not contain every term. If
	// Authors or Nicks is set, a row is also excluded unless its author is in Authors or its folded nickname is in
	// Nicks. A term contains no spaces.
	Terms   []string
	Authors []id.Identity
	Nicks   []string

	For id.Identity // the requesting user, if any; an archive divides its search time among users

	Forward bool // return the oldest rows first instead of the newest
	Limit   int  // the maximum number of rows in a page; at least 1
	Bytes   int  // a page ends once its message texts reach this size; zero means no limit

	isCount bool // the query was issued by the Count method
}

// Searches reports whether the query counts messages or searches by word or author. Such a query may read many rows
// to return a small result.
func (q *Query) Searches() bool { return q.isCount || len(q.Terms)+len(q.Authors)+len(q.Nicks) > 0 }

// Bounds reports whether a row lies within the places, event range, time range and IDs that the query selects.
func (q *Query) Bounds(r *Row) bool {
	if !r.ID.After(q.After) || (!q.Before.IsZero() && !q.Before.After(r.ID)) ||
		(q.Since != 0 && r.Wall < q.Since) || (q.Until != 0 && r.Wall >= q.Until) {
		return false
	}
	after, in := q.lowerBound(r.Place)
	return in && r.ID.After(after) && q.Lists(r.ID)
}

// Lists reports whether q.IDs contains the message or is empty.
func (q *Query) Lists(message id.Event) bool {
	_, found := slices.BinarySearchFunc(q.IDs, message, id.Event.Compare)
	return found || len(q.IDs) == 0
}

// Selects reports whether a row is within the query's bounds and passes Match.
func (q *Query) Selects(r *Row) bool { return q.Bounds(r) && (q.Match == nil || q.Match(r)) }

// lowerBound reports whether the query includes the place, and returns the event after which the place's messages are
// selected.
func (q *Query) lowerBound(place string) (after id.Event, included bool) {
	if q.Everywhere || (q.Partner != "" && IsPartner(q.Partner, place)) {
		return after, true
	}
	if i := slices.IndexFunc(q.Spans, func(s Span) bool { return s.Place == place }); i >= 0 {
		return q.Spans[i].After, true
	}
	return after, false
}

// Misses reports whether erasure e truncates the history that the query selects, and returns the resulting low
// watermark. Erasing one user's messages does not count as truncation. Erasing the log entries that a recovery
// discarded does not count either, because those entries are not part of this cluster's history.
func (q *Query) Misses(e Erasure) (Watermark, bool) {
	if e.OfRecovery() {
		return Watermark{}, false
	}
	after, included := q.lowerBound(e.Place)
	if e.Place == "" {
		included = q.Everywhere || q.Partner != "" || slices.ContainsFunc(q.Spans, func(s Span) bool { return e.Through.After(s.After) })
	}
	return Watermark{Place: e.Place, Through: e.Through}, included && e.Who == "" && e.Through.After(after) && e.Through.After(q.After)
}

// Watermarks returns the low watermarks to report with a page of results. For each place, it selects the highest
// watermark that the erasures create. Users can create any number of places, so two rules bound the result. A query
// that sets Everywhere gets only the cluster-wide watermark. The watermark of a guest's ended conversation is
// reported only if q.Spans lists that conversation.
func (q *Query) Watermarks(erasures []Erasure) (watermarks []Watermark) {
	highest := map[string]id.Event{}
	for _, e := range erasures {
		named := func(s Span) bool { return s.Place == e.Place }
		if (q.Everywhere && e.Place != "") || (e.endsGuestConversation() && !slices.ContainsFunc(q.Spans, named)) {
			continue
		}
		if f, misses := q.Misses(e); misses && f.Through.After(highest[f.Place]) {
			highest[f.Place] = f.Through
		}
	}
	for _, place := range slices.Sorted(maps.Keys(highest)) {
		watermarks = append(watermarks, Watermark{Place: place, Through: highest[place]})
	}
	return watermarks
}

// Losses returns a Watermark for each range of lost entries that overlaps the query's event range.
func (q *Query) Losses(lost Ranges) (watermarks []Watermark) {
	for _, r := range lost {
		f, misses := q.Misses(Erasure{Through: End(r.Through)})
		f.After = End(r.After)
		if misses && (q.Before.IsZero() || q.Before.Previous().After(f.After)) {
			watermarks = append(watermarks, f)
		}
	}
	if len(watermarks) > maxCoarseRanges { // merge the newest ranges into one
		watermarks[maxCoarseRanges-1].Through = watermarks[len(watermarks)-1].Through
		watermarks = watermarks[:maxCoarseRanges]
	}
	return watermarks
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

// From returns a copy of the query that selects the messages of the given authors. It replaces Match.
func (q Query) From(authors ...id.Identity) Query {
	q.Authors, q.Match = authors, func(r *Row) bool { return slices.Contains(authors, r.From) }
	return q
}

// Count returns the number of undeleted messages that the query selects. It calls fetchPage until it reaches the last
// page or gets an error, so fetchPage can enforce a time limit by returning an error. After an error, Count also
// counts the matching messages that inMemory returns. n is then the larger of the two counts, and is only a lower
// bound.
func (q Query) Count(fetchPage func(Query) (Page, error), inMemory func() []Log) (n int, err error) {
	q.Limit, q.Bytes = 1000, 1<<20
	q.isCount = true
	for next := q; err == nil; {
		var p Page
		p, err = fetchPage(next)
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
	for _, l := range inMemory() {
		for _, m := range l.Messages {
			if !m.Deleted() && q.Selects(&Row{Place: l.Place, Message: m}) {
				inState++
			}
		}
	}
	return max(n, inState), err
}

// Page is one page of a query's result. The work per page is bounded, so a page may have fewer than Limit rows, or
// none, even if more rows follow.
type Page struct {
	Rows  []Row
	Next  id.Event // the last message scanned; zero on the final page
	Reach id.Wall  // the time of the last message scanned, if the Next field is set

	Watermarks []Watermark // low watermarks for the whole query, in any order; see Query.Watermarks
}

// Watermark is a low watermark. A place's messages may have expired or been lost up to the event in the Through field.
type Watermark struct {
	Place   string // empty for all places
	Through id.Event
	After   id.Event // start of the lost range; zero if the watermark marks expiry instead of a loss
}

// Lost reports whether f marks an accepted data loss rather than expiry. Messages older than a loss may still exist.
func (f Watermark) Lost() bool { return !f.After.IsZero() }

// Usage counts the rows that an archive stores under one place name.
type Usage struct {
	Place    string
	Messages int64 // the number of messages, excluding deleted ones
	Bytes    int64 // the total size of the rows as computed by their Cost method, which is the same on every node
}
