package host

import (
	"errors"
	"math"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
)

// pageBytes is the most text in a page for a program, but for one long message.
const pageBytes = 32 << 10

// ErrClosed means that the user may not read a place, or not any more.
var ErrClosed = errors.New("the place is closed to the user")

// Selection is the messages that a program asks for. A zero bound is open. Unless they are asked for after an event,
// most deleted ones are left out.
type Selection struct {
	Place string // empty for all of the user's

	// Mentions selects those of all places that are meant for the user: the unread ones if After is zero, and else
	// all. Read returns a read position that the state may not have yet. It may be nil.
	Mentions bool
	Read     func(place string) id.Event

	After, Before id.Event // both are left out
	Since, Until  id.Wall  // from Since on, before Until
	Backward      bool     // the newest come first
	From          id.Event // where an earlier List has ended
}

// Page is the next messages of a selection, with their present texts. A deleted one has none.
type Page struct {
	Messages []past.Said
	Missing  past.Missing // that no earlier page has reported
	After    id.Event     // in a Backlog, the last message of the earlier pages, or Selection.After
}

// query returns the query for a selection, up to an event. openEnded reports that the selection asks for whatever is
// kept, so that expired messages are not missing from it.
func (c *Client) query(s Selection, end id.Event) (q past.Query, openEnded bool) {
	q = past.Query{Places: past.In(s.Place), Everywhere: s.Place == ""}
	if s.Mentions {
		q = c.mentions(s)
	}
	q.After, q.Before = s.After, s.Before
	q.Since, q.Until = s.Since, s.Until
	q.Forward = !s.Backward
	q = q.From(s.From)
	if q.Before.IsZero() || q.Before.After(end) {
		q.Before = end.Next()
	}
	if s.Mentions || !q.After.IsZero() {
		return q, false
	}
	q.Filter = past.Thin()
	return q, s.Since == 0
}

// pageOf returns rows of a place, or of all, that have just been read. The error is ErrClosed if the client may not
// stay, or may not read that place.
func (c *Client) pageOf(place string, rows []archival.Row, missing past.Missing) (Page, error) {
	allowed := false
	c.host.View(func(st *fsm.State) {
		v := c.judge(st)
		allowed = v.stays() && v.who == c.who && (place == "" || c.Reads(st, place))
	})
	if !allowed {
		return Page{}, ErrClosed
	}
	if place != "" {
		missing = missing.In(archival.Span{Place: place})
	}
	return Page{Messages: past.SaidOf(rows), Missing: missing}, nil
}

// List returns the first page of a selection, and the From of the next page, or zero. The error is ErrClosed.
func (c *Client) List(s Selection, budget past.Budget) (p Page, next id.Event, err error) {
	q, openEnded := c.query(s, c.host.position().Event)
	cursor, limit := c.Past().Open(q), budget.Rows
	budget.Rows++ // so that a full last page has no next one
	rows, missing := cursor.Next(budget)
	next = cursor.Position()
	if len(rows) > limit {
		rows, next = rows[:limit], rows[limit-1].ID
	}
	if openEnded {
		missing = missing.WithoutExpired()
	}
	p, err = c.pageOf(s.Place, rows, missing)
	return p, next, err
}

// Backlog gives a program the messages up to one moment, oldest first. Each page is read when it is asked
// for, because a client can take hours. It needs no session.
type Backlog struct {
	client *Client
	place  string
	end    Position // where a Reader continues after it
	rows   interface {
		Next(past.Budget) ([]archival.Row, past.Missing)
		Done() bool
	}
	after       id.Event // for the next page
	openEnded   bool     // as Client.query reports it, until the first message
	unavailable bool     // a page has reported that the archive is unavailable
}

// All asks Client.OpenBacklog for all messages of a selection.
const All = math.MaxInt

// OpenBacklog returns the last messages of a selection. It may be Backward only for All.
func (c *Client) OpenBacklog(s Selection, last int) *Backlog {
	end := c.host.position()
	q, openEnded := c.query(s, end.Event)
	end.Event = end.Event.Max(s.After) // this node may be behind the client's last one
	b := &Backlog{client: c, place: s.Place, end: end, after: s.After, openEnded: openEnded}
	if last == All {
		b.rows = c.Past().Open(q)
	} else {
		b.rows = c.Past().Tail(q, last)
	}
	return b
}

// Done reports whether the last page has been read.
func (b *Backlog) Done() bool { return b.rows.Done() }

// Next returns the next page, whose gaps begin before its messages. The work is bounded, so the page may be empty.
// The error is ErrClosed.
func (b *Backlog) Next() (Page, error) {
	rows, missing := b.rows.Next(past.Budget{Rows: maxEvents, Bytes: pageBytes, StopAtGap: true})
	if b.openEnded {
		missing = missing.WithoutExpired()
	}
	if b.unavailable {
		missing.Unavailable = nil
	}
	b.unavailable = b.unavailable || missing.Unavailable != nil
	p, err := b.client.pageOf(b.place, rows, missing)
	p.After = b.after
	if len(rows) > 0 {
		b.after = rows[len(rows)-1].ID
		b.openEnded = false // what expires from here on is missing in the middle
	}
	return p, err
}
