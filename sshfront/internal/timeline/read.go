package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/lang"
)

// Cause is why messages are printed.
type Cause bool

// Causes.
const (
	ByKey    Cause = true  // the user has asked for them, so they are seen
	ByItself Cause = false // those for the user wait for the next key
)

// readAt returns the read position of a place, with what this terminal has not reported yet.
func (t *Timeline) readAt(place string) id.Event {
	return fsm.Query(t.host.View, func(st *fsm.State) id.Event { return t.readAtIn(st, place) })
}

func (t *Timeline) readAtIn(st *fsm.State, place string) id.Event {
	return st.Rooms().ReadAt(room.Participant{Place: place, Who: t.who()}).Max(t.Read.Of(place))
}

// ownReadAt returns how far a place was read at this terminal.
func (t *Timeline) ownReadAt(place string) id.Event { return t.Read.Of(place) }

// printedUpTo returns the last event of a place that this terminal has printed or skipped.
func (t *Timeline) printedUpTo(place string) id.Event {
	return t.reading.looked.Of(place).Max(t.Read.Of(place))
}

// markRead moves a read position, as soon as the client has confirmed the present lines.
func (t *Timeline) markRead(place string, at id.Event) {
	if at.After(t.Read.Of(place)) {
		t.screen.MarkRead(place, at)
		t.Read = t.Read.With(place, at)
	}
}

// readHere records that the user's place is printed or skipped up to an event, which may be zero. Its read position
// follows, but stays before each message for the user that they may not have seen.
func (t *Timeline) readHere(upTo id.Event) {
	t.reading.looked = t.reading.looked.With(t.Place, upTo)
	t.markRead(t.Place, t.reading.limit(t.Place))
}

// readElsewhere moves the read position of another place towards an event. It stops before the first message
// that can be unread and is not among the seen ones, unless that is an ordinary line from when the user was there.
func (t *Timeline) readElsewhere(place string, upTo id.Event, seen map[id.Event]bool) {
	rule := t.rule()
	unread := span{place, t.readAt(place), t.reading.beforeUnseen(place, upTo)}
	looked := t.reading.looked.Of(place)
	passed := false // a position that passes no message would only change the room of the next login
	at := t.before(unread, func(m *history.Message) bool {
		passes := seen[m.ID] || !rule.Heard(m) || (!m.ID.After(looked) && rule.Weigh(place, m) != mention.ForUser)
		passed = passed || passes
		return !passes
	})
	if at.After(unread.after) && (passed || at == upTo) {
		t.markRead(place, at)
		t.unread.behind = true
	}
}

// afterPrinting records that messages were printed. The caller then calls readHere.
func (t *Timeline) afterPrinting(all []post, cause Cause) {
	if cause == ByKey {
		t.markSeen(all)
		return
	}
	for i := range all {
		t.awaitKey(&all[i])
	}
}

// awaitKey lets a printed message wait for the next key, if it is for the user.
func (t *Timeline) awaitKey(p *post) {
	if !p.forUser {
		return
	}
	u := unseen{place: p.place, id: p.ID, at: p.ID, row: p.row}
	if p.edited != "" {
		u.at = t.Past()
	}
	if !t.reading.await(u) {
		t.leaveUnlisted(u.place, u.id)
	}
}

// markSeen records that the user has seen messages. The caller then calls readHere.
func (t *Timeline) markSeen(all []post) {
	seen := map[id.Event]bool{}
	for i := range all {
		seen[all[i].ID] = true
		if all[i].place != t.Place {
			t.reading.seenAhead = append(t.reading.seenAhead, past.Ref{Place: all[i].place, ID: all[i].ID})
		}
	}
	t.reading.unseen = slices.DeleteFunc(t.reading.unseen, func(u unseen) bool { return seen[u.id] })
	t.skipListed(seen)
	t.readSeenAhead(func(place string) bool {
		return slices.ContainsFunc(all, func(p post) bool { return p.place == place })
	})
}

// readSeenAhead moves the read positions of some other places over their seen messages. It remembers those that stay
// unread, because another terminal may read the lines before them.
func (t *Timeline) readSeenAhead(wanted func(place string) bool) {
	seen := map[id.Event]bool{}
	var newest, read screen.Marks
	for _, m := range t.reading.seenAhead {
		seen[m.ID] = true
		newest = newest.With(m.Place, m.ID)
	}
	for _, m := range newest {
		if m.Place != t.Place && wanted(m.Place) {
			t.readElsewhere(m.Place, m.At, seen)
		}
		read = read.With(m.Place, t.readAt(m.Place))
	}
	unread := slices.DeleteFunc(t.reading.seenAhead, func(m past.Ref) bool { return !m.ID.After(read.Of(m.Place)) })
	t.reading.seenAhead = append([]past.Ref(nil), unread[max(0, len(unread)-maxPrinted):]...)
}

