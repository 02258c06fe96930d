package host

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// Message returns a message as the history has it now.
func Message(st *fsm.State, place string, at id.Event) (history.Message, bool) {
	if from := st.History().From(place, at); len(from) > 0 && from[0].ID == at {
		return from[0], true
	}
	return history.Message{}, false
}

// messageOf returns the message whose text an event has.
func messageOf(e *turn.Event) (message id.Event, hasText bool) {
	if e.Kind == turn.Amended {
		return e.Of, e.Text != ""
	}
	return e.ID, e.Kind == turn.Said
}

// refresh gives the messages in heard their present texts, and drops deleted messages, and edits and
// topics that were replaced. from is the cursor before them. It reports false if a text cannot be known.
//
// The history decides. The feed reaches further back than a busy room's history, so a message that
// the history has dropped gets the text that the later events leave it with.
func (r *Reader) refresh(from uint64) (known bool) {
	if !slices.ContainsFunc(r.heard, func(e *turn.Event) bool { _, has := messageOf(e); return has || e.Kind == turn.TopicSet }) {
		return true
	}
	var dropped []int
	var head uint64
	r.user.client.host.View(func(st *fsm.State) {
		head = r.feed.Head()
		for i, e := range r.heard {
			if e.Kind == turn.TopicSet && e.Text != "" {
				if now, _ := st.Rooms().Room(e.Place); now.Topic.Text != e.Text {
					r.heard[i] = nil
				}
			}
			at, hasText := messageOf(e)
			if !hasText {
				continue
			}
			switch m, kept := Message(st, e.Place, at); {
			case kept:
				r.heard[i] = withText(e, m.Text)
			case r.user.Access.beforeJoining(e):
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
	cleared map[room.Participant]id.Event // all that a user said in a place before it was deleted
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
			case turn.Cleared:
				v.cleared[room.Participant{Place: e.Place, Who: e.Identity}] = e.ID
			}
		}
		v.until = next
	}
	return true
}

// textOf returns the last text of an event's message.
func (v *revisions) textOf(e *turn.Event) string {
	at, _ := messageOf(e)
	if v.cleared[room.Participant{Place: e.Place, Who: e.Identity}].After(e.ID) {
		return ""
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
