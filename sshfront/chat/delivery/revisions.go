package delivery

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/fanout"
)

// messageIDOf returns the ID of the message that e posts or edits, and whether e carries message text.
func messageIDOf(e *turn.Event) (message id.Event, hasText bool) {
	if e.Kind == turn.Amended {
		return e.Of, e.Text != ""
	}
	return e.ID, e.Kind == turn.Said
}

// canReviseEarlierEvent reports whether an event of kind k can make an earlier event stale.
func canReviseEarlierEvent(k turn.Kind) bool {
	return k == turn.Amended || k == turn.Cleared || k == turn.TopicSet || k == turn.Forgotten || k == turn.RoomDeleted || k == turn.Expired
}

// applyRevisions updates the messages in r.visible to their current texts. It drops deleted messages, superseded
// edits and topics, and the actions of erased users. The from parameter is the cursor before the events. It returns
// false if a current text cannot be determined.
//
// The current text of a message is taken from the in-memory history if possible. In a busy room, a message can be
// evicted from that history while it is still in the feed. Its text is then derived from the later events in the
// feed.
func (r *Reader) applyRevisions(from uint64) (known bool) {
	if len(r.visible) == 0 {
		return true
	}
	var dropped []int
	var head uint64
	r.sub.view(func(st *fsm.State) {
		head = r.sub.feed.Head()
		for i, e := range r.visible {
			if e.Kind != turn.Said || e.Answers != "" { // plain messages are frequent, and are checked against the history below
				e = st.Redact(e)
				if e == nil {
					r.visible[i] = nil
					continue
				}
				r.visible[i] = e
			}
			if e.Kind == turn.TopicSet && e.Text != "" {
				if now, _ := st.Rooms().Room(e.Place); now.Topic.Text != e.Text {
					r.visible[i] = nil
				}
			}
			at, hasText := messageIDOf(e)
			if !hasText {
				continue
			}
			switch m, inMemory := st.History().Find(e.Place, at); {
			case inMemory:
				r.visible[i] = withCurrentText(e, m.Text)
			case r.sub.Access.isBeforeJoin(e), e.For == room.RetainNothing && st.Time().Sub(e.At) > ephemeralDeliveryWindow:
				r.visible[i] = nil
			default:
				dropped = append(dropped, i)
			}
		}
	})
	if len(dropped) > 0 && !r.revisions.scan(r.sub.feed, from, head) {
		return false
	}
	for _, i := range dropped {
		r.visible[i] = withCurrentText(r.visible[i], r.revisions.currentText(r.visible[i]))
	}
	r.visible = slices.DeleteFunc(r.visible, func(e *turn.Event) bool { return e == nil })
	return true
}

// ephemeralDeliveryWindow applies to rooms that retain no history. For this long after a message is posted there, a
// reader that lags or resumes still receives the message.
const ephemeralDeliveryWindow = id.Minute

// withCurrentText returns e, or a copy of e, with the message's current text. It returns nil if the message was
// deleted or e is a superseded edit.
func withCurrentText(e *turn.Event, text string) *turn.Event {
	switch {
	case text == e.Text:
		return e
	case text == "" || e.Kind == turn.Amended:
		return nil
	}
	now := *e
	now.Text = text
	return &now
}

// revisions indexes the edits and deletions in the part of the feed that a reader has not read yet.
type revisions struct {
	until   uint64                        // the cursor up to which the feed was scanned
	texts   map[id.Event]string           // the last text of a message; "" if it was deleted
	cleared map[room.Participant]id.Event // by room and author, the event before which messages are erased; an empty room or author matches all
}

// scan records the edits and deletions between two feed cursors. It reports false if the feed has lost events in that
// range.
func (v *revisions) scan(feed fanout.Feed, from, to uint64) bool {
	if v.texts == nil {
		v.texts, v.cleared = map[id.Event]string{}, map[room.Participant]id.Event{}
	}
	for v.until = max(v.until, from); v.until < to; {
		events, next, lost := feed.Next(v.until, fanout.BatchSize)
		if lost > 0 || len(events) == 0 {
			return false
		}
		for i := range events {
			switch e := &events[i]; e.Kind {
			case turn.Amended:
				v.texts[e.Of] = e.Text
			case turn.Cleared, turn.Forgotten, turn.RoomDeleted:
				v.cleared[room.Participant{Place: e.Place, Who: e.Identity}] = e.ID
			case turn.Expired:
				if of, end := (room.Participant{Place: e.Place}), e.Of.Next(); end.After(v.cleared[of]) {
					v.cleared[of] = end
				}
			}
		}
		v.until = next
	}
	return true
}

// currentText returns the text of an event's message after all scanned revisions, or "" if the message was deleted.
func (v *revisions) currentText(e *turn.Event) string {
	at, _ := messageIDOf(e)
	for _, of := range [...]room.Participant{{Place: e.Place, Who: e.Identity}, {Place: e.Place}, {Who: e.Identity}, {Who: e.To}, {}} {
		if v.cleared[of].After(at) {
			return ""
		}
	}
	if text, revised := v.texts[at]; revised {
		return text
	}
	return e.Text
}

// resetIfConsumed discards all revisions once the reader's cursor has reached the end of the scanned range.
func (v *revisions) resetIfConsumed(cursor uint64) {
	if v.texts != nil && cursor >= v.until {
		*v = revisions{}
	}
}
