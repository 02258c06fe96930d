package past

import (
	"cmp"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// The bounds of one call of Next.
const (
	maxPages = 64
	maxTime  = 2 * time.Second // after which it begins no further page

	// DefaultWork is the Work of a Budget that sets none.
	DefaultWork = 2 << 20
)

// The size of a page of which few rows or none are returned.
const (
	scanRows  = 16384
	scanBytes = 2 << 20
)

// Query selects old messages. A zero bound is open. Deleted messages are rows, unless Match or Filter refuses them.
type Query struct {
	Places        []archival.Span // each with its own start; those that the user may not read are left out
	Conversations bool            // all conversations of the user, too, from their beginning
	Everywhere    bool            // all rooms and conversations of the user

	After, Before id.Event // both are left out
	Since, Until  id.Wall  // from Since on, before Until
	Forward       bool     // the oldest first; else the newest first

	CaughtUp id.Event // a gap of all places is reported only if it ends after this event

	// Match runs inside the archive, which is faster than Filter. It may be called twice for a row, and must not take
	// the state's lock. Terms, Authors and Names describe it to the index, as in archival.Query.
	Match   func(*archival.Row) bool
	Terms   []string
	Authors []id.Identity
	Names   []string

	// Filter is called once for each row that the user may read and Match takes, in the cursor's order. It may take the
	// state's lock.
	Filter func(*archival.Row) bool

	ids []id.Event // see archival.Query.IDs
}

// From returns the query that continues at a cursor's Position. A zero position changes nothing.
func (q Query) From(position id.Event) Query {
	if q.Forward {
		q.After = cmp.Or(position, q.After)
	} else {
		q.Before = cmp.Or(position, q.Before)
	}
	return q
}

// Undeleted is a Match that refuses deleted messages.
func Undeleted(row *archival.Row) bool { return !row.Deleted() }

// Budget bounds one call of Next. Only Rows must be set.
type Budget struct {
	Rows  int
	Bytes int // of the rows' texts; a single row may have more
	Work  int // the Message.Cost of the rows that Filter refuses, after which no further page is read
	Pages int // of the state or the archive

	// StopAtGap ends a forward read before lost messages, so that its gaps never begin among its rows.
	StopAtGap bool
}

// size is an amount of rows.
type size struct{ rows, bytes, cost int }

func (s *size) add(row *archival.Row) {
	s.rows++
	s.bytes += len(row.Text)
	s.cost += row.Cost()
}

// Cursor reads the messages of a query in their order. It holds no rows between calls, so each call returns the present
// texts and checks the present rights. Its methods take the state's lock.
type Cursor struct {
	read    func(archival.Query) page
	who     id.Identity
	rest    Query   // what has not been looked at
	time    id.Wall // of the last message that was looked at
	done    bool
	reached id.Event
	skipped bool       // the archive was unavailable for a page, so reached stays
	taken   size       // of the last page
	refused size       // by the filter, of the last page
	gaps    *gapFilter // nil if gaps are not reported
}

// Open returns a cursor over the messages of a query. Without q.Before, it has those that have been said so far.
func (r Reader) Open(q Query) *Cursor {
	if q.Forward && q.Before.IsZero() {
		r.View(func(st *fsm.State) { q.Before = archival.End(st.Applied()).Next() })
	}
	c := &Cursor{read: r.read, who: r.Who, rest: q, gaps: &gapFilter{reader: r}}
	c.done = !q.Before.IsZero() && !q.Before.After(q.After.Next())
	c.reached = c.edge()
	return c
}

// Done reports whether the cursor has no more rows.
func (c *Cursor) Done() bool { return c.done }

// Position returns where Query.From continues after the rows so far. It is zero once the cursor is done.
func (c *Cursor) Position() id.Event {
	if c.done {
		return id.Event{}
	}
	return c.edge()
}

// Time returns the time of the last message that the cursor has looked at. It is valid until the cursor is done.
func (c *Cursor) Time() id.Wall { return c.time }

// Reached returns the event up to and including which the cursor has surely returned all messages that are kept. It does
// not move past messages that were unavailable. It is valid only if the state had all events before the query's Before.
func (c *Cursor) Reached() id.Event { return c.reached }

// edge returns the bound of the rest at which the cursor stands.
func (c *Cursor) edge() id.Event {
	if c.rest.Forward {
		return c.rest.After
	}
	return c.rest.Before
}

// Next returns the next rows, and what is missing in the range that it has passed. It returns each gap once. Its work
// and time are bounded, so it may return few rows or none although the cursor is not done.
func (c *Cursor) Next(b Budget) (rows []archival.Row, missing Missing) {
	got := batch{Budget: b, full: b.Rows <= 0}
	began := time.Now()
	for pages := cmp.Or(b.Pages, maxPages); pages > 0 && !c.done && !got.full; pages-- {
		p := c.read(c.ask(&got))
		atGap := b.StopAtGap && c.rest.Forward && p.endBeforeGap(c.rest.After)
		c.take(&p, &got)
		c.advance(p)
		missing.Add(missingOf(p.err, c.gaps.passed(c.rest, c.done, p.Floors)))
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

// extra estimates how much the filter will refuse until a batch is full. Pages grow while it refuses all their rows.
func (c *Cursor) extra(got *batch) (rows, bytes int) {
	pages := 3.0 // like the last one
	if c.taken.rows > 0 {
		pages = min(pages, float64(got.Rows-len(got.rows))/float64(c.taken.rows))
	}
	if c.taken.bytes > 0 && got.Bytes > 0 {
		pages = min(pages, float64(got.Bytes-got.bytes)/float64(c.taken.bytes))
	}
	return int(pages * float64(c.refused.rows)), int(pages * float64(c.refused.bytes))
}

// ask returns the query for the next page.
func (c *Cursor) ask(got *batch) archival.Query {
	extraRows, extraBytes := c.extra(got)
	q := &c.rest
	ask := archival.Query{
		Spans: q.Places, Everywhere: q.Everywhere, For: c.who, IDs: q.ids,
		After: q.After, Before: q.Before, Since: q.Since, Until: q.Until, Forward: q.Forward,
		Match: q.Match, Terms: q.Terms, Authors: q.Authors, Names: q.Names,
		Limit: min(got.Rows-len(got.rows), scanRows) + min(extraRows, scanRows),
		Bytes: scanBytes,
	}
	if got.Bytes > 0 {
		ask.Bytes = got.Bytes - got.bytes + min(extraBytes, scanBytes)
	}
	if q.Conversations {
		ask.Partner = c.who
	}
	return ask
}

// take adds the rows of a page to a batch. If they do not all fit, it ends the page before the first that is left.
func (c *Cursor) take(p *page, got *batch) {
	c.taken, c.refused = size{}, size{}
	last, at := c.edge(), c.time
	if len(got.rows) == 0 {
		got.rows = p.Rows[:0] // most calls need one page, and no copy of it
	}
	for i := range p.Rows {
		row := &p.Rows[i]
		if got.full || (got.Bytes > 0 && len(got.rows) > 0 && got.bytes+len(row.Text) > got.Bytes) {
			got.full = true
			p.Next, p.Reach = last, at
			break
		}
		last, at = row.ID, row.Wall
		if c.rest.Filter != nil && !c.rest.Filter(row) {
			c.refused.add(row)
			continue
		}
		c.taken.add(row)
		got.rows = append(got.rows, *row)
		got.bytes += len(row.Text)
		got.full = len(got.rows) == got.Rows || (got.Bytes > 0 && got.bytes >= got.Bytes)
	}
	got.work += c.refused.cost
}

// advance moves the cursor past a page.
func (c *Cursor) advance(p page) {
	c.rest = c.rest.From(p.Next)
	c.time = p.Reach
	c.done = p.Next.IsZero()
	c.skipped = c.skipped || missingOf(p.err, nil).Unavailable != nil
	switch {
	case c.skipped:
	case !c.done:
		c.reached = p.Next
	case c.rest.Forward:
		c.reached = c.rest.Before.Previous()
	default:
		c.reached = c.rest.After.Next()
	}
}

// endBeforeGap ends a forward page, which begins after an event, where lost messages begin. It reports whether it did.
func (p *page) endBeforeGap(after id.Event) (ended bool) {
	for _, f := range p.Floors {
		if f.After.After(after) && (p.Next.IsZero() || !f.After.After(p.Next)) {
			p.Rows = slices.DeleteFunc(p.Rows, func(row archival.Row) bool { return row.ID.After(f.After) })
			p.Next, ended = f.After, true
		}
	}
	return ended
}
