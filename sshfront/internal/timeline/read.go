package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/chathistory"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/lang"
)

// PrintCause specifies whether messages are printed at the user's request.
type PrintCause bool

// The values of PrintCause.
const (
	UserRequested PrintCause = true  // the messages count as seen immediately
	Unsolicited   PrintCause = false // messages addressed to the user stay unread until the next keypress
)

// readPosition returns the read position of a place, including progress that this terminal has not reported yet.
func (t *Timeline) readPosition(place string) id.Event {
	return fsm.Query(t.host.View, func(st *fsm.State) id.Event { return t.readPositionInState(st, place) })
}

func (t *Timeline) readPositionInState(st *fsm.State, place string) id.Event {
	return st.Rooms().ReadAt(room.Participant{Place: place, Who: t.identity()}).Max(t.Read.LastShown(place))
}

// localReadPosition returns how far a place was read at this terminal.
func (t *Timeline) localReadPosition(place string) id.Event { return t.Read.LastShown(place) }

// lastPrintedEvent returns the last event of a place that this terminal has printed or skipped.
func (t *Timeline) lastPrintedEvent(place string) id.Event {
	return t.reading.viewed.LastShown(place).Max(t.Read.LastShown(place))
}

// markRead advances the read position of a place. The position is reported to the cluster once the client has
// acknowledged the current output.
func (t *Timeline) markRead(place string, at id.Event) {
	if at.After(t.Read.LastShown(place)) {
		t.screen.MarkRead(place, at)
		t.Read = t.Read.WithReadPosition(place, at)
	}
}

// markCurrentPlaceRead records that the current place has been printed or skipped up to the given event, which may be
// zero. The read position advances too, but stops before any message addressed to the user that they may not have
// seen.
func (t *Timeline) markCurrentPlaceRead(upTo id.Event) {
	t.reading.viewed = t.reading.viewed.WithReadPosition(t.Place, upTo)
	t.markRead(t.Place, t.reading.maxReadPosition(t.Place))
}

// markOtherPlaceRead advances the read position of a place that the user is not viewing, at most to upTo. The
// position stops before the first unread message that is not in the given set of seen messages. A message does not
// stop the position if it is not addressed to the user and arrived while the user was viewing the place.
func (t *Timeline) markOtherPlaceRead(place string, upTo id.Event, seen map[id.Event]bool) {
	rule := t.mentionRule()
	unread := messageRange{place, t.readPosition(place), t.reading.limitReadPositionToSeenMessages(place, upTo)}
	looked := t.reading.viewed.LastShown(place)
	passed := false // The read position is updated only if it passes a message. Otherwise the update would merely change the room in which the next login starts.
	at := t.lastEventBeforeMatch(unread, func(m *history.Message) bool {
		passes := seen[m.ID] || !rule.CanCountAsUnread(m) || (!m.ID.After(looked) && rule.Classify(place, m) != mention.ForUser)
		passed = passed || passes
		return !passes
	})
	if at.After(unread.after) && (passed || at == upTo) {
		t.markRead(place, at)
		t.unread.hasLocalReads = true
	}
}

// recordPrinted marks printed messages as seen if the user requested them. Otherwise the messages addressed to the
// user stay unread until the next keypress. The caller must then call markCurrentPlaceRead.
func (t *Timeline) recordPrinted(all []displayMessage, cause PrintCause) {
	if cause == UserRequested {
		t.markSeen(all)
		return
	}
	for i := range all {
		t.holdUnreadUntilKeypress(&all[i])
	}
}

// holdUnreadUntilKeypress keeps a printed message unread until the next keypress, if it is addressed to the user.
func (t *Timeline) holdUnreadUntilKeypress(p *displayMessage) {
	if !p.forUser {
		return
	}
	u := unseenMessage{place: p.place, id: p.ID, at: p.ID, row: p.row}
	if p.edited != "" {
		u.at = t.LastShownEvent()
	}
	if !t.reading.addUnseen(u) {
		t.keepUnread(u.place, u.id)
	}
}

// markSeen records that the user has seen messages. The caller then calls markCurrentPlaceRead.
func (t *Timeline) markSeen(all []displayMessage) {
	seen := map[id.Event]bool{}
	for i := range all {
		seen[all[i].ID] = true
		if all[i].place != t.Place {
			t.reading.seenAhead = append(t.reading.seenAhead, chathistory.Ref{Place: all[i].place, ID: all[i].ID})
		}
	}
	t.reading.unseen = slices.DeleteFunc(t.reading.unseen, func(u unseenMessage) bool { return seen[u.id] })
	t.trimSeenFromRange(seen)
	t.advancePastSeenMessages(func(place string) bool {
		return slices.ContainsFunc(all, func(p displayMessage) bool { return p.place == place })
	})
}

