package timeline

import (
	"slices"

	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/screen"
)

// maxUnseen is how many messages wait for a key. Further ones stay unread until they are listed.
const maxUnseen = 5 * maxPrinted

// reading records what a terminal has printed or skipped beyond its read positions.
type reading struct {
	looked     screen.Marks // up to which event each place was printed or skipped while the user looked at it
	changes    screen.Marks // the last change of each place that was shown since the last key
	unseen     []unseen     // at most maxUnseen
	overflowed bool         // more have come since the last key
	unlisted   unlisted
	seenAhead  []past.Ref // the last seen messages of other places that have stayed unread
}

// unseen is a message for the user that was printed by itself, and waits for the next key.
type unseen struct {
	place string
	id    id.Event
	at    id.Event // when it got the text that was printed
	row   screen.Row
}

// await lets a message wait for the next key. It reports false if too many do.
func (r *reading) await(u unseen) bool {
	switch i := slices.IndexFunc(r.unseen, func(o unseen) bool { return o.id == u.id }); {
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

// awaitsKey reports whether the next key has anything to read.
func (r *reading) awaitsKey() bool { return len(r.unseen)+len(r.changes) > 0 || r.overflowed }

// beforeUnseen returns the last event up to at that is before each message of a place which waits for a key.
func (r *reading) beforeUnseen(place string, at id.Event) id.Event {
	for i := range r.unseen {
		if u := &r.unseen[i]; !u.id.After(at) && u.place == place {
			at = u.id.Previous()
		}
	}
	return at
}

// limit returns how far the place that the user looks at may count as read.
func (r *reading) limit(place string) id.Event {
	at := r.beforeUnseen(place, r.looked.Of(place))
	if s := r.unlisted.of(place); s != nil && at.After(s.after) {
		return s.after
	}
	return at
}

// forget drops the unseen messages and the spans whose last event is done.
func (r *reading) forget(done func(place string, last id.Event) bool) {
	r.unseen = slices.DeleteFunc(r.unseen, func(u unseen) bool { return done(u.place, u.at) })
	r.unlisted.spans = slices.DeleteFunc(r.unlisted.spans, func(s span) bool { return done(s.place, s.through) })
}
