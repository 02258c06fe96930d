package host

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/ownerlog"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// maxAnnounced is the size of the largest room whose terminals are shown who comes and goes.
const maxAnnounced = 200

// appendAnnounced appends the terminals that are shown that a user came, left or changed their name by an event.
// A muted user is not announced, because they could talk through their name. In a conversation only a mute in the
// cluster counts, because the other user has chosen to look at it.
func appendAnnounced(to []group, view func(func(*fsm.State)), e *turn.Event) []group {
	view(func(st *fsm.State) {
		if !changesPresence(st, e) {
			return
		}
		rooms := []string{e.Place}
		if e.Place == "" {
			rooms = st.Rooms().Of(e.Identity)
			if !st.Muted("", e.Identity) {
				to = append(to, group{ofScreen, string(e.Identity)})
			}
		}
		for _, name := range rooms {
			if Announces(st, name, e.Identity) {
				to = append(to, group{ofScreen, name})
			}
		}
	})
	return to
}

// Announces reports whether a room shows that a user comes, leaves or changes their name.
func Announces(st *fsm.State, room string, who id.Identity) bool {
	_, sessions := st.Lease().Counts() // members stay in a room when they log out
	return min(st.Rooms().Size(room), sessions) <= maxAnnounced && !st.Muted(room, who)
}

// changesPresence reports whether other users see a change by an event. Logins and logouts are announced as if the
// user's commands did not exist: see online.Connected.
func changesPresence(st *fsm.State, e *turn.Event) bool {
	switch e.Kind {
	case turn.RoomJoined, turn.Renamed:
		return true
	case turn.RoomParted:
		return e.Why == 0 && e.Nick != "" // without a name, it is a user forgotten long after they left
	case turn.Granted:
		return e.Why == turn.WasFree || e.Why == turn.WasReserved
	case turn.Attached:
		return beginsPresence(st, e)
	}
	return endsPresence(st, e)
}

// beginsPresence reports whether a new session on a name is announced. It is if its owner has quit, or
// has been gone for longer than a grace period while commands kept the name.
func beginsPresence(st *fsm.State, e *turn.Event) bool {
	if e.Why == turn.ForCommand {
		return false
	}
	switch was := lastVisit(st, e.Key, e.ID); {
	case was.Kind == turn.Graced && was.Why == turn.Quit:
		return true
	case was.Kind == turn.Graced || was.Kind == turn.Detached:
		return (was.Why == turn.Quit || e.At.Sub(was.At) > st.Settings().Span(setting.LeaseGrace)) && !connectedBefore(st, e)
	}
	return false
}

// connectedBefore reports whether the user of a login has another session that is not newer.
func connectedBefore(st *fsm.State, e *turn.Event) bool {
	return slices.ContainsFunc(st.Lease().Connections(st.Lease().Of(e.Identity)), func(sid id.Session) bool {
		row, _ := st.Lease().Session(sid)
		return sid != e.Session && row.Since <= e.At
	})
}

// endsPresence reports whether the end of a session or of a name's hold is announced. A /quit is
// announced at once, and a lost connection when the name's grace period is over.
func endsPresence(st *fsm.State, e *turn.Event) bool {
	switch {
	case !mayEndPresence(e) || st.Lease().Present(e.Identity):
		return false
	case e.Kind == turn.Detached: // no further event follows if a command keeps the name
		return LastVisit(st, e.Key).ID == e.ID
	case e.Why == turn.GraceOver:
		was := lastVisit(st, e.Key, e.ID)
		return was.Why != turn.Quit && was.Why != turn.Nick
	}
	return true
}

func mayEndPresence(e *turn.Event) bool {
	switch {
	case e.Kind == turn.Detached:
		return e.Why == turn.Quit
	case e.Identity.Guest():
		return e.Why != turn.Nick && e.Why != turn.Moved
	}
	return e.Why == turn.Quit || e.Why == turn.GraceOver || (e.Why == turn.ByOperator && e.Kind == turn.Freed)
}

// LastVisit returns the newest change of a name that no command has caused, or zero if none is known.
// An owner who has had only commands counts as one who has quit.
func LastVisit(st *fsm.State, key string) ownerlog.Entry {
	return lastVisit(st, key, id.Event{Index: st.Applied() + 1})
}

// lastVisit is LastVisit as of just before an event.
func lastVisit(st *fsm.State, key string, before id.Event) (last ownerlog.Entry) {
	var commands []id.Session
	ofCommand := false
	for _, was := range st.OwnerLog().Of(key) {
		if !before.After(was.ID) {
			break
		}
		if was.Why == turn.ForCommand && (was.Kind == turn.Attached || was.Kind == turn.Granted) {
			commands = append(commands, was.Session)
		}
		if was.Kind != turn.Graced || was.Why == turn.ForCommand { // else it belongs to the entry before it
			ofCommand = was.Why == turn.ForCommand || slices.Contains(commands, was.Session)
		}
		switch {
		case was.Kind == turn.Registered || was.Kind == turn.NotRegistered:
		case !ofCommand:
			last = was
		case was.Kind == turn.Granted || last.Kind == 0:
			last = ownerlog.Entry{Kind: turn.Detached, Why: turn.Quit}
		}
	}
	return last
}
