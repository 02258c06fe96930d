package host

import (
	"errors"
	"math"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

const (
	pageBytes = 32 << 10 // of text in a page of a backlog, unless its last message is longer
	scanRows  = 16384    // in a page of which few messages or none are sent
	scanBytes = 2 << 20
)

// ErrClosed means that the user may not read a place, or not any more.
var ErrClosed = errors.New("the place is closed to the user")

// Range is the messages that a client asks for. A zero bound is open.
type Range struct {
	After, Before id.Event // both are left out
	Since, Until  id.Wall  // from Since on, before Until
	Last          int      // only so many of the newest; math.MaxInt for all
	Backward      bool     // the newest come first, within a page too; only if Last is math.MaxInt
}

// Backlog gives a client the messages up to one moment, in their order. Each page is read when it is asked
// for, because a client can take hours. It needs no session.
type Backlog struct {
	End Position // where a Reader continues after it

	client *Client
	place  string                   // empty if it is of all places
	query  archival.Query           // for the next page
	sieve  func(*archival.Row) bool // takes few of the rows; nil takes all
	dense  bool                     // the sieve has taken many of the last page
	done   bool

	// While it is not known where the last messages begin, seek is how many of them are still to be found.
	seek    int
	seeking id.Event // they are before this event

	thin    bool              // most deleted messages are left out
	thinner past.Thinner      // decides which
	deleted map[id.Event]bool // those that it has kept while seeking; nil without that

	gaps     bool                // they are reported
	reported map[string]id.Event // the floor of each place up to which one is
	partial  bool                // it is reported that the node cannot read all
}

// Gap reports that messages of a place may be missing before the oldest one that is kept.
type Gap struct {
	Place  string          // empty for all places
	Oldest history.Message // only its ID and Wall are set; zero if no message is kept
}

// Page is the next messages of a backlog, with their present texts. A deleted one has none.
type Page struct {
	Gaps     []Gap        // before Messages
	Partial  *lang.Phrase // why messages may be missing that are still kept; nil if none are
	Messages []past.Said
}

// Backlog returns the messages of a place, or of all the user's places if place is "". Unless they are asked
// for after an event, most deleted ones are left out.
func (c *Client) Backlog(place string, r Range) *Backlog {
	b := &Backlog{client: c, place: place, done: r.Last == 0, reported: map[string]id.Event{}}
	b.thin, b.gaps = r.After == id.Event{}, r.After != id.Event{} || r.Since != 0
	c.host.View(func(st *fsm.State) { b.End = c.host.PositionOf(st) })
	if end := past.Next(b.End.Event); r.Before == (id.Event{}) || r.Before.After(end) {
		r.Before = end
	}
	b.done = b.done || !r.Before.After(r.After)
	b.End.Event = past.Later(b.End.Event, r.After) // this node may be behind the client's last one
	b.query = archival.Query{
		Spans: past.In(place), Everywhere: place == "", After: r.After, Before: r.Before, Since: r.Since, Until: r.Until,
		Forward: !r.Backward, Limit: maxEvents, Bytes: pageBytes,
	}
	if r.Last != math.MaxInt {
		b.seek = r.Last
		b.seeking = r.Before
		b.deleted = map[id.Event]bool{}
	}
	return b
}

// Next returns the next page, and reports false after the last one. The work for a page is bounded, so it may
// be empty. The error is ErrClosed if the client may not stay, or if the backlog is of one place and that is
// closed to it.
func (b *Backlog) Next() (p Page, more bool, err error) {
	more = !b.done
	if more && b.seek > 0 {
		b.findStart()
	}
	if more && b.seek == 0 {
		p = b.read()
	}
	c := b.client
	c.host.View(func(st *fsm.State) {
		if v := c.judge(st); !v.stays() || v.who != c.who || (b.place != "" && !c.Reads(st, b.place)) {
			p = Page{}
			more = false
			err = ErrClosed
		}
	})
	return p, more, err
}

// Done reports whether the last page has been read.
func (b *Backlog) Done() bool { return b.done }

// Reached returns the event up to which the backlog has looked. Another one can continue after it, or before it if
// they are Backward.
func (b *Backlog) Reached() id.Event {
	if b.query.Forward {
		return b.query.After
	}
	return b.query.Before
}

// findStart looks at a page of messages for the first of the last ones.
func (b *Backlog) findStart() {
	q := b.query
	q.Forward = false
	q.Before = b.seeking
	q.Limit = scanRows
	q.Bytes = scanBytes
	if b.sieve == nil {
		q.Limit = min(scanRows, b.seek+len(b.deleted)*maxEvents)
	}
	p := b.client.Past().Collect(q)
	for i := range p.Rows {
		row := &p.Rows[i]
		if (b.thin && !b.thinner.Keeps(&row.Message)) || (b.sieve != nil && !b.sieve(row)) {
			continue
		}
		if b.thin && row.Deleted() {
			b.deleted[row.ID] = true
		}
		b.seek--
		if b.seek == 0 {
			b.query.After = archival.Previous(row.ID)
			return
		}
	}
	b.seeking = p.Next
	if !p.More() {
		b.seek = 0
	}
}

// takes reports whether the next row is sent.
func (b *Backlog) takes(row *archival.Row) bool {
	switch {
	case b.sieve != nil:
		return b.sieve(row)
	case b.thin && b.deleted == nil:
		return b.thinner.Keeps(&row.Message)
	}
	return !b.thin || !row.Deleted() || b.deleted[row.ID]
}

func (b *Backlog) read() (p Page) {
	q := b.query
	if b.sieve != nil && !b.dense {
		q.Limit, q.Bytes = scanRows, scanBytes
	}
	found := b.client.Past().Collect(q)
	if found.Partial() && !b.partial {
		p.Partial, b.partial = found.Note(), true
	}
	if b.gaps {
		p.Gaps = b.newGaps(found)
	}
	i := 0
	for size := 0; i < len(found.Rows); i++ {
		if size >= pageBytes || len(p.Messages) == maxEvents {
			found.Next = found.Rows[i-1].ID
			break
		}
		if row := &found.Rows[i]; b.takes(row) {
			p.Messages, size = append(p.Messages, past.Said{Place: row.Place, Message: row.Message}), size+len(row.Text)
		}
	}
	b.query = b.query.Continued(found.Page)
	b.done = !found.More()
	b.dense = len(p.Messages)*8 > i
	b.gaps = b.gaps || !b.done // what expires from here on is missing in the middle
	return p
}

// newGaps returns the gaps of a page that no earlier page has had.
func (b *Backlog) newGaps(found past.Page) (all []Gap) {
	reader := b.client.Past()
	reader.Ignored = true
	slices.SortFunc(found.Floors, func(x, y archival.Floor) int { return y.Through.Compare(x.Through) })
	for _, f := range found.Floors {
		if b.place != "" {
			f.Place = b.place
		}
		if !f.Through.After(b.reported[f.Place]) {
			continue
		}
		b.reported[f.Place] = f.Through
		gap := Gap{Place: f.Place}
		if f.Place == "" {
			gap.Oldest, _ = reader.Begins(archival.Previous(f.Through), 0)
		} else if p := reader.Collect(archival.Query{Spans: past.In(f.Place), After: f.Through, Forward: true, Limit: 1}); len(p.Rows) > 0 {
			gap.Oldest = history.Message{ID: p.Rows[0].ID, Wall: p.Rows[0].Wall}
		}
		if gap.Oldest.Wall == 0 || gap.Oldest.Wall > b.query.Since {
			all = append(all, gap)
		}
	}
	return all
}
