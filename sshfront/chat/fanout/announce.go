package fanout

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/ownerlog"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// maxAnnouncedRoomSize is the size of the largest room in which joins and leaves are announced.
const maxAnnouncedRoomSize = 200

// appendPresenceGroups appends the groups of terminals that should be shown the join, leave or rename in e. Muted
// users are not announced, because they could evade the mute by putting text in their nickname. In a direct
// conversation, only a cluster-wide mute suppresses the announcement, because the other user has chosen to view that
// conversation.
func appendPresenceGroups(to []subscriberGroup, view func(func(*fsm.State)), e *turn.Event) []subscriberGroup {
	view(func(st *fsm.State) {
		if !isVisiblePresenceChange(st, e) {
			return
		}
		rooms := []string{e.Place}
		if e.Place == "" {
			rooms = st.Rooms().OfUser(e.Identity)
			if !st.CannotPost("", e.Identity) {
				to = append(to, subscriberGroup{groupScreen, string(e.Identity)})
			}
		}
		for _, name := range rooms {
			if ShouldAnnounce(st, name, e.Identity) {
				to = append(to, subscriberGroup{groupScreen, name})
			}
		}
	})
	return to
}

// ShouldAnnounce reports whether a user's joins, leaves and renames are announced in a room. They are not if the room is
// large, or if the user may not write in it.
//
// A room's size is the smaller of its members and the cluster's sessions, because members may be offline. Both numbers
// are known without counting, and are the same on every node.
func ShouldAnnounce(st *fsm.State, room string, who id.Identity) bool {
	_, sessions := st.Lease().Counts()
	return min(st.Rooms().Size(room), sessions) <= maxAnnouncedRoomSize && !st.CannotPost(room, who)
}

// isVisiblePresenceChange reports whether other users see e as a join, leave or rename. Logins and logouts are
// announced as if the user's exec commands did not exist, see lookup.Connected.
func isVisiblePresenceChange(st *fsm.State, e *turn.Event) bool {
	switch e.Kind {
	case turn.RoomJoined, turn.Renamed:
		return true
	case turn.RoomParted:
		return e.Cause == 0 && e.Nick != "" // an empty nickname means that a long-absent user was purged
	case turn.Granted:
		return e.Cause == turn.WasFree || e.Cause == turn.WasReserved
	case turn.Attached:
		return isAnnouncedLogin(st, e)
	}
	return isAnnouncedLogout(st, e)
}

// isAnnouncedLogin reports whether to announce the login of a user who already owns their nickname. The login is
// announced if the user had quit. It is also announced if only exec commands have held the nickname for longer than
// the grace period.
func isAnnouncedLogin(st *fsm.State, e *turn.Event) bool {
	if e.Cause == turn.ForCommand {
		return false
	}
	switch was := lastPresenceChangeBefore(st, e.Key, e.ID); {
	case was.Kind == turn.Graced && was.Cause == turn.Quit:
		return true
	case was.Kind == turn.Graced || was.Kind == turn.Detached:
		return (was.Cause == turn.Quit || e.At.Sub(was.At) > st.Settings().Span(setting.LeaseGrace)) && !wasAlreadyConnected(st, e)
	}
	return false
}

// wasAlreadyConnected reports whether the user in login event e has another session that started no later than that
// login.
func wasAlreadyConnected(st *fsm.State, e *turn.Event) bool {
	return slices.ContainsFunc(st.Lease().Connections(st.Lease().SessionsOf(e.Identity)), func(sid id.Session) bool {
		session, _ := st.Lease().Session(sid)
		return sid != e.Session && session.Since <= e.At
	})
}

// isAnnouncedLogout reports whether the end of a session, or the release or expiry of a nickname, is announced. A
// /quit is announced immediately. A lost connection is announced when the nickname's grace period ends.
func isAnnouncedLogout(st *fsm.State, e *turn.Event) bool {
	switch {
	case !mayBeAnnouncedLogout(e) || st.Lease().Present(e.Identity):
		return false
	case e.Kind == turn.Detached: // no further event follows if an exec command still holds the nickname
		return LastPresenceChange(st, e.Key).ID == e.ID
	case e.Cause == turn.GraceOver:
		was := lastPresenceChangeBefore(st, e.Key, e.ID)
		return was.Cause != turn.Quit && was.Cause != turn.Nick
	}
	return true
}

func mayBeAnnouncedLogout(e *turn.Event) bool {
	switch {
	case e.Kind == turn.Detached:
		return e.Cause == turn.Quit
	case e.Identity.Guest():
		return e.Cause != turn.Nick && e.Cause != turn.Moved
	}
	return e.Cause == turn.Quit || e.Cause == turn.GraceOver || (e.Cause == turn.ByOperator && e.Kind == turn.Freed)
}

// LastPresenceChange returns the newest entry in a nickname's owner log that was not caused by an exec command, or
// zero if there is none. An owner who has only run exec commands is treated as having quit.
func LastPresenceChange(st *fsm.State, key string) ownerlog.Entry {
	return lastPresenceChangeBefore(st, key, id.Event{Index: st.Applied() + 1})
}

// lastPresenceChangeBefore returns the newest entry in a nickname's owner log that precedes the given event and was
// not caused by an exec command.
func lastPresenceChangeBefore(st *fsm.State, key string, before id.Event) (last ownerlog.Entry) {
	var commands []id.Session
	ofCommand := false
	for _, was := range st.OwnerLog().OfNick(key) {
		if !before.After(was.ID) {
			break
		}
		if was.Cause == turn.ForCommand && (was.Kind == turn.Attached || was.Kind == turn.Granted) {
			commands = append(commands, was.Session)
		}
		if was.Kind != turn.Graced || was.Cause == turn.ForCommand { // other Graced entries have the same cause as the preceding entry
			ofCommand = was.Cause == turn.ForCommand || slices.Contains(commands, was.Session)
		}
		switch {
		case was.Kind == turn.Registered || was.Kind == turn.NotRegistered:
		case !ofCommand:
			last = was
		case was.Kind == turn.Granted || last.Kind == 0:
			last = ownerlog.Entry{Kind: turn.Detached, Cause: turn.Quit}
		}
	}
	return last
}
