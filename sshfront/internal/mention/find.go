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
	Missing  past.Missing      // those that are no longer kept; never Unavailable, because the place stays open then
}

// Open reports whether the place may have older messages that Extend has not read yet.
func (p Place) Open() bool { return !p.Rest.IsZero() }

// Private reports whether the place is a conversation.
func (p Place) Private() bool {
	_, _, private := room.Partners(p.Name)
	return private
}

func (p Place) span() archival.Span { return archival.Span{Place: p.Name, After: p.After} }

// From returns the place with the messages that the state has after an event.
func (p Place) From(st *fsm.State, after id.Event) Place {
	p.After = after
	p.Messages = st.History().After(p.Name, after)
	p.Rest = past.Lacks(st, p.Name, after)
	p.Missing = past.Missing{}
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
		all[i] = p.From(st, after.Max(m.Since))
	}
	return all
}

// Extend adds older messages to the places that are Open. They take turns, so that a noisy room hides nothing
// of a quiet one. Its work is bounded, so places may stay open. They also do if the archive cannot be read for
// now. The result says that, and has the gaps that this call has added to the places.
func Extend(r past.Reader, places []Place) (missing past.Missing) {
	turns, began := turnsOf(places), time.Now()
	older := map[*Place][]history.Message{} // newest first
	for work := 0; len(turns) > 0 && work < maxWork && time.Since(began) < maxTime; turns = turns[1:] {
		q := past.Query{Before: turns[0][0].Rest}
		byName := map[string]*Place{}
		for _, p := range turns[0] {
			q.Places, byName[p.Name] = append(q.Places, p.span()), p
		}
		cursor := r.Open(q)
		rows, missed := cursor.Next(past.Budget{Rows: pageRows, Bytes: pageBytes, Pages: 1})
		if missed.Unavailable != nil {
			missing.Unavailable = missed.Unavailable
			break
		}
		if !missed.NoArchive {
			work += queryWork
		}
		for _, row := range rows {
			p := byName[row.Place]
			older[p], work = append(older[p], row.Message), work+row.Cost()
		}
		for _, p := range turns[0] {
			p.Rest = cursor.Position()
			if len(p.Messages)+len(older[p]) > 0 { // a quiet place has an old position, although the user has missed nothing
				here := missed.In(p.span())
				p.Missing.Add(here)
				missing.Add(here)
			}
		}
		if !cursor.Done() {
			turns = append(turns, turns[0])
		}
	}
	for p, messages := range older {
		slices.Reverse(messages)
		p.Messages = append(messages, p.Messages...)
	}
	return missing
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

// Missed returns what is no longer kept of the unread messages in those places that the user wants to hear of.
func (r *Rule) Missed(places ...Place) (missing past.Missing) {
	for _, p := range places {
		if r.Wants(p.Name) {
			missing.Add(p.Missing.In(archival.Span{Place: p.Name, After: p.Read}))
		}
	}
	return missing
}

// Query returns the query for the messages that are meant for the user, oldest first. Each place begins at its After.
// The caller may set bounds and the direction before it opens a cursor.
func (r *Rule) Query(places []Place) past.Query {
	rule := *r
	q := past.Query{Forward: true, Filter: func(row *archival.Row) bool { return rule.Weigh(row.Place, &row.Message) == ForUser }}
	for _, p := range places {
		if r.Wants(p.Name) {
			q.Places = append(q.Places, p.span())
		}
	}
	return q
}

// UnreadQuery returns the query for the places that Unread has returned. A quiet place has an old position, although the
// user has missed nothing. So a gap of all places is reported only if the user has read nothing after it.
func (r *Rule) UnreadQuery(places []Place) past.Query {
	q := r.Query(places)
	for _, p := range places {
		q.CaughtUp = q.CaughtUp.Max(p.Read)
	}
	return q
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
