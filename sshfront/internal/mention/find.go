package mention

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

// The bounds of one call of Extend. Work is in bytes, as Message.Cost counts them.
const (
	maxWork   = 2 << 20
	queryWork = 16 << 10 // of a question to the archive, beside its rows
	maxTime   = 2 * time.Second
	pageRows  = 500
	pageBytes = 64 << 10
)

// Place is the messages of a room or conversation after an event, or the newer ones of them.
type Place struct {
	Name     string
	Read     id.Event          // how far the user has read it
	After    id.Event          // where the messages begin
	Messages []history.Message // oldest first; may share memory with the state, so the caller does not change it
	Rest     id.Event          // those before this event have not been looked at; zero if all have
	Cut      bool              // some are no longer kept
}

// Open reports whether the place may have older messages that Extend has not read yet.
func (p Place) Open() bool { return p.Rest != id.Event{} }

// Private reports whether the place is a conversation.
func (p Place) Private() bool {
	_, _, private := room.Partners(p.Name)
	return private
}

// From returns the place with the messages that the state has after an event.
func (p Place) From(st *fsm.State, after id.Event) Place {
	p.After = after
	p.Messages = st.History().After(p.Name, after)
	p.Rest = past.Lacks(st, p.Name, after)
	p.Cut = false
	return p
}

// Unread returns what the state has unread of each of a user's rooms and conversations. shown returns up
// to which event the caller has shown a place, which the state learns later. It may be nil. The work
// does not grow with the number of messages.
func Unread(st *fsm.State, who id.Identity, shown func(place string) id.Event) []Place {
	var all []Place
	for _, name := range st.Rooms().Reads(who) {
		if _, may := st.Readable(who, name); may {
			all = append(all, UnreadIn(st, who, name, shown))
		}
	}
	return all
}

// UnreadIn is Unread for one place, which the user must be allowed to read.
func UnreadIn(st *fsm.State, who id.Identity, name string, shown func(place string) id.Event) Place {
	read := st.Rooms().ReadAt(room.Participant{Place: name, Who: who})
	if shown != nil && shown(name).After(read) {
		read = shown(name)
	}
	return Place{Name: name, Read: read}.From(st, read)
}

// Since is Unread for the messages after an event, read or not. Of a room it returns none from before the
// user joined it.
func Since(st *fsm.State, who id.Identity, after id.Event, shown func(place string) id.Event) []Place {
	all := Unread(st, who, shown)
	for i, p := range all {
		m, _ := st.Rooms().Member(room.Participant{Place: p.Name, Who: who})
		all[i] = p.From(st, past.Later(after, m.Since))
	}
	return all
}

// Extend adds older messages to the places that are Open. They take turns, so that a noisy room hides nothing
// of a quiet one. Its work is bounded, so places may stay open. They also do if the archive cannot be read for
// now, and then the result says why.
func Extend(r past.Reader, places []Place) (trouble *lang.Phrase) {
	turns, began := turnsOf(places), time.Now()
	older := map[*Place][]history.Message{} // newest first
	for work := 0; len(turns) > 0 && work < maxWork && time.Since(began) < maxTime; turns = turns[1:] {
		q := archival.Query{Before: turns[0][0].Rest, Limit: pageRows, Bytes: pageBytes}
		byName := map[string]*Place{}
		for _, p := range turns[0] {
			q.Spans, byName[p.Name] = append(q.Spans, archival.Span{Place: p.Name, After: p.After}), p
		}
		page := r.Select(q)
		trouble = page.Note()
		if trouble != nil {
			break
		} else if page.Why == nil {
			work += queryWork
		}
		for _, row := range page.Rows {
			p := byName[row.Place]
			older[p], work = append(older[p], row.Message), work+row.Cost()
		}
		for _, p := range turns[0] {
			floor, _ := page.Floor(p.Name)
			p.Rest, p.Cut = page.Next, floor.After(p.After) && !page.More() && len(p.Messages)+len(older[p]) > 0
		}
		if page.More() {
			turns = append(turns, turns[0])
		}
	}
	for p, messages := range older {
		slices.Reverse(messages)
		p.Messages = append(messages, p.Messages...)
	}
	return trouble
}

// turnsOf returns the open places, conversations first. Those of which the state has no message share one
// turn, because a user collects many over the years.
func turnsOf(places []Place) [][]*Place {
	var private, rooms [][]*Place
	turnOf := map[id.Event]int{}
	for i := range places {
		p := &places[i]
		switch at, shared := turnOf[p.Rest]; {
		case !p.Open():
		case !p.Private():
			rooms = append(rooms, []*Place{p})
		case shared:
			private[at] = append(private[at], p)
		default:
			turnOf[p.Rest], private = len(private), append(private, []*Place{p})
		}
	}
	return append(private, rooms...)
}

// Wants reports whether a place can have messages that are meant for the user.
func (r *Rule) Wants(place string) bool { return r.prefs.Notify(place) != profile.NotifyNothing }

// Lost reports whether messages of a place are no longer kept that the user had not read, and wants to hear of.
func (r *Rule) Lost(p Place) bool {
	return p.Cut && len(p.Messages) > 0 && p.Messages[0].ID.After(p.Read) && r.Wants(p.Name)
}

// Hit is a message that is meant for a user.
type Hit struct {
	Place string
	history.Message
	Unread bool
}

// Find returns the messages of some places that are meant for the user, oldest first.
func (r *Rule) Find(places []Place) []Hit {
	var all []Hit
	for _, p := range places {
		for i := range p.Messages {
			if m := &p.Messages[i]; r.Weigh(p.Name, m) == ForUser {
				all = append(all, Hit{p.Name, *m, m.ID.After(p.Read)})
			}
		}
	}
	slices.SortFunc(all, func(a, b Hit) int { return a.ID.Compare(b.ID) })
	return all
}
