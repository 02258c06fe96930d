package reading

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/terminal/screen"
)

// maxSeenAhead limits the seen messages that are remembered after an unread one. It holds several lists of mentions.
const maxSeenAhead = 1000

// ReadElsewhere advances the position of a place that the user is not viewing, at most to upTo. It stops before the
// first unread message.
func (t *Tracker) ReadElsewhere(place string, upTo id.Event) { t.advanceElsewhere(place, upTo, nil) }

// HasReadElsewhere reports whether the position of another place has advanced since the last Refresh.
func (t *Tracker) HasReadElsewhere() bool { return t.readElsewhere }

// WasSeenAhead reports whether the user has seen a message that stays unread because of an earlier one.
func (t *Tracker) WasSeenAhead(m chathistory.Ref) bool { return slices.Contains(t.seenAhead, m) }

// advanceElsewhere advances a position, at most to upTo. It passes the seen messages, and the ordinary messages that
// the user has read while viewing the place.
func (t *Tracker) advanceElsewhere(place string, upTo id.Event, seen map[id.Event]bool) {
	if t.awaitsFirstEntry(place) {
		return
	}
	rule := t.config.Rule()
	unread := messageRange{place, t.position(place), t.limitToSeen(place, upTo)}
	attended := t.attended.LastShown(place)
	passed := false // An update that passes no message would merely change the room in which the next login starts.
	at := t.lastEventBeforeMatch(unread, func(m *history.Message) bool {
		passes := seen[m.ID] || !rule.CanCountAsUnread(m) || (!m.ID.After(attended) && rule.Classify(place, m) != mention.ForUser)
		passed = passed || passes
		return !passes
	})
	if at.After(unread.after) && (passed || at == upTo) {
		t.markRead(place, at)
		t.readElsewhere = true
	}
}

// awaitsFirstEntry reports whether the position of a room must stay at the user's join, because earlier messages
// may mention the user. That position is the only record that the first entry must still list them.
func (t *Tracker) awaitsFirstEntry(place string) bool {
	if !t.config.Kind.IsTerminal() || !fsm.Query(t.config.Host.View, func(st *fsm.State) bool { return t.IsUnvisited(st, place) }) {
		return false
	}
	rule := t.config.Rule()
	earlier := rule.FindEarlier(t.config.User.Client().HistoryReader(), place)
	return len(earlier.Hits) > 0 || earlier.Err != nil
}

// advancePastSeen advances the read positions of other places past the messages that the user has seen. A seen message
// that follows an unread message is remembered, so that the position can advance once another terminal has read the
// earlier message. A place is searched only if it has a message in justSeen, or its position has moved.
func (t *Tracker) advancePastSeen(justSeen []chathistory.Ref) {
	seen := map[id.Event]bool{}
	var newest, searchedFrom, read screen.Marks
	for _, m := range t.seenAhead {
		seen[m.ID] = true
		newest = newest.WithReadPosition(m.Place, m.ID)
	}
	for _, m := range newest {
		if m.Place != t.place {
			from := t.position(m.Place)
			hasNew := slices.ContainsFunc(justSeen, func(r chathistory.Ref) bool { return r.Place == m.Place })
			if hasNew || from != t.searchedFrom.LastShown(m.Place) {
				t.advanceElsewhere(m.Place, m.At, seen)
			}
			searchedFrom = searchedFrom.WithReadPosition(m.Place, from)
		}
		read = read.WithReadPosition(m.Place, t.position(m.Place))
	}
	t.searchedFrom = searchedFrom
	unread := slices.DeleteFunc(t.seenAhead, func(m chathistory.Ref) bool { return !m.ID.After(read.LastShown(m.Place)) })
	t.seenAhead = append([]chathistory.Ref(nil), unread[max(0, len(unread)-maxSeenAhead):]...)
}

// KeepRoomForNextLogin makes the next login start in the current room, even if the user has just read a mention from
// another room. A login starts in the room with the newest read position, so it advances the current room's position.
// It does nothing if the current room has unread messages.
func (t *Tracker) KeepRoomForNextLogin() {
	own := t.LocalPosition(t.room)
	overtakes := func(m screen.Mark) bool { return m.At.After(own) && room.Valid(m.Place) }
	if slices.ContainsFunc(t.positions, overtakes) {
		now := fsm.Query(t.config.Host.View, func(st *fsm.State) id.Event { return delivery.LastEvent(st) })
		t.ReadElsewhere(t.room, now)
	}
}
