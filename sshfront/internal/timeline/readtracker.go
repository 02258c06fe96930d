package timeline

import (
	"slices"

	"moniker/fsm/id"
	"moniker/sshfront/internal/chathistory"
	"moniker/sshfront/internal/screen"
)

// maxUnseen is the maximum number of printed messages that the next keypress can mark as read. Any further messages
// stay unread until they are printed in a mention list.
const maxUnseen = 5 * maxPrinted

// readTracker records what a terminal has printed or skipped but not yet marked as read.
type readTracker struct {
	viewed     screen.Marks    // for each place, the last event printed or skipped while it was the current place
	changes    screen.Marks    // for each place, the last change shown since the last keypress
	unseen     []unseenMessage // messages waiting for a keypress, at most maxUnseen
	overflowed bool            // maxUnseen was exceeded since the last keypress
	unlisted   unprintedMentionRanges
	seenAhead  []chathistory.Ref // seen messages in other places that are still beyond the read position
}

// unseenMessage is a mention or direct message that was printed although the user did not ask for it. It stays unread
// until the next keypress.
type unseenMessage struct {
	place string
	id    id.Event
	at    id.Event // the event that produced the printed version of the text
	row   screen.Row
}

// addUnseen adds a message that waits for the next keypress. It returns false if the list is full.
func (r *readTracker) addUnseen(u unseenMessage) bool {
	switch i := slices.IndexFunc(r.unseen, func(o unseenMessage) bool { return o.id == u.id }); {
	case i >= 0:
		r.unseen[i] = u
	case len(r.unseen) < maxUnseen:
		r.unseen = append(r.unseen, u)
	default:
		r.overflowed = true
		return false
	}
	return true
}

// isAwaitingKeypress reports whether the next keypress would mark anything as read.
func (r *readTracker) isAwaitingKeypress() bool {
	return len(r.unseen)+len(r.changes) > 0 || r.overflowed
}

// limitReadPositionToSeenMessages returns the given event, moved back if necessary so that it precedes every unseen
// message of the place.
func (r *readTracker) limitReadPositionToSeenMessages(place string, at id.Event) id.Event {
	for i := range r.unseen {
		if u := &r.unseen[i]; !u.id.After(at) && u.place == place {
			at = u.id.Previous()
		}
	}
	return at
}

// maxReadPosition returns how far the read position of the current place may advance.
func (r *readTracker) maxReadPosition(place string) id.Event {
	at := r.limitReadPositionToSeenMessages(place, r.viewed.LastShown(place))
	if s := r.unlisted.find(place); s != nil && at.After(s.after) {
		return s.after
	}
	return at
}

// prune removes the unseen messages and unlisted ranges for which done returns true.
func (r *readTracker) prune(done func(place string, last id.Event) bool) {
	r.unseen = slices.DeleteFunc(r.unseen, func(u unseenMessage) bool { return done(u.place, u.at) })
	r.unlisted.ranges = slices.DeleteFunc(r.unlisted.ranges, func(s messageRange) bool { return done(s.place, s.through) })
}
