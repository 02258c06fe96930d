package host

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// messageOf returns the message whose text an event has.
func messageOf(e *turn.Event) (message id.Event, hasText bool) {
	if e.Kind == turn.Amended {
		return e.Of, e.Text != ""
	}
	return e.ID, e.Kind == turn.Said
}

// revises reports whether an event of a kind can put an earlier event out of date.
func revises(k turn.Kind) bool {
	return k == turn.Amended || k == turn.Cleared || k == turn.TopicSet || k == turn.Forgotten || k == turn.RoomDeleted || k == turn.Expired
}

// refresh gives the messages in heard their present texts, and drops deleted messages, edits and topics
// that were replaced, and what erased people have done. from is the cursor before them. It reports false if a text cannot be known.
//
// The history decides. The feed reaches further back than a busy room's history, so a message that
// the history has dropped gets the text that the later events leave it with.
func (r *Reader) refresh(from uint64) (known bool) {
	if len(r.heard) == 0 {
		return true
	}
	var dropped []int
	var head uint64
	r.user.client.host.View(func(st *fsm.State) {
		head = r.feed.Head()
		for i, e := range r.heard {
			if e.Kind != turn.Said || e.Answers != "" { // the history decides about other messages, and they are many
				e = st.Redact(e)
				if e == nil {
					r.heard[i] = nil
					continue
				}
				r.heard[i] = e
			}
			if e.Kind == turn.TopicSet && e.Text != "" {
				if now, _ := st.Rooms().Room(e.Place); now.Topic.Text != e.Text {
					r.heard[i] = nil
				}
			}
			at, hasText := messageOf(e)
			if !hasText {
				continue
			}
			switch m, kept := st.History().Find(e.Place, at); {
			case kept:
				r.heard[i] = withText(e, m.Text)
			case r.user.Access.beforeJoining(e), e.For == room.KeepsNothing && st.Time().Sub(e.At) > liveFor:
				r.heard[i] = nil
			default:
				dropped = append(dropped, i)
			}
		}
	})
	if len(dropped) > 0 && !r.revisions.scan(r.feed, from, head) {
		return false
	}
	for _, i := range dropped {
		r.heard[i] = withText(r.heard[i], r.revisions.textOf(r.heard[i]))
	}
	r.heard = slices.DeleteFunc(r.heard, func(e *turn.Event) bool { return e == nil })
	return true
}

// liveFor is how long a room that keeps nothing still delivers a message to a reader that lags or resumes.
const liveFor = id.Minute

// withText returns an event whose message has a text now, or nil if nothing of the event is left.
func withText(e *turn.Event, text string) *turn.Event {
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

// revisions are the edits and deletions in the part of the feed that a reader has before it.
type revisions struct {
	until   uint64                        // the cursor up to which the feed was scanned
	texts   map[id.Event]string           // the last text of a message; "" if it was deleted
	cleared map[room.Participant]id.Event // erasures of all earlier messages; an empty field stands for any
}

// scan records the revisions between two cursors. It reports false if the feed has lost some.
func (v *revisions) scan(feed Feed, from, to uint64) bool {
	if v.texts == nil {
		v.texts, v.cleared = map[id.Event]string{}, map[room.Participant]id.Event{}
	}
	for v.until = max(v.until, from); v.until < to; {
		events, next, lost := feed.Next(v.until, maxEvents)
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

// textOf returns the last text of an event's message.
func (v *revisions) textOf(e *turn.Event) string {
	at, _ := messageOf(e)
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

// forgetAt forgets all revisions once the reader has reached the end of the scan.
func (v *revisions) forgetAt(cursor uint64) {
	if v.texts != nil && cursor >= v.until {
		*v = revisions{}
	}
}
