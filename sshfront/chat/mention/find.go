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
	"moniker/fsm/turn"
	"moniker/sshfront/chat/chathistory"
)

// These constants limit one call of LoadOlder. Work is measured in bytes, as counted by Message.Cost.
const (
	maxWork      = 2 << 20
	queryWork    = 16 << 10 // fixed cost of an archive query, in addition to its messages
	maxTime      = 2 * time.Second
	pageMessages = 500
	pageBytes    = 64 << 10
)

// Place holds the messages of a room or conversation that follow a given event. The older messages may not be loaded
// yet.
type Place struct {
	Name     string
	Read     id.Event            // the user's read position
	After    id.Event            // exclusive lower bound of the messages
	Messages []history.Message   // oldest first; read-only, because it may share memory with the state
	Cursor   id.Event            // messages before this event are not loaded yet; zero if all are loaded
	Missing  chathistory.Missing // gaps in the retained messages; an unavailable archive is not reported here, and leaves HasMore true
}

// HasMore reports whether the place may have older messages that LoadOlder has not read yet.
func (p Place) HasMore() bool { return !p.Cursor.IsZero() }

// IsDirect reports whether the place is a direct conversation.
func (p Place) IsDirect() bool {
	_, _, private := room.Partners(p.Name)
	return private
}

func (p Place) span() archival.Span { return archival.Span{Place: p.Name, After: p.After} }

// WithMessagesAfter returns a copy of p that holds the in-memory messages after the given event.
func (p Place) WithMessagesAfter(st *fsm.State, after id.Event) Place {
	p.After = after
	p.Messages = st.History().After(p.Name, after)
	p.Cursor = chathistory.InMemoryStart(st, p.Name, after)
	p.Missing = chathistory.Missing{}
	return p
}

// UnreadPlaces returns each of a user's rooms and conversations with its unread in-memory messages. The optional
// shown callback returns the last event that the caller has displayed in a place, which may be ahead of the read
// position in the state. The cost does not grow with the number of messages.
func UnreadPlaces(st *fsm.State, who id.Identity, shown func(place string) id.Event) []Place {
	var all []Place
	for _, name := range st.Rooms().Reads(who) {
		if _, may := st.Readable(who, name); may {
			all = append(all, PlaceWithUnreadMessages(st, who, name, shown))
		}
	}
	return all
}

// PlaceWithUnreadMessages returns one place with its unread in-memory messages. The user must be allowed to read the
// place.
func PlaceWithUnreadMessages(st *fsm.State, who id.Identity, name string, shown func(place string) id.Event) Place {
	read := st.Rooms().ReadAt(room.Participant{Place: name, Who: who})
	if shown != nil && shown(name).After(read) {
		read = shown(name)
	}
	return Place{Name: name, Read: read}.WithMessagesAfter(st, read)
}

// PlacesWithMessagesAfter returns each of a user's places with its in-memory messages after the given event, whether
// read or not. It omits messages from before the user joined a room.
func PlacesWithMessagesAfter(st *fsm.State, who id.Identity, after id.Event, shown func(place string) id.Event) []Place {
	all := UnreadPlaces(st, who, shown)
	for i, p := range all {
		m, _ := st.Rooms().Member(room.Participant{Place: p.Name, Who: who})
		all[i] = p.WithMessagesAfter(st, after.Max(m.Since))
	}
	return all
}

// LoadOlder loads older messages into the places for which HasMore is true. It reads the places round-robin, so that
// a busy room cannot starve a quiet room. Places may remain incomplete, because the work is bounded or because the
// archive is unavailable. The result lists the gaps that this call has found, and says whether the archive was
// unavailable.
func LoadOlder(r chathistory.Reader, places []Place) (missing chathistory.Missing) {
	batches, began := batchesToLoad(places), time.Now()
	older := map[*Place][]history.Message{} // newest first
	for work := 0; len(batches) > 0 && work < maxWork && time.Since(began) < maxTime; batches = batches[1:] {
		q := chathistory.Query{Before: batches[0][0].Cursor}
		byName := map[string]*Place{}
		for _, p := range batches[0] {
			q.Places, byName[p.Name] = append(q.Places, p.span()), p
		}
		cursor := r.Open(q)
		messages, missed := cursor.Next(chathistory.Budget{Rows: pageMessages, Bytes: pageBytes, Pages: 1})
		if missed.Unavailable != nil {
			missing.Unavailable = missed.Unavailable
			break
		}
		work += queryWork
		for _, m := range messages {
			p := byName[m.Place]
			older[p], work = append(older[p], m.Message), work+m.Cost()
		}
		for _, p := range batches[0] {
			p.Cursor = cursor.Position()
			if len(p.Messages)+len(older[p]) > 0 { // skip places without messages, where an old read position does not mean that the user has missed anything
				here := missed.RestrictTo(p.span())
				p.Missing.Add(here)
				missing.Add(here)
			}
		}
		if !cursor.Done() {
			batches = append(batches, batches[0])
		}
	}
	for p, messages := range older {
		slices.Reverse(messages)
		p.Messages = append(messages, p.Messages...)
	}
	return missing
}

