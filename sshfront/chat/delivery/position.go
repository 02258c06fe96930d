package delivery

import (
	"math"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/fanout"
)

// Position is a point in the event stream.
type Position struct {
	Cursor uint64   // cursor in this node's feed
	Event  id.Event // events up to and including this ID precede the position; valid on every node
}

// LastEvent returns an ID that follows all events that st has applied, and precedes all later events.
func LastEvent(st *fsm.State) id.Event { return id.Event{Index: st.Applied(), Sub: math.MaxUint32} }

// positionOf returns the position that corresponds to st. It must be called inside View.
func positionOf(st *fsm.State, feed fanout.Feed) Position {
	return Position{feed.Head(), LastEvent(st)}
}

// ResumePoint returns the event after which a client continues. An ID beyond the leader's log counts as now, because it
// would hide all messages until the log reaches it. The caller must have read now after a login, or after its node
// has caught up, because an ID that is only ahead of this node is valid.
func ResumePoint(after, now id.Event) id.Event {
	if after.After(now) {
		return now
	}
	return after
}
