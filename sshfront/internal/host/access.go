package host

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/ops"
)

// Reads reports whether the client may read a place, by the state st: a room that its user is in, or
// a conversation of its user. NotAllowed reports whether it may still be here.
func (c *Client) Reads(st *fsm.State, place string) bool {
	return room.MayRead(c.who, place, st.Rooms().In(place, c.who))
}

// Access caches the places that the newest applied state lets a session read and write.
// Events cannot decide that, because many come at once when a node has fallen behind, and some
// never come.
type Access struct {
	Live  bool     // the state has the session, and still lets its user in
	Rooms []string // that the user is in

	at      uint64 // the cursor of the feed that fits the state
	who     id.Identity
	since   []id.Event  // when the user joined each of Rooms
	newest  id.Event    // the last of since
	profile profile.Row // has the users whom they ignore
}

// load takes the access of a client with a session from a state.
func (a *Access) load(st *fsm.State, c *Client, session id.Session) {
	v := c.judge(st)
	_, exists := st.Lease().Session(session)
	a.Live = exists && v.stays() && v.who == c.who
	a.at = c.host.Cluster.Feed().Head()
	a.who = c.who
	a.profile = st.Profiles().Of(c.who)
	if rooms := st.Rooms().Of(c.who); !slices.Equal(rooms, a.Rooms) {
		a.Rooms = slices.Clone(rooms)
	}
	a.since, a.newest = a.since[:0], id.Event{}
	for _, name := range a.Rooms {
		joined := ops.Joined(st, name, c.who)
		a.since = append(a.since, joined)
		if joined.After(a.newest) {
			a.newest = joined
		}
	}
}

// Reads reports whether the user may read a place.
func (a *Access) Reads(place string) bool {
	return a.Live && room.MayRead(a.who, place, slices.Contains(a.Rooms, place))
}

// Joined returns the event by which the user joined a room. It is zero if they are not in it.
func (a *Access) Joined(place string) id.Event {
	if i := slices.Index(a.Rooms, place); i >= 0 {
		return a.since[i]
	}
	return id.Event{}
}

// beforeJoining reports whether an event is of a room that the user has joined only after it. Names
// are used again, so it may be of another room.
func (a *Access) beforeJoining(e *turn.Event) bool {
	if !a.newest.After(e.ID) {
		return false // so it is with nearly all events
	}
	i := slices.Index(a.Rooms, e.Place)
	return i >= 0 && a.since[i].After(e.ID)
}

// Hears reports whether the user gets an event: it happened where they could read and still can,
// or it is about them and contains no message. A message from before they joined passes, and the
// Reader drops it unless the history has it. Settings and the message of the day cannot be ignored.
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
	case e.Place == "" || (a.Reads(e.Place) && !a.beforeJoining(e)):
		return true
	}
	return mine && e.Kind != turn.Amended && e.Kind != turn.Reacted && e.Kind != turn.Unreacted
}

// covers reports whether the access is still right after events, the last of which is before the
// cursor next. It does not look at the state, because messages change no user's access.
func (a *Access) covers(events []turn.Event, next, head uint64) bool {
	switch {
	case !a.Live:
		return false
	case a.at == head:
		return true
	case a.at > next || next < head:
		return false
	}
	for i := range events {
		if changesAccess(events[i].Kind) {
			return false
		}
	}
	a.at = head
	return true
}

// changesAccess reports whether an event of a kind may change what a user can read. It is false
// only for kinds that are frequent and surely do not.
func changesAccess(k turn.Kind) bool {
	switch k {
	case turn.Said, turn.Amended, turn.Reacted, turn.Unreacted, turn.PresenceChanged:
		return false
	}
	return true
}
