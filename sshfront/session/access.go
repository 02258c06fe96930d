package session

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// access is what the newest applied state lets a session read, and so where its user may
// speak. The session asks it before it shows or sends anything. Events do not tell that,
// because many come at once when a node has fallen behind, and some never come.
type access struct {
	at    uint64 // the feed's cursor when the state was looked at
	who   id.Identity
	live  bool     // the state has the session, and still lets its user in
	rooms []string // that the user is in
}

// reads reports whether the user may read a place.
func (a *access) reads(place string) bool {
	if one, other, two := room.Partners(place); two {
		return a.live && (one == a.who || other == a.who)
	}
	return a.live && slices.Contains(a.rooms, place)
}

// covers reports whether access is still right after events, the last of which is before the
// cursor next. It does not look at the state, because messages change nobody's access.
func (a *access) covers(events []turn.Event, next, head uint64) bool {
	switch {
	case !a.live:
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

// hears reports whether the user is told of an event: it happened where they may read, or it
// is about them and does not contain a message.
func (a *access) hears(e *turn.Event) bool {
	switch {
	case e.Place == "" || a.reads(e.Place):
		return true
	case e.Kind == turn.Said || e.Kind == turn.Amended || e.Kind == turn.Reacted:
		return false
	}
	return e.Identity == a.who || e.To == a.who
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

// lookAtAccess takes access from the newest applied state.
func (s *Session) lookAtAccess() {
	s.access.look(s.client, s.seat)
	s.host.audience.listen(&s.view.listener, s.access.who, s.access.rooms)
	s.unread.forgetClosed(&s.access)
}

// look takes access of a client on a seat from the newest applied state.
func (a *access) look(c *Client, seat Seat) {
	session := seat.Holds().Session
	var networks *ban.Networks
	c.host.View(func(st *fsm.State) {
		a.at, a.who = c.host.Cluster.Feed().Head(), c.who
		who, admitted := st.Keys().Who(c.key)
		_, exists := st.Lease().Session(session)
		a.live = exists && admitted && who == a.who
		if rooms := st.Rooms().Of(a.who); !slices.Equal(rooms, a.rooms) {
			a.rooms = slices.Clone(rooms)
		}
		networks = st.Bans().Networks()
	})
	if a.live && networks != nil && len(networks.List) > 0 { // else a ban has ended the session in the state
		a.live = c.Banned() == ""
	}
}

// maySpeak makes the session follow the newest applied state, and reports whether its user may
// speak where they are. If not, they are in another place afterwards or their session has
// ended, at the latest when the command under way is answered.
func (s *Session) maySpeak() bool {
	place := s.view.place
	s.lookAtAccess()
	s.followState()
	return s.me.Key != "" && s.view.place == place && s.access.reads(place)
}

// followState ends the session, or goes to another place, if access says so. It waits for the
// answer to a command under way, which may do the same.
func (s *Session) followState() {
	switch a := &s.access; {
	case s.me.Key == "" || s.input.busy || s.over != nil && s.over.why != inputEnds:
	case !a.live:
		s.endedInState()
	case !a.reads(s.view.place):
		s.leaveClosed()
	}
}

// endedInState ends the session if the state tells who ended it, and reports whether it does.
// Otherwise the node has lost its lease and attaches the session again. Nothing is shown until
// then.
func (s *Session) endedInState() (known bool) {
	var owner id.Identity
	var why turn.Why
	admitted := false
	s.host.View(func(st *fsm.State) {
		owner, admitted = st.Keys().Who(s.client.key)
		why = endOf(st, s.client.who, s.seat.Holds().Session, s.me.Key)
	})
	switch {
	case !admitted:
		s.ended(turn.KeyGone)
	case owner != s.client.who:
		s.become()
	case why == turn.GaveWay || why == turn.ByOperator || why == turn.Barred:
		s.ended(why)
	default:
		s.putOut(s.client.Banned())
		return s.over != nil
	}
	return true
}

// endedMeanwhile is endedInState for a session that may still exist.
func (s *Session) endedMeanwhile() bool {
	s.lookAtAccess()
	return !s.access.live && s.me.Key != "" && s.endedInState()
}

// endOf returns why a session of who has ended, or zero if the state does not remember. name is
// the last name that it was seen with. An operator may have renamed it since.
func endOf(st *fsm.State, who id.Identity, session id.Session, name string) turn.Why {
	for _, key := range append([]string{name}, st.Lease().Owned(who)...) {
		for _, e := range slices.Backward(st.OwnerLog().Of(key)) {
			if e.Kind == turn.Detached && e.Session == session {
				return e.Why
			}
		}
	}
	return 0
}

// leaveClosed goes to another room, because the user may not read this one any more.
func (s *Session) leaveClosed() {
	place := s.view.place
	s.catchUp(s.view.feed.Head()) // it may tell why
	if len(s.access.rooms) == 0 || !s.access.live || s.access.reads(place) {
		return
	}
	if text := s.reasons().roomClosed(place, s.view.left); text != "" {
		s.screen.answer(text)
	}
	s.input.setAside(s.view.title())
	to := s.access.rooms[0]
	if slices.Contains(s.access.rooms, room.Lobby) {
		to = room.Lobby
	}
	s.enter(to, "")
}

// departure is the last event that told the user of leaving a room.
type departure struct {
	place string
	told  bool // they were told who did it
}
