package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
)

// backlog holds the messages for a user who arrives in a place. That place is the first in each list.
// It shares memory with the state.
type backlog struct {
	why     occasion
	unread  []mention.Place   // all places, unless the user has moved
	inView  int               // how many of those may show messages
	news    []mention.Place   // the places in view, with the messages that are new to this terminal
	before  []history.Message // the last messages of the place before the new ones
	past    id.Event          // up to which a terminal that continues has followed the events; else zero
	unkept  bool              // the place is a room that keeps nothing
	missing past.Missing
}

// backlogOf finds where the new messages begin. Its work does not grow with their number. place is ""
// if the user may not read theirs.
func (t *Timeline) backlogOf(st *fsm.State, place string, why occasion) backlog {
	read := t.ownReadAt
	if why == returned { // only the state knows what the client had confirmed when it went silent
		read = nil
	}
	here := mention.UnreadIn(st, t.who(), place, read)
	if here.Read.IsZero() { // the user has never been there
		here = mention.Place{Name: place}
	}
	b := backlog{why: why, unread: []mention.Place{here}, inView: 1}
	if why != moved {
		isHere := func(p mention.Place) bool { return p.Name == place }
		b.unread = append(b.unread, slices.DeleteFunc(mention.Unread(st, t.who(), read), isHere)...)
	}
	if !t.Focus {
		b.inView = len(b.unread)
	}
	if why.continues() { // what was read at another terminal is missing at this one
		r, _ := st.Rooms().Room(place)
		b.unkept = r.Keeps == room.KeepsNothing
		b.past = t.Past()
		for _, p := range b.unread[:b.inView] {
			b.news = append(b.news, p.From(st, b.past))
		}
	}
	return b
}

// extend adds what the state does not have, up to the event end. Its work is bounded.
func (b *backlog) extend(r past.Reader, end id.Event) {
	b.missing = mention.Extend(r, b.unread)
	r = r.After(b.missing)
	place := b.unread[0].Name
	if b.why.continues() {
		b.missing.Add(mention.Extend(r, b.news))
		if b.unkept {
			b.news[0].Missing = unkeptAfter(r, place, b.past)
		}
		return
	}
	b.news = b.unread[:b.inView]
	n := len(b.news[0].Messages)
	if n > maxPrinted {
		return
	}
	q := past.Query{Places: past.In(place), Before: end.Next(), Filter: past.Thin()}
	if n > 0 {
		q.Before = b.news[0].Messages[0].ID
	}
	last, _ := r.Open(q).Next(past.Budget{Rows: max(minRecap-n, minContext)})
	slices.Reverse(last)
	b.before = past.Messages(last)
}
