package archive

import (
	"math"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Work is counted and not timed, so that pages do not depend on the load. Scanning a short row costs 1.
const (
	pageWork   = 10_000 // about 50 ms
	stepWork   = 2_000  // of one call of Work
	changeCost = 4      // of purging a row
	lookupCost = 2      // of a statement
	rowBytes   = 256    // a row costs 1 more for each of these
)

// walk visits the stored rows that a query may select, in its order, until the budget is spent.
type walk struct {
	*view
	q              *archival.Query
	after, through id.Event // what is left
	clauses        []clause // what the index must have for a row
	budget         int
	visit          func(*archival.Row)
	full           bool        // set by visit to end the walk
	yield          func() bool // if set, reports that run should return early; another run continues the walk

	probed bool // the scan that precedes the use of the index is done
	moved  bool
	reach  id.Wall
}

// run returns the position from which the next page continues, or zero if nothing is left.
func (w *walk) run() (next id.Event) {
	w.moved = false
	switch {
	case len(w.q.IDs) > 0:
		w.lookUp()
	case len(w.clauses) == 0 && w.q.Since == 0 && w.q.Until == 0:
		w.scan(w.after, w.through, false)
	default:
		if len(w.clauses) > 0 && !w.q.Everywhere && !w.probed {
			// The rows of quiet places are spread over many segments, so a scan finds them sooner than the index does.
			rest := w.budget - w.budget/8
			w.budget -= rest
			w.scan(w.after, w.through, false)
			w.budget += rest
			w.probed = true
		}
		for w.through.After(w.after) && !w.spent() {
			w.passSegments()
		}
	}
	switch {
	case !w.through.After(w.after):
		return id.Event{}
	case w.q.Forward:
		return w.after
	case w.through.Sub == math.MaxUint32:
		return id.Event{Index: w.through.Index + 1}
	}
	return id.Event{Index: w.through.Index, Sub: w.through.Sub + 1}
}

// spent reports whether the walk must end. It always makes progress first.
func (w *walk) spent() bool {
	if w.err != nil || w.full {
		return true
	}
	return w.moved && (w.budget <= 0 || (w.yield != nil && w.yield()))
}

func (w *walk) left(at id.Event) bool { return at.After(w.after) && !at.After(w.through) }

// pass records that the walk is done with a range, and with all that comes before it in the query's order.
func (w *walk) pass(after, through id.Event) {
	if w.q.Forward {
		w.after = w.after.Max(through)
	} else {
		w.through = w.through.Min(after)
	}
}

func (w *walk) look(r *archival.Row) {
	w.budget -= 1 + len(r.Text)/rowBytes
	w.pass(r.ID.Previous(), r.ID)
	w.moved, w.reach = true, r.Wall
	w.visit(r)
}

// lookUp visits the rows that the query names by their ids.
func (w *walk) lookUp() {
	ids := slices.All(w.q.IDs)
	if !w.q.Forward {
		ids = slices.Backward(w.q.IDs)
	}
	for _, at := range ids {
		if !w.fetch(at) {
			return
		}
	}
	w.pass(id.Event{}, end())
}

// fetch visits one row, if it is stored and not passed yet. It reports false if the walk must end first.
func (w *walk) fetch(at id.Event) bool {
	if !w.left(at) {
		return true
	}
	if w.spent() {
		return false
	}
	w.budget -= lookupCost
	if r, found := w.row(at); found {
		w.look(&r)
	}
	return true
}

// The ways to pass a segment.
const (
	skipping = iota
	searching
	scanning
	sifting // a scan in which SQLite leaves out the rows of other times, which is faster but cannot be interrupted
)

func (w *walk) way(s *segment) int {
	first, last := walls(w.q)
	switch {
	case s.rows == 0 || s.newest < first || s.oldest > last:
		return skipping
	case len(w.clauses) > 0 && w.usable(s):
		return searching
	case (s.oldest < first || s.newest > last) && s.rows <= 2*w.segmentRows:
		return sifting
	}
	return scanning
}

// passSegments skips, searches or scans the next segments.
func (w *walk) passSegments() {
	const batch = 64
	var segments []*segment
	if w.q.Forward {
		segments = w.findSegments(batch, "WHERE through > ? ORDER BY through", key(w.after))
	} else {
		segments = w.findSegments(batch, "WHERE through <= ? ORDER BY through DESC", key(w.segmentAt(w.through).through))
	}
	for i := 0; i < len(segments) && w.through.After(w.after); i++ {
		if w.spent() {
			return
		}
		s, way := segments[i], w.way(segments[i])
		after, through := s.after, s.through
		for ; way == scanning && i+1 < len(segments) && w.way(segments[i+1]) == scanning; i++ {
			s = segments[i+1]
			after, through = after.Min(s.after), through.Max(s.through)
		}
		before, was := w.after, w.through
		if (way == searching && !w.search(s)) || (way >= scanning && !w.scan(after, through, way == sifting)) {
			return
		}
		if way == sifting {
			w.budget -= int(s.rows / 8)
		}
		w.pass(after, through)
		if s.rows > 0 && (w.after != before || w.through != was) {
			w.moved, w.reach = true, s.oldest
			if w.q.Forward {
				w.reach = s.newest
			}
		}
	}
	w.budget -= batch / 2
	if len(segments) < batch {
		w.pass(id.Event{}, end())
	}
}

// search visits the rows of a segment that its index names. It reports whether it has seen them all.
func (w *walk) search(s *segment) bool {
	if !s.through.After(w.after) || !w.through.After(s.after) {
		return true
	}
	found, lookups := w.candidates(s, w.clauses)
	w.budget -= lookups * lookupCost
	if !w.q.Forward {
		slices.Reverse(found)
	}
	var ids []id.Event
	for i, n := range found {
		if i == 0 || n/idsInChunk != found[i-1]/idsInChunk {
			ids, w.budget = w.ids(s, n/idsInChunk), w.budget-lookupCost
		}
		if n%idsInChunk >= len(ids) {
			w.damaged("the search index names a row that it does not list")
			return false
		}
		if !w.fetch(ids[n%idsInChunk]) {
			return false
		}
	}
	return true
}

// cursor reads one range of an index, in batches that grow.
type cursor struct {
	query          string
	hash           int64
	after, through id.Event
	batch          int
	entries        []entry
}

// entry is a row that is not decoded yet. It has no data if its time is outside the query.
type entry struct {
	id   id.Event
	wall id.Wall
	data []byte
}

// cursors returns cursors that together have the rows of the query's places in a range.
func (w *walk) cursors(after, through id.Event, sift bool) (all []*cursor) {
	order := " ORDER BY id DESC"
	if w.q.Forward {
		order = " ORDER BY id"
	}
	if sift {
		order = " AND wall BETWEEN ?1 AND ?2" + order
	}
	query := func(index string) string {
		return "SELECT id, wall, CASE WHEN wall BETWEEN ?1 AND ?2 THEN data ELSE 1 END FROM messages INDEXED BY messages_" + index +
			" AND id > ?4 AND id <= ?5" + order
	}
	if w.q.Everywhere {
		return []*cursor{{query: query("id WHERE ?3 = 0"), after: after, through: through}}
	}
	byPlace := query("place WHERE place = ?3")
	for _, s := range w.q.Spans {
		all = append(all, &cursor{query: byPlace, hash: hash(s.Place), after: after.Max(s.After), through: through})
	}
	if who := w.q.Partner; who != "" {
		all = append(all, &cursor{query: query("one WHERE one = ?3"), hash: hash(who), after: after, through: through},
			&cursor{query: query("other WHERE other = ?3"), hash: hash(who), after: after, through: through})
	}
	return all
}

// fill reads the next entries of a cursor, and reports whether there are any.
func (w *walk) fill(c *cursor) bool {
	if !c.through.After(c.after) {
		return false
	}
	since, last := walls(w.q)
	c.batch, w.budget = min(2*c.batch+2, 512), w.budget-lookupCost
	c.entries = make([]entry, 0, c.batch)
	bytes := 0
	for r := range w.each(c.query, int64(since), int64(last), c.hash, key(c.after), key(c.through)) {
		e := entry{r.event(0), id.Wall(r.int(1)), r.blob(2)}
		if !e.id.After(c.after) || e.id.After(c.through) || (e.data == nil && r.int(2) != 1) {
			w.damaged("an index is out of order")
			return false
		}
		if w.q.Forward {
			c.after = e.id
		} else {
			c.through = e.id.Previous()
		}
		c.entries, bytes = append(c.entries, e), bytes+len(e.data)
		if len(c.entries) == c.batch || bytes > 128<<10 {
			return true
		}
	}
	c.after = c.through
	return len(c.entries) > 0
}

// walls returns the first and the last time that a query selects.
func walls(q *archival.Query) (first, last id.Wall) {
	first, last = math.MinInt64, math.MaxInt64
	if q.Since != 0 {
		first = q.Since
	}
	if q.Until != 0 {
		last = q.Until - 1
	}
	return first, last
}

// scan visits the rows of the query's places in a range. It reports whether it has seen them all.
func (w *walk) scan(after, through id.Event, sift bool) bool {
	order := func(a, b *cursor) int {
		if w.q.Forward {
			return a.entries[0].id.Compare(b.entries[0].id)
		}
		return b.entries[0].id.Compare(a.entries[0].id)
	}
	open := slices.DeleteFunc(w.cursors(after.Max(w.after), through.Min(w.through), sift), func(c *cursor) bool { return !w.fill(c) })
	slices.SortFunc(open, order)
	var r archival.Row
	for skipped := 0; len(open) > 0; {
		c := open[0]
		switch e := c.entries[0]; {
		case !w.left(e.id): // two cursors have it
		case w.spent():
			return false
		case e.data == nil:
			w.pass(e.id.Previous(), e.id)
			w.moved = true
			w.reach = e.wall
			skipped = skipped + 1
			if skipped%4 == 0 {
				w.budget--
			}
		default:
			r = archival.Row{}
			if w.decodeRow(e.data, e.id, &r) {
				w.look(&r)
			}
		}
		c.entries = c.entries[1:]
		if len(c.entries) == 0 && !w.fill(c) {
			open = open[1:]
		} else {
			at, _ := slices.BinarySearchFunc(open[1:], c, order)
			copy(open, open[1:at+1])
			open[at] = c
		}
	}
	w.pass(after, through)
	return w.err == nil
}
