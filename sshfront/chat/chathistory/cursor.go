package chathistory

import (
	"cmp"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// These constants limit one call of Cursor.Next.
const (
	maxPages = 64
	maxTime  = 2 * time.Second // no new page is started after this time

	// DefaultWork is the default value of Budget.Work.
	DefaultWork = 2 << 20
)

// These constants limit the size of a page when the filter is expected to reject most of its rows.
const (
	scanRows  = 16384
	scanBytes = 2 << 20
)

// Query selects messages from the history. A zero bound means no limit. Deleted messages are returned as tombstone
// rows, unless Match or Filter rejects them.
type Query struct {
	Places        []archival.Span // places to read, each with its own lower bound; places that the user may not read are skipped
	Conversations bool            // also select all of the user's direct conversations, from their beginning
	Everywhere    bool            // select all of the user's rooms and conversations

	After, Before id.Event // exclusive bounds
	Since, Until  id.Wall  // Since is inclusive, Until is exclusive
	Forward       bool     // return the oldest messages first instead of the newest

	CaughtUp id.Event // a gap that affects all places is reported only if it ends after this event

	// Match is a predicate that runs inside the archive, which makes it faster than Filter. It may be called twice
	// for a row, and must not take the state's lock. The Terms, Authors and Nicks fields are hints for the index, see
	// archival.Query.
	Match   func(*archival.Row) bool
	Terms   []string
	Authors []id.Identity
	Nicks   []string

	// Filter is called exactly once, in cursor order, for each row that the user may read and that Match accepts. It
	// may take the state's lock.
	Filter func(*archival.Row) bool

	ids []id.Event // IDs of specific messages to select, see archival.Query.IDs
}

// From returns a copy of q that resumes at a position returned by Cursor.Position. A zero position leaves q
// unchanged.
func (q Query) From(position id.Event) Query {
	if q.Forward {
		q.After = cmp.Or(position, q.After)
	} else {
		q.Before = cmp.Or(position, q.Before)
	}
	return q
}

// IsNotDeleted reports whether a row is not a tombstone. It can be used as Query.Match.
func IsNotDeleted(row *archival.Row) bool { return !row.Deleted() }

// Budget limits one call of Cursor.Next. Rows is required, and the other fields are optional.
type Budget struct {
	Rows  int
	Bytes int // limit on the total text size; a single row may exceed it
	Work  int // limit on the total Message.Cost of rows that Filter rejects, checked after each page
	Pages int // limit on the pages read from the state or the archive

	// StopAtGap makes a forward read stop when it reaches a range of lost messages. A reported gap then never begins
	// between two returned rows.
	StopAtGap bool
}

// rowStats sums up the number, text size and cost of rows.
type rowStats struct{ rows, bytes, cost int }

func (s *rowStats) add(row *archival.Row) {
	s.rows++
	s.bytes += len(row.Text)
	s.cost += row.Cost()
}

// Cursor iterates over the messages of a query. It caches no rows between calls, so each call returns the current
// texts and checks the current permissions. Its methods take the state's lock.
type Cursor struct {
	read      func(archival.Query) page
	who       id.Identity
	remaining Query   // the part of the query that has not been scanned yet
	time      id.Wall // time of the last scanned message
	done      bool
	reached   id.Event
	skipped   bool       // the archive was unavailable for a page, so the reached field no longer advances
	accepted  rowStats   // rows of the last page that passed the filter
	rejected  rowStats   // rows of the last page that the filter rejected
	gaps      *gapFilter // nil if gaps are not reported
}

// Open returns a cursor over the messages of a query. If q.Before is zero, the cursor covers the messages that have
// been posted so far.
func (r Reader) Open(q Query) *Cursor {
	if q.Forward && q.Before.IsZero() {
		r.View(func(st *fsm.State) { q.Before = archival.End(st.Applied()).Next() })
	}
	c := &Cursor{read: r.readPage, who: r.Who, remaining: q, gaps: &gapFilter{reader: r}}
	c.done = !q.Before.IsZero() && !q.Before.After(q.After.Next())
	c.reached = c.currentBound()
	return c
}

// Done reports whether the cursor has no more rows.
func (c *Cursor) Done() bool { return c.done }

// Position returns the value to pass to Query.From to resume after the rows returned so far. It is zero once the
// cursor is done.
func (c *Cursor) Position() id.Event {
	if c.done {
		return id.Event{}
	}
	return c.currentBound()
}

// Time returns the time of the last message that the cursor has scanned. It is valid until the cursor is done.
func (c *Cursor) Time() id.Wall { return c.time }

// ProgressEventID returns the cursor's progress as an event ID. Every retained message up to and including that event
// has been returned. The ID does not advance past messages that were unavailable. It is valid only if the state had
// applied all events before Query.Before.
func (c *Cursor) ProgressEventID() id.Event { return c.reached }

// currentBound returns the event ID at which the cursor's next read starts.
func (c *Cursor) currentBound() id.Event {
	if c.remaining.Forward {
		return c.remaining.After
	}
	return c.remaining.Before
}

// Next returns the next rows, and reports the messages that are missing from the scanned range. Each gap is reported
// once. Its work and time are bounded, so it may return few or no rows even though the cursor is not done.
func (c *Cursor) Next(b Budget) (rows []archival.Row, missing Missing) {
	got := batch{Budget: b, full: b.Rows <= 0}
	began := time.Now()
	for pages := cmp.Or(b.Pages, maxPages); pages > 0 && !c.done && !got.full; pages-- {
		p := c.read(c.nextPageQuery(&got))
		atGap := b.StopAtGap && c.remaining.Forward && p.truncateAtGap(c.remaining.After)
		c.consumePage(&p, &got)
		c.advance(p)
		missing.Add(Missing{Gaps: c.gaps.newGaps(c.remaining, c.done, p.Watermarks), Unavailable: p.err})
		if atGap || got.work >= cmp.Or(b.Work, DefaultWork) || time.Since(began) > maxTime {
			break
		}
	}
	return got.rows, missing
}

// batch gathers the rows of one call of Next.
type batch struct {
	Budget
	rows        []archival.Row
	bytes, work int
	full        bool
}

// estimateFilteredRows estimates how many rows and bytes the filter will reject before the batch is full. The
// estimate is used to size the next page, so pages grow as long as the filter rejects every row.
func (c *Cursor) estimateFilteredRows(got *batch) (rows, bytes int) {
	pages := 3.0 // expected number of further pages like the last one
	if c.accepted.rows > 0 {
		pages = min(pages, float64(got.Rows-len(got.rows))/float64(c.accepted.rows))
	}
	if c.accepted.bytes > 0 && got.Bytes > 0 {
		pages = min(pages, float64(got.Bytes-got.bytes)/float64(c.accepted.bytes))
	}
	return int(pages * float64(c.rejected.rows)), int(pages * float64(c.rejected.bytes))
}

// nextPageQuery returns the query for the next page.
func (c *Cursor) nextPageQuery(got *batch) archival.Query {
	extraRows, extraBytes := c.estimateFilteredRows(got)
	q := &c.remaining
	query := archival.Query{
		Spans: q.Places, Everywhere: q.Everywhere, For: c.who, IDs: q.ids,
		After: q.After, Before: q.Before, Since: q.Since, Until: q.Until, Forward: q.Forward,
		Match: q.Match, Terms: q.Terms, Authors: q.Authors, Nicks: q.Nicks,
		Limit: min(got.Rows-len(got.rows), scanRows) + min(extraRows, scanRows),
		Bytes: scanBytes,
	}
	if got.Bytes > 0 {
		query.Bytes = got.Bytes - got.bytes + min(extraBytes, scanBytes)
	}
	if q.Conversations {
		query.Partner = c.who
	}
	return query
}

// consumePage adds the rows of a page to a batch. If they do not all fit, it ends the page before the first row that
// does not fit.
func (c *Cursor) consumePage(p *page, got *batch) {
	c.accepted, c.rejected = rowStats{}, rowStats{}
	last, at := c.currentBound(), c.time
	if len(got.rows) == 0 {
		got.rows = p.Rows[:0] // avoid a copy, because most calls need only one page
	}
	for i := range p.Rows {
		row := &p.Rows[i]
		if got.full || (got.Bytes > 0 && len(got.rows) > 0 && got.bytes+len(row.Text) > got.Bytes) {
			got.full = true
			p.Next, p.Reach = last, at
			break
		}
		last, at = row.ID, row.Wall
		if c.remaining.Filter != nil && !c.remaining.Filter(row) {
			c.rejected.add(row)
			continue
		}
		c.accepted.add(row)
		got.rows = append(got.rows, *row)
		got.bytes += len(row.Text)
		got.full = len(got.rows) == got.Rows || (got.Bytes > 0 && got.bytes >= got.Bytes)
	}
	got.work += c.rejected.cost
}

// advance moves the cursor past a page.
func (c *Cursor) advance(p page) {
	c.remaining = c.remaining.From(p.Next)
	c.time = p.Reach
	c.done = p.Next.IsZero()
	c.skipped = c.skipped || p.err != nil
	switch {
	case c.skipped:
	case !c.done:
		c.reached = p.Next
	case c.remaining.Forward:
		c.reached = c.remaining.Before.Previous()
	default:
		c.reached = c.remaining.After.Next()
	}
}

// truncateAtGap cuts off a forward page at the first gap that begins after the given event. It reports whether the
// page was truncated.
func (p *page) truncateAtGap(after id.Event) (ended bool) {
	for _, f := range p.Watermarks {
		if f.After.After(after) && (p.Next.IsZero() || !f.After.After(p.Next)) {
			p.Rows = slices.DeleteFunc(p.Rows, func(row archival.Row) bool { return row.ID.After(f.After) })
			p.Next, ended = f.After, true
		}
	}
	return ended
}
