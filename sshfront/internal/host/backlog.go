package host

import (
	"errors"
	"math"
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
)

// pageBytes is how much text a page of a backlog has, unless its last message is longer.
const pageBytes = 32 << 10

// ErrClosed means that the user may not read a place, or not any more.
var ErrClosed = errors.New("the place is closed to the user")

// Backlog gives a client the messages that the history had at one moment, in their order. Each page
// is checked against the newest state, because a client can take hours to read. It needs no session.
type Backlog struct {
	End  Position // where a Reader continues after it
	Gaps []Gap    // the places whose history may not reach back to the event that was asked for

	client *Client
	only   bool // it is of one place
	places []placeLog
}

// Gap reports that messages of a place may be missing before the oldest one that is kept.
type Gap struct {
	Place  string
	Oldest history.Message // only its ID and Wall are set; zero if no message is kept
}

// placeLog is the part of a place's history that is not read yet. It shares memory with the state.
type placeLog struct {
	place string
	rest  []history.Message
}

// Conversations returns the conversations that a user has messages in.
func Conversations(st *fsm.State, who id.Identity) (all []string) {
	for _, place := range st.Rooms().Reads(who) {
		if _, _, private := room.Partners(place); private {
			all = append(all, place)
		}
	}
	return all
}

// Last returns a backlog of the last n messages of a place.
func (c *Client) Last(place string, n int) *Backlog {
	b := &Backlog{client: c, only: true}
	c.host.View(func(st *fsm.State) {
		b.End, b.places = c.host.PositionOf(st), []placeLog{{place: place}}
		if c.Reads(st, place) {
			b.places[0].rest = chat.LastHeard(st, c.who, place, n)
		}
	})
	return b
}

// After returns a backlog of the messages after an event: the last n of a place, or all of all the
// user's places if place is "".
func (c *Client) After(place string, after id.Event, n int) *Backlog {
	b := &Backlog{client: c, only: place != ""}
	starts := map[string]start{}
	c.host.View(func(st *fsm.State) {
		if b.End = c.host.PositionOf(st); after.After(b.End.Event) { // this node is behind the client's last one
			b.End.Event = after
		}
		places := []string{place}
		if !b.only {
			places = slices.Concat(st.Rooms().Of(c.who), Conversations(st, c.who))
		}
		for _, place := range places {
			log := placeLog{place: place}
			if c.Reads(st, place) {
				log.rest = st.History().After(place, after)
				if len(log.rest) == len(st.History().Last(place, math.MaxInt)) { // else it has an older message
					starts[place] = startOf(log.rest, Joined(st, place, c.who))
				}
			}
			if b.only && n < len(log.rest) {
				log.rest = chat.Heard(st, c.who, log.rest)
				log.rest = log.rest[max(0, len(log.rest)-n):]
			}
			b.places = append(b.places, log)
		}
	})
	missing := missingIn(c.host.Cluster.Feed(), after, b.End.Cursor, starts)
	for _, log := range b.places {
		if missing[log.place] {
			b.Gaps = append(b.Gaps, Gap{log.place, starts[log.place].oldest})
		}
	}
	return b
}

// start is where the history of a place begins, and when the user joined it.
type start struct {
	oldest history.Message
	joined id.Event
}

func startOf(kept []history.Message, joined id.Event) start {
	s := start{joined: joined}
	if len(kept) > 0 {
		s.oldest = history.Message{ID: kept[0].ID, Wall: kept[0].Wall}
	}
	return s
}

// missingIn returns the places that may have had messages for the user between an event and the
// start of their history. If the feed reaches back to the event, it shows which had.
func missingIn(feed Feed, after id.Event, head uint64, starts map[string]start) map[string]bool {
	missing := map[string]bool{}
	at, whole := feed.Since(after)
	for whole && at < head && len(starts) > 0 {
		events, next, lost := feed.Next(at, int(min(head-at, maxEvents)))
		at, whole = next, lost == 0 && len(events) > 0
		for i := range events {
			e := &events[i]
			if s, open := starts[e.Place]; open && e.Kind == turn.Said && e.ID.After(s.joined) {
				missing[e.Place] = missing[e.Place] || s.oldest.ID == (id.Event{}) || s.oldest.ID.After(e.ID)
			}
		}
	}
	for place, s := range starts {
		missing[place] = missing[place] || !whole && s.oldest.ID != id.Event{}
	}
	return missing
}

// Page is the next messages of a backlog, with their present texts. A deleted one has none.
type Page struct {
	Messages []chat.Said
	Dropped  int // messages among them that the history has dropped since the backlog began
}

// Next returns the next page, and reports false after the last one. The error is ErrClosed if the
// client may not stay, or if the backlog is of one place and that is closed to it.
func (b *Backlog) Next() (p Page, more bool, err error) {
	var next []chat.Said
	for size := 0; size < pageBytes && len(next) < maxEvents; {
		log := b.earliest()
		if log == nil {
			break
		}
		next = append(next, chat.Said{Place: log.place, Message: log.rest[0]})
		size += len(log.rest[0].Text)
		log.rest = log.rest[1:]
	}
	c := b.client
	c.host.View(func(st *fsm.State) {
		if v := c.judge(st); !v.stays() || v.who != c.who || b.only && !c.Reads(st, b.places[0].place) {
			err = ErrClosed
			return
		}
		own := st.Profiles().Of(c.who)
		for _, was := range next {
			switch m, kept := Message(st, was.Place, was.ID); {
			case !c.Reads(st, was.Place) || own.Ignoring(was.From):
			case kept:
				p.Messages = append(p.Messages, chat.Said{Place: was.Place, Message: m})
			default:
				p.Dropped++
			}
		}
	})
	return p, len(next) > 0 && err == nil, err
}

// earliest returns the place with the oldest message that is not read yet, or nil.
func (b *Backlog) earliest() (first *placeLog) {
	for i := range b.places {
		if log := &b.places[i]; len(log.rest) > 0 && (first == nil || first.rest[0].ID.After(log.rest[0].ID)) {
			first = log
		}
	}
	return first
}
