package reading

import (
	"slices"

	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/terminal/screen"
)

// maxUnseen is the maximum number of mentions and direct messages that the next key can mark as read. Further ones
// stay unread until they are listed.
const maxUnseen = 1000

// Unseen is a mention or direct message that was printed unasked.
type Unseen struct {
	chathistory.Ref
	Version id.Event // the event that produced the printed text
	Row     screen.Row
}

// AwaitKey keeps a message unread until the user presses a key while it is on the screen.
func (t *Tracker) AwaitKey(u Unseen) {
	switch i := slices.IndexFunc(t.unseen, func(other Unseen) bool { return other.ID == u.ID }); {
	case i >= 0:
		t.unseen[i] = u
	case len(t.unseen) < maxUnseen:
		t.unseen = append(t.unseen, u)
	default:
		t.overflowed = true
		t.KeepUnread(u.Place, u.ID)
	}
}

// Overflowed reports whether more messages have arrived for the user than the next key can mark as read.
func (t *Tracker) Overflowed() bool { return t.overflowed }

// takeUnseen removes the messages that were sent to the client before the key, and returns them oldest first.
func (t *Tracker) takeUnseen() (visible, scrolled []chathistory.Ref) {
	slices.SortFunc(t.unseen, func(a, b Unseen) int { return a.ID.Compare(b.ID) })
	var unsent []Unseen
	for _, u := range t.unseen {
		switch {
		case !t.config.Screen.IsRowFlushed(u.Row):
			unsent = append(unsent, u)
		case t.config.Screen.IsRowVisible(u.Row):
			visible = append(visible, u.Ref)
		default:
			scrolled = append(scrolled, u.Ref)
		}
	}
	t.unseen = unsent
	return visible, scrolled
}

// limitToSeen returns the given event, moved back if necessary so that it precedes every unseen message of the place.
func (t *Tracker) limitToSeen(place string, at id.Event) id.Event {
	for i := range t.unseen {
		if u := &t.unseen[i]; !u.ID.After(at) && u.Place == place {
			at = u.ID.Previous()
		}
	}
	return at
}