// KeyPressed reads the messages for the user that the terminal has shown by itself. It lists those again that have
// scrolled away.
func (t *Timeline) KeyPressed() {
	t.screen.KeyPressed()
	if !t.live {
		return
	}
	t.Keyed = t.Past()
	if t.reading.awaitsKey() {
		t.readUnseen()
		t.readChanges()
		t.keepFirstRoom()
	}
}

// readUnseen reads the messages that have waited for a key.
func (t *Timeline) readUnseen() {
	t.forgetRead()
	var seen []post
	var scrolled []unseen
	for _, u := range t.reading.unseen {
		switch {
		case !t.screen.Flushed(u.row): // the key was pressed before
		case t.screen.Shows(u.row):
			seen = append(seen, post{place: u.place, Message: history.Message{ID: u.id}})
		default:
			scrolled = append(scrolled, u)
		}
	}
	t.markSeen(append(seen, t.listAgain(scrolled)...))
	if t.reading.overflowed {
		t.reading.overflowed = false
		t.hintAtMore()
	}
	t.readHere(id.Event{})
}

// readChanges moves read positions past the changes that were shown, so that no login repeats them.
func (t *Timeline) readChanges() {
	for _, m := range t.reading.changes {
		switch {
		case !t.user.Access.Reads(m.Place):
		case m.Place == t.Place:
			t.readHere(m.At)
		default:
			t.readElsewhere(m.Place, m.At, nil)
		}
	}
	t.reading.changes = nil
}

// listAgain lists the oldest of the messages that have scrolled away, with their present texts, and returns them.
// None of the messages waits for a key afterwards.
func (t *Timeline) listAgain(scrolled []unseen) (listed []post) {
	if len(scrolled) == 0 {
		return nil
	}
	t.reading.unseen = slices.DeleteFunc(t.reading.unseen, func(u unseen) bool { return !t.screen.Shows(u.row) })
	slices.SortFunc(scrolled, func(a, b unseen) int { return a.id.Compare(b.id) })
	var refs []past.Ref
	for _, u := range scrolled {
		if len(refs) < maxPrinted {
			refs = append(refs, past.Ref{Place: u.place, ID: u.id})
		} else {
			t.leaveUnlisted(u.place, u.id)
		}
	}
	rows, missing := t.user.Client().Past().Get(refs...)
	for _, row := range rows {
		refs = slices.DeleteFunc(refs, func(r past.Ref) bool { return r.ID == row.ID })
		if !row.Deleted() {
			listed = append(listed, post{place: row.Place, Message: row.Message})
		}
	}
	t.showForUser(listed, max(0, len(scrolled)-maxPrinted))
	if len(refs) > 0 {
		t.screen.Marker(t.screen.Text("%s for you scrolled away", lang.Count(len(refs), "message")))
	}
	for i := 0; i < len(refs) && missing.Unavailable != nil; i++ {
		t.leaveUnlisted(refs[i].Place, refs[i].ID)
		t.startSearch()
	}
	return listed
}

// forgetRead stops waiting for what the user has read at another terminal, or may not read any more.
func (t *Timeline) forgetRead() {
	t.host.View(func(st *fsm.State) {
		t.reading.forget(func(place string, at id.Event) bool {
			return (t.user.Access.Live && !t.user.Access.Reads(place)) || !at.After(t.readAtIn(st, place))
		})
	})
}

// keepFirstRoom gives the user's room the newest read position, if nothing is unread there. A login begins in the
// room with that position, and reading a mention of another room must not change it.
func (t *Timeline) keepFirstRoom() {
	own := t.Read.Of(t.Room)
	overtaken := func(m screen.Mark) bool { return !isConversation(m.Place) && m.At.After(own) }
	if slices.ContainsFunc(t.Read, overtaken) {
		now := fsm.Query(t.host.View, func(st *fsm.State) id.Event { return t.host.PositionOf(st).Event })
		t.readElsewhere(t.Room, now, nil)
	}
}