// advancePastSeenMessages advances read positions past the messages that the user has seen. It covers the places that
// match the filter, except for the current place. A seen message that follows an unread message is remembered, so
// that the position can advance once another terminal has read the earlier message.
func (t *Timeline) advancePastSeenMessages(wanted func(place string) bool) {
	seen := map[id.Event]bool{}
	var newest, read screen.Marks
	for _, m := range t.reading.seenAhead {
		seen[m.ID] = true
		newest = newest.WithReadPosition(m.Place, m.ID)
	}
	for _, m := range newest {
		if m.Place != t.Place && wanted(m.Place) {
			t.markOtherPlaceRead(m.Place, m.At, seen)
		}
		read = read.WithReadPosition(m.Place, t.readPosition(m.Place))
	}
	unread := slices.DeleteFunc(t.reading.seenAhead, func(m chathistory.Ref) bool { return !m.ID.After(read.LastShown(m.Place)) })
	t.reading.seenAhead = append([]chathistory.Ref(nil), unread[max(0, len(unread)-maxPrinted):]...)
}

// KeyPressed handles a keypress by marking unsolicited mentions and direct messages as read. It prints them again if
// they have scrolled off the screen.
func (t *Timeline) KeyPressed() {
	t.screen.KeyPressed()
	if !t.live {
		return
	}
	t.EventAtLastKey = t.LastShownEvent()
	if t.reading.isAwaitingKeypress() {
		t.markPendingMessagesRead()
		t.markChangesRead()
		t.keepCurrentRoomForNextLogin()
	}
}

// markPendingMessagesRead marks as read the messages that were waiting for a keypress.
func (t *Timeline) markPendingMessagesRead() {
	t.prunePendingReads()
	var seen []displayMessage
	var scrolled []unseenMessage
	for _, u := range t.reading.unseen {
		switch {
		case !t.screen.IsRowFlushed(u.row): // The key was pressed before the message was sent to the client.
		case t.screen.IsRowVisible(u.row):
			seen = append(seen, displayMessage{place: u.place, Message: history.Message{ID: u.id}})
		default:
			scrolled = append(scrolled, u)
		}
	}
	t.markSeen(append(seen, t.reprintOffscreenMessages(scrolled)...))
	if t.reading.overflowed {
		t.reading.overflowed = false
		t.showMoreMentionsHint()
	}
	t.markCurrentPlaceRead(id.Event{})
}

// markChangesRead advances read positions past the changes that were shown, so that the next login does not repeat
// them.
func (t *Timeline) markChangesRead() {
	for _, m := range t.reading.changes {
		switch {
		case !t.user.Access.Reads(m.Place):
		case m.Place == t.Place:
			t.markCurrentPlaceRead(m.At)
		default:
			t.markOtherPlaceRead(m.Place, m.At, nil)
		}
	}
	t.reading.changes = nil
}

// reprintOffscreenMessages prints the current text of the oldest messages that scrolled off the screen unseen, and
// returns the messages that it printed. Afterwards none of the given messages is waiting for a keypress.
func (t *Timeline) reprintOffscreenMessages(scrolled []unseenMessage) (listed []displayMessage) {
	if len(scrolled) == 0 {
		return nil
	}
	t.reading.unseen = slices.DeleteFunc(t.reading.unseen, func(u unseenMessage) bool { return !t.screen.IsRowVisible(u.row) })
	slices.SortFunc(scrolled, func(a, b unseenMessage) int { return a.id.Compare(b.id) })
	var refs []chathistory.Ref
	for _, u := range scrolled {
		if len(refs) < maxPrinted {
			refs = append(refs, chathistory.Ref{Place: u.place, ID: u.id})
		} else {
			t.keepUnread(u.place, u.id)
		}
	}
	rows, missing := t.user.Client().Past().Get(refs...)
	for _, row := range rows {
		refs = slices.DeleteFunc(refs, func(r chathistory.Ref) bool { return r.ID == row.ID })
		if !row.Deleted() {
			listed = append(listed, displayMessage{place: row.Place, Message: row.Message})
		}
	}
	t.showMentionList(listed, max(0, len(scrolled)-maxPrinted))
	if len(refs) > 0 {
		t.screen.ShowMarker(t.screen.Text("%s for you scrolled away", lang.Count(len(refs), "message")))
	}
	for i := 0; i < len(refs) && missing.Unavailable != nil; i++ {
		t.keepUnread(refs[i].Place, refs[i].ID)
		t.startMentionSearch()
	}
	return listed
}

// prunePendingReads stops tracking unseen messages that the user has read on another terminal or can no longer
// access.
func (t *Timeline) prunePendingReads() {
	t.host.View(func(st *fsm.State) {
		t.reading.prune(func(place string, at id.Event) bool {
			return (t.user.Access.Live && !t.user.Access.Reads(place)) || !at.After(t.readPositionInState(st, place))
		})
	})
}

// keepCurrentRoomForNextLogin makes sure that the next login starts in the current room, even if the user has just
// read a mention from another room. A login starts in the room with the newest read position, so
// keepCurrentRoomForNextLogin advances the current room's position. It does nothing if the current room has unread
// messages.
func (t *Timeline) keepCurrentRoomForNextLogin() {
	own := t.Read.LastShown(t.Room)
	overtaken := func(m screen.Mark) bool { return !isConversation(m.Place) && m.At.After(own) }
	if slices.ContainsFunc(t.Read, overtaken) {
		now := fsm.Query(t.host.View, func(st *fsm.State) id.Event { return t.host.PositionOf(st).Event })
		t.markOtherPlaceRead(t.Room, now, nil)
	}
}
