package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
)

// backlog holds the messages to show when a user arrives in a place. The place of arrival comes first in each list of
// places. The messages are not copied, and share memory with the cluster state.
type backlog struct {
	kind        arrivalKind
	unread      []mention.Place   // all of the user's places; after a switch, only the new place
	inView      int               // number of places, counted from the start of the unread field, whose messages may be shown
	newMessages []mention.Place   // the places that may be shown, with the messages that are new to this terminal
	before      []history.Message // older messages of the place, shown as context
	resumeAfter id.Event          // the last event that a resuming terminal has processed; otherwise zero
	firstEntry  bool              // a person enters the room for the first time
	noRetention bool              // the place is a room that retains no messages
	missing     chathistory.Missing
}

// findBacklog finds where the new messages begin in each place. Its cost does not depend on the number of messages.
// place is "" if the user cannot read their current place.
func (t *Timeline) findBacklog(st *fsm.State, place string, kind arrivalKind) backlog {
	read := t.reading.LocalPosition
	if kind == arrivalAfterAbsence { // Use the state's read positions, because they record what the client acknowledged before it stopped responding.
		read = nil
	}
	here := mention.PlaceWithUnreadMessages(st, t.identity(), place, read)
	if here.Read.IsZero() { // The user has never visited this place.
		here = mention.Place{Name: place}
	}
	b := backlog{kind: kind, unread: []mention.Place{here}, inView: 1}
	b.firstEntry = !kind.isResume() && t.screen.Kind.IsTerminal() && t.reading.IsUnvisited(st, place)
	if kind != arrivalSwitch {
		isHere := func(p mention.Place) bool { return p.Name == place }
		b.unread = append(b.unread, slices.DeleteFunc(mention.UnreadPlaces(st, t.identity(), read), isHere)...)
	}
	if !t.Focus {
		b.inView = len(b.unread)
	}
	if kind.isResume() { // Messages that were read on another terminal must still be shown on this one.
		r, _ := st.Rooms().Room(place)
		b.noRetention = r.Retention == room.RetainNothing
		b.resumeAfter = t.LastShownEvent()
		for _, p := range b.unread[:b.inView] {
			b.newMessages = append(b.newMessages, p.WithMessagesAfter(st, b.resumeAfter))
		}
	}
	return b
}

// extendFromArchive adds messages that are no longer in memory by reading them from the archive, up to the given
// event. It does a bounded amount of work.
func (b *backlog) extendFromArchive(r chathistory.Reader, end id.Event) {
	b.missing = mention.LoadOlder(r, b.unread)
	r = r.SkipArchiveIfUnavailable(b.missing)
	place := b.unread[0].Name
	if b.kind.isResume() {
		b.missing.Add(mention.LoadOlder(r, b.newMessages))
		if b.noRetention {
			b.newMessages[0].Missing = findGapInRoomWithoutHistory(r, place, b.resumeAfter)
		}
		return
	}
	b.newMessages = b.unread[:b.inView]
	n := len(b.newMessages[0].Messages)
	if n > maxPrinted {
		return
	}
	q := chathistory.Query{Places: chathistory.FullHistorySpans(place), Before: end.Next(), Filter: chathistory.CollapseTombstones()}
	if n > 0 {
		q.Before = b.newMessages[0].Messages[0].ID
	}
	last, _ := r.Open(q).Next(chathistory.Budget{Rows: max(minRecap-n, minContext)})
	slices.Reverse(last)
	b.before = chathistory.Messages(last)
}
