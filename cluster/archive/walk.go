package archive

import (
	"math"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Work is measured in cost units rather than time, so that page boundaries do not depend on system load. Scanning a
// short row costs 1 unit.
const (
	pageWork         = 10_000 // budget for one page, about 50 ms
	stepWork         = 2_000  // budget for one step of background work (DB.Work)
	purgeCost        = 4      // cost of purging one row
	lookupCost       = 2      // cost of one SQL statement
	bytesPerCostUnit = 256    // a row costs one extra unit per this many bytes of text
)

// rowWalker visits the stored rows that may match a query, in the query's order, until its work budget is spent.
type rowWalker struct {
	*readTx
	q              *archival.Query
	after, through id.Event // the range of ids that remains to be visited
	clauses        []clause // search index clauses that a row must satisfy
	budget         int
	visit          func(*archival.Row)
	full           bool        // set by the visit callback to end the walk
	yield          func() bool // optional; returning true pauses the walk until run is called again

	probed      bool // the walk has already tried a short scan before using the index
	progressed  bool
	reachedTime id.Wall
}

// run visits rows until the walk is finished or must stop. It returns the position where the next page starts, or
// zero if no rows remain.
func (w *rowWalker) run() (next id.Event) {
	w.progressed = false
	switch {
	case len(w.q.IDs) > 0:
		w.visitRequestedIDs()
	case len(w.clauses) == 0 && w.q.Since == 0 && w.q.Until == 0:
		w.scan(w.after, w.through, false)
	default:
		if len(w.clauses) > 0 && !w.q.Everywhere && !w.probed {
			// The rows of low-traffic places are spread over many segments, so a scan finds them faster than the
			// index does.
			rest := w.budget - w.budget/8
			w.budget -= rest
			w.scan(w.after, w.through, false)
			w.budget += rest
			w.probed = true
		}
		for w.through.After(w.after) && !w.shouldStop() {
			w.walkSegments()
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

// shouldStop reports whether the walk must stop. An exhausted budget or a request to yield stops the walk only after
// it has made some progress.
func (w *rowWalker) shouldStop() bool {
	if w.err != nil || w.full {
		return true
	}
	return w.progressed && (w.budget <= 0 || (w.yield != nil && w.yield()))
}

func (w *rowWalker) isInUnvisitedRange(at id.Event) bool {
	return at.After(w.after) && !at.After(w.through)
}

// advancePast marks the range (after, through] as visited, along with everything before it in the query's order.
func (w *rowWalker) advancePast(after, through id.Event) {
	if w.q.Forward {
		w.after = w.after.Max(through)
	} else {
		w.through = w.through.Min(after)
	}
}

func (w *rowWalker) visitRow(r *archival.Row) {
	w.budget -= 1 + len(r.Text)/bytesPerCostUnit
	w.advancePast(r.ID.Previous(), r.ID)
	w.progressed, w.reachedTime = true, r.Wall
	w.visit(r)
}

// visitRequestedIDs visits the rows listed in the query's IDs.
func (w *rowWalker) visitRequestedIDs() {
	ids := slices.All(w.q.IDs)
	if !w.q.Forward {
		ids = slices.Backward(w.q.IDs)
	}
	for _, at := range ids {
		if !w.visitByID(at) {
			return
		}
	}
	w.advancePast(id.Event{}, maxEvent())
}

// visitByID visits the row with the given id, if it exists and is in the remaining range. It returns false if the
// walk must stop first.
func (w *rowWalker) visitByID(at id.Event) bool {
	if !w.isInUnvisitedRange(at) {
		return true
	}
	if w.shouldStop() {
		return false
	}
	w.budget -= lookupCost
	if r, found := w.readRow(at); found {
		w.visitRow(&r)
	}
	return true
}

// These are the strategies for processing a segment.
const (
	strategySkip = iota
	strategyIndex
	strategyScan
	strategyTimeFilteredScan // SQLite filters the rows by time, which is faster but cannot be interrupted
)

func (w *rowWalker) chooseStrategy(s *segment) int {
	first, last := queryTimeRange(w.q)
	switch {
	case s.rows == 0 || s.newest < first || s.oldest > last:
		return strategySkip
	case len(w.clauses) > 0 && w.hasUsableIndex(s):
		return strategyIndex
	case (s.oldest < first || s.newest > last) && s.rows <= 2*w.segmentRows:
		return strategyTimeFilteredScan
	}
	return strategyScan
}

// walkSegments skips, searches or scans the next segments.
func (w *rowWalker) walkSegments() {
	const batch = 64
	var segments []*segment
	if w.q.Forward {
		segments = w.findSegments(batch, "WHERE through > ? ORDER BY through", eventKey(w.after))
	} else {
		segments = w.findSegments(batch, "WHERE through <= ? ORDER BY through DESC", eventKey(w.segmentAt(w.through).through))
	}
	for i := 0; i < len(segments) && w.through.After(w.after); i++ {
		if w.shouldStop() {
			return
		}
		s, strategy := segments[i], w.chooseStrategy(segments[i])
		after, through := s.after, s.through
		for ; strategy == strategyScan && i+1 < len(segments) && w.chooseStrategy(segments[i+1]) == strategyScan; i++ {
			s = segments[i+1]
			after, through = after.Min(s.after), through.Max(s.through)
		}
		oldAfter, oldThrough := w.after, w.through
		if (strategy == strategyIndex && !w.searchSegment(s)) || (strategy >= strategyScan && !w.scan(after, through, strategy == strategyTimeFilteredScan)) {
			return
		}
		if strategy == strategyTimeFilteredScan {
			w.budget -= int(s.rows / 8)
		}
		w.advancePast(after, through)
		if s.rows > 0 && (w.after != oldAfter || w.through != oldThrough) {
			w.progressed, w.reachedTime = true, s.oldest
			if w.q.Forward {
				w.reachedTime = s.newest
			}
		}
	}
	w.budget -= batch / 2
	if len(segments) < batch {
		w.advancePast(id.Event{}, maxEvent())
	}
}

// searchSegment visits the rows of s that its index lists as candidates. It reports whether it visited all of them.
func (w *rowWalker) searchSegment(s *segment) bool {
	if !s.through.After(w.after) || !w.through.After(s.after) {
		return true
	}
	found, lookups := w.findCandidateRows(s, w.clauses)
	w.budget -= lookups * lookupCost
	if !w.q.Forward {
		slices.Reverse(found)
	}
	var ids []id.Event
	for i, n := range found {
		if i == 0 || n/idsPerChunk != found[i-1]/idsPerChunk {
			ids, w.budget = w.readIDChunk(s, n/idsPerChunk), w.budget-lookupCost
		}
		if n%idsPerChunk >= len(ids) {
			w.setDamageError("the search index names a row that it does not list")
			return false
		}
		if !w.visitByID(ids[n%idsPerChunk]) {
			return false
		}
	}
	return true
}

// cursor reads one range of a SQLite index, in batches of increasing size.
type cursor struct {
	query          string
	hash           int64
	after, through id.Event
	batch          int
	entries        []cursorEntry
}

// cursorEntry is a row that has not been decoded yet. Its data is nil if the row is outside the query's time range.
type cursorEntry struct {
	id   id.Event
	wall id.Wall
	data []byte
}

// newCursors returns cursors that together yield the rows of the query's places in the range (after, through].
func (w *rowWalker) newCursors(after, through id.Event, filterByTime bool) (all []*cursor) {
	order := " ORDER BY id DESC"
	if w.q.Forward {
		order = " ORDER BY id"
	}
	if filterByTime {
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
		all = append(all, &cursor{query: byPlace, hash: hashName(s.Place), after: after.Max(s.After), through: through})
	}
	if who := w.q.Partner; who != "" {
		all = append(all, &cursor{query: query("one WHERE one = ?3"), hash: hashName(who), after: after, through: through},
			&cursor{query: query("other WHERE other = ?3"), hash: hashName(who), after: after, through: through})
	}
	return all
}

// refillCursor reads the next entries of a cursor, and reports whether there are any.
func (w *rowWalker) refillCursor(c *cursor) bool {
	if !c.through.After(c.after) {
		return false
	}
	since, last := queryTimeRange(w.q)
	c.batch, w.budget = min(2*c.batch+2, 512), w.budget-lookupCost
	c.entries = make([]cursorEntry, 0, c.batch)
	bytes := 0
	for r := range w.queryRows(c.query, int64(since), int64(last), c.hash, eventKey(c.after), eventKey(c.through)) {
		e := cursorEntry{r.event(0), id.Wall(r.int(1)), r.blob(2)}
		if !e.id.After(c.after) || e.id.After(c.through) || (e.data == nil && r.int(2) != 1) {
			w.setDamageError("an index is out of order")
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

// queryTimeRange returns the inclusive time range that q selects.
func queryTimeRange(q *archival.Query) (first, last id.Wall) {
	first, last = math.MinInt64, math.MaxInt64
	if q.Since != 0 {
		first = q.Since
	}
	if q.Until != 0 {
		last = q.Until - 1
	}
	return first, last
}

// scan visits the rows of the query's places in the range (after, through]. It reports whether it visited all of
// them.
func (w *rowWalker) scan(after, through id.Event, filterByTime bool) bool {
	order := func(a, b *cursor) int {
		if w.q.Forward {
			return a.entries[0].id.Compare(b.entries[0].id)
		}
		return b.entries[0].id.Compare(a.entries[0].id)
	}
	open := slices.DeleteFunc(w.newCursors(after.Max(w.after), through.Min(w.through), filterByTime), func(c *cursor) bool { return !w.refillCursor(c) })
	slices.SortFunc(open, order)
	var r archival.Row
	for skipped := 0; len(open) > 0; {
		c := open[0]
		switch e := c.entries[0]; {
		case !w.isInUnvisitedRange(e.id): // already visited through another cursor
		case w.shouldStop():
			return false
		case e.data == nil:
			w.advancePast(e.id.Previous(), e.id)
			w.progressed = true
			w.reachedTime = e.wall
			skipped = skipped + 1
			if skipped%4 == 0 {
				w.budget--
			}
		default:
			r = archival.Row{}
			if w.decodeRow(e.data, e.id, &r) {
				w.visitRow(&r)
			}
		}
		c.entries = c.entries[1:]
		if len(c.entries) == 0 && !w.refillCursor(c) {
			open = open[1:]
		} else {
			at, _ := slices.BinarySearchFunc(open[1:], c, order)
			copy(open, open[1:at+1])
			open[at] = c
		}
	}
	w.advancePast(after, through)
	return w.err == nil
}
