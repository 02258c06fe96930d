package delivery

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/lookup"
)

// MayRead reports whether a user may read a place according to st. Users may read the rooms that they are in and their
// own direct conversations. MayRead does not check whether the user may stay connected.
func MayRead(st *fsm.State, who id.Identity, place string) bool {
	return room.MayRead(who, place, st.Rooms().In(place, who))
}

// Access caches the places that a session may read and write according to the newest applied state. Access cannot be
// derived from events, because a node that has fallen behind delivers many events at once and loses some.
type Access struct {
	Live  bool     // the session exists in the state and its user is still admitted
	Rooms []string // rooms that the user is a member of

	lapsed   bool   // the session is not live only because its node has lost its lease
	cursor   uint64 // feed cursor at which this access is valid
	who      id.Identity
	joinedAt []id.Event  // the user's join event for each room in the Rooms field
	lastJoin id.Event    // latest entry in joinedAt
	profile  profile.Row // provides the user's ignore list
}

// load recomputes the access of a recipient's session from st.
func (a *Access) load(st *fsm.State, to Recipient, session id.Session) {
	_, exists := st.Lease().Session(session)
	a.Live = exists && to.Client.MayStay(st)
	a.cursor = to.Feed.Head()
	a.who = to.Who
	a.profile = st.Profiles().OfUser(to.Who)
	if rooms := st.Rooms().OfUser(to.Who); !slices.Equal(rooms, a.Rooms) {
		a.Rooms = slices.Clone(rooms)
	}
	a.joinedAt, a.lastJoin = a.joinedAt[:0], id.Event{}
	for _, name := range a.Rooms {
		joined := lookup.JoinEvent(st, name, to.Who)
		a.joinedAt = append(a.joinedAt, joined)
		if joined.After(a.lastJoin) {
			a.lastJoin = joined
		}
	}
}

// Reads reports whether the user may read a place. A lapse of the node's lease does not change the answer, because
// callers skip a message for good if the user may not read it.
func (a *Access) Reads(place string) bool {
	return (a.Live || a.lapsed) && room.MayRead(a.who, place, slices.Contains(a.Rooms, place))
}

// Joined returns the event by which the user joined a room. It is zero if they are not in it.
func (a *Access) Joined(place string) id.Event {
	if i := slices.Index(a.Rooms, place); i >= 0 {
		return a.joinedAt[i]
	}
	return id.Event{}
}

// isBeforeJoin reports whether an event happened in a room before the user joined it. Room names are reused, so such
// an event may belong to an earlier room with the same name.
func (a *Access) isBeforeJoin(e *turn.Event) bool {
	if !a.lastJoin.After(e.ID) {
		return false // fast path for nearly all events
	}
	i := slices.Index(a.Rooms, e.Place)
	return i >= 0 && a.joinedAt[i].After(e.ID)
}

// Hears reports whether the user may receive an event. Two kinds of event are allowed: events from a place that the
// user could read at the time and can still read, and events about the user that contain no message. Messages from
// before the user joined are allowed too, but the Reader drops them unless they are in the history. The ignore list
// does not apply to setting changes and the message of the day.
func (a *Access) Hears(e *turn.Event) bool {
	if len(a.profile.Ignores) > 0 && e.Kind != turn.SettingSet && e.Kind != turn.MotdSet && a.profile.Ignoring(e.Identity) {
		return false
	}
	if e.Kind == turn.Said {
		return a.Reads(e.Place)
	}
	mine := e.Identity == a.who || e.To == a.who
	switch {
	case e.Kind == turn.BotCalled:
		return mine
	case e.Place == "" || (a.Reads(e.Place) && !a.isBeforeJoin(e)):
		return true
	}
	return mine && e.Kind != turn.Amended && e.Kind != turn.Reacted && e.Kind != turn.Unreacted
}

// revalidate reports whether the cached access is still valid after a batch of events. If the access is valid, its
// cursor advances to the head of the feed. The next parameter is the cursor after the batch. revalidate does not read
// the state, because events such as messages never change a user's access.
func (a *Access) revalidate(events []turn.Event, next, head uint64) bool {
	switch {
	case !a.Live:
		return false
	case a.cursor == head:
		return true
	case a.cursor > next || next < head:
		return false
	}
	for i := range events {
		if mayChangeAccess(events[i].Kind) {
			return false
		}
	}
	a.cursor = head
	return true
}

// mayChangeAccess reports whether an event of kind k may change what a user can read. It returns false only for
// frequent kinds that are known to have no effect on access.
func mayChangeAccess(k turn.Kind) bool {
	switch k {
	case turn.Said, turn.Amended, turn.Reacted, turn.Unreacted, turn.PresenceChanged:
		return false
	}
	return true
}