// batchesToLoad groups the incomplete places into one batch per query, conversations first. Conversations without
// in-memory messages share a batch, because a user accumulates many of them over the years.
func batchesToLoad(places []Place) [][]*Place {
	var private, rooms [][]*Place
	batchOf := map[id.Event]int{}
	for i := range places {
		p := &places[i]
		switch at, shared := batchOf[p.Cursor]; {
		case !p.HasMore():
		case !p.IsDirect():
			rooms = append(rooms, []*Place{p})
		case shared:
			private[at] = append(private[at], p)
		default:
			batchOf[p.Cursor], private = len(private), append(private, []*Place{p})
		}
	}
	return append(private, rooms...)
}

// NotificationsEnabled reports whether the user's notification level for a place lets messages alert them.
func (r *Rule) NotificationsEnabled(place string) bool {
	return r.prefs.Notify(place) != profile.NotifyNothing
}

// UnretainedUnreadRanges returns the ranges of unread messages that are no longer retained. It ignores places with
// notifications disabled.
func (r *Rule) UnretainedUnreadRanges(places ...Place) (missing chathistory.Missing) {
	for _, p := range places {
		if r.NotificationsEnabled(p.Name) {
			missing.Add(p.Missing.RestrictTo(archival.Span{Place: p.Name, After: p.Read}))
		}
	}
	return missing
}

// Query returns a query for the messages that are addressed to the user, oldest first. Each place is searched from
// its After field onwards. The caller may set bounds and the direction before it opens a cursor.
func (r *Rule) Query(places []Place) chathistory.Query {
	rule := *r
	q := chathistory.Query{Forward: true, Filter: func(m *archival.Row) bool { return rule.Classify(m.Place, &m.Message) == ForUser }}
	for _, p := range places {
		if r.NotificationsEnabled(p.Name) {
			q.Places = append(q.Places, p.span())
		}
	}
	return q
}

// UnreadQuery returns a query for the unread mentions in the given places, which come from UnreadPlaces. A gap that
// affects all places is reported only if the user has read no later message in any place. Otherwise the old read
// position of a quiet place would cause a false warning.
func (r *Rule) UnreadQuery(places []Place) chathistory.Query {
	q := r.Query(places)
	for _, p := range places {
		q.CaughtUp = q.CaughtUp.Max(p.Read)
	}
	return q
}

// MessageOf returns the message that an event posts or edits. If the message is not in memory, the result has only the
// fields that a Rule needs.
func MessageOf(view func(func(*fsm.State)), e *turn.Event) history.Message {
	at := e.ID
	if e.Kind == turn.Amended {
		at = e.Of
	}
	return fsm.Query(view, func(st *fsm.State) history.Message {
		if m, found := st.History().Find(e.Place, at); found {
			return m
		}
		return history.Message{
			ID: at, Wall: e.Wall, From: e.Identity, To: e.To, Text: e.Text, Verbatim: e.Verbatim, Here: e.Here, Call: e.Call, Answers: e.Answers,
		}
	})
}

// Hit is a message that is addressed to a user.
type Hit struct {
	Place string
	history.Message
	Unread bool
}

// Find returns the messages in the given places that are addressed to the user, oldest first.
func (r *Rule) Find(places []Place) []Hit {
	var all []Hit
	for _, p := range places {
		for i := range p.Messages {
			if m := &p.Messages[i]; r.Classify(p.Name, m) == ForUser {
				all = append(all, Hit{p.Name, *m, m.ID.After(p.Read)})
			}
		}
	}
	slices.SortFunc(all, func(a, b Hit) int { return a.ID.Compare(b.ID) })
	return all
}
