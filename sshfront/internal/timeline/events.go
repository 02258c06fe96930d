package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/texts"
)

// departure is the last event by which the user left a room.
type departure struct {
	place  string
	kicked bool // the event was shown, with who did it
}

// join identifies a user who came. One entry can have an event for the login and one for the room.
type join struct {
	index id.Index
	who   id.Identity
}

// show turns events into lines.
func (t *Timeline) show(events []*turn.Event) {
	var session id.Session
	if slices.ContainsFunc(events, func(e *turn.Event) bool { return e.Kind != turn.Said }) {
		session = t.user.Seat().Holds().Session
		t.unread.forgetClosed(&t.user.Access)
	}
	for i, e := range events {
		switch e.Kind {
		case turn.Said:
			t.said(e)
		case turn.Amended:
			t.amended(e)
		case turn.Cleared:
			t.cleared(e)
		case turn.Forgotten, turn.RoomDeleted:
			t.erased(e)
			t.showNotice(e, session)
		case turn.RoomOpened:
			t.changes.Opened = t.changes.Opened || e.Place == t.Place
			t.showNotice(e, session)
		case turn.Reacted:
			t.reacted(e)
		default:
			t.followOwn(e)
			t.showMove(events, i, session)
			t.showNotice(e, session)
		}
	}
	t.screen.FinishReactions()
}

// followOwn follows what the user has done at any of their terminals: their settings, and
// whether they are away.
func (t *Timeline) followOwn(e *turn.Event) {
	switch mine := e.Identity == t.who(); {
	case mine && (e.Kind == turn.IgnoresChanged || (e.Kind == turn.ProfileChanged && (e.Key == string(profile.Keywords) || room.Valid(e.Key)))):
		t.LoadPrefs()
		t.recount()
	case mine && (e.Kind == turn.ProfileChanged || e.Kind == turn.RoomParted): // the level of a room ends with the membership
		t.LoadPrefs()
	case mine && (e.Kind == turn.Granted || e.Kind == turn.Freed):
		t.meantFor = "" // each name that the user owns mentions them
	case mine && (e.Kind == turn.PresenceChanged || e.Kind == turn.Attached || e.Kind == turn.Detached),
		e.Kind == turn.NodeDown, e.Kind == turn.SettingSet && e.Key == string(setting.IdleAway):
		t.changes.Presence = true
	}
}

// showMove shows event i if a user came, left or changed their name by it. session is this
// terminal's. The reader passes such an event of another user only if it is announced in the place.
func (t *Timeline) showMove(events []*turn.Event, i int, session id.Session) {
	e := events[i]
	mine := e.Identity == t.who()
	if mine && (e.Kind == turn.Attached || e.Kind == turn.Granted) {
		t.host.View(func(st *fsm.State) { t.terminals.findPrograms(st, e.Identity) })
	}
	if mine && (e.Kind == turn.RoomJoined || e.Kind == turn.RoomParted) {
		t.unread.follow(e, t.Place)
	}
	switch e.Kind {
	case turn.Granted, turn.RoomJoined:
		t.showPresence(e, screen.Joined)
	case turn.Freed, turn.Reserved, turn.Graced:
		t.showPresence(e, screen.Left)
	case turn.RoomParted:
		if e.Why == 0 { // else it has a notice
			t.showPresence(e, screen.Left)
		}
		if mine {
			t.left = departure{e.Place, e.Why != 0}
		}
	case turn.Renamed:
		switch {
		case e.Why == turn.Moved && mine && e.Session == session:
			t.screen.System(t.screen.Text("An operator has renamed you: you are %s now.", e.Nick), true)
		case e.Why == turn.Moved && (mine || renamedBefore(events[:i], e)): // there is one event for each of their sessions
		case !mine || (e.Session != session && t.With == ""):
			t.screen.SystemAt(e.Wall, t.renamed(e), false)
		}
		if e.Key == t.user.Name().Key && e.Session != session {
			t.user.SetName(t.user.Name()) // it may be spelt another way
		}
	case turn.Attached:
		switch {
		case e.Why == turn.ForCommand, t.terminals.programs[e.Session]:
		case mine && e.Session != session:
			t.screen.System(t.terminals.found(t.screen.Prefs.Lang, e), false)
		case !renames(events[i:], e):
			t.showPresence(e, screen.Joined)
		}
	case turn.NodeDown:
		t.terminals.nodeDown(e)
	case turn.Detached:
		switch {
		case !mine:
			t.showPresence(e, screen.Left)
		case e.Session == session:
		case t.terminals.programs[e.Session]:
			delete(t.terminals.programs, e.Session)
		case slices.Contains(t.Earlier, e.Session):
			t.changes.EarlierEnded = true
		case e.Why == turn.NodeExpired:
			t.screen.System(t.terminals.lost(t.screen.Prefs.Lang, e, session), false)
		}
	}
}

// showNotice shows an event if it is a decision about a room, a user or a key.
func (t *Timeline) showNotice(e *turn.Event, session id.Session) {
	mine := e.Identity == t.who()
	switch {
	case e.Kind == turn.KeyAdded || e.Kind == turn.KeyRemoved:
		t.screen.System(t.user.Texts().KeyNotice(e, session), true)
		return
	case e.Kind == turn.TopicSet && e.Place == t.Place:
		t.Printed.setTopic(e.Text)
	case e.Kind == turn.RoomParted && mine && e.Why != 0:
		t.barred[e.Place] = e.Why == turn.Barred
	case e.Kind == turn.Unbanned && mine:
		if !t.barred[e.Place] {
			return // the user did not know of the ban
		}
		delete(t.barred, e.Place)
	}
	t.screen.System(t.user.Texts().Notice(e, t.Place, t.screen.Prefs.Row), mine)
}

func (t *Timeline) showPresence(e *turn.Event, m screen.Move) {
	if m == screen.Joined {
		now := join{e.ID.Index, e.Identity}
		if t.joined == now {
			return
		}
		t.joined = now
	}
	if e.Identity != t.who() {
		t.screen.Presence(e.Identity, e.Nick, e.Wall, m)
	}
}

// WhyClosed says why the user is not in a room any more, or "" if an event has shown it.
func (t *Timeline) WhyClosed(place string) string {
	if t.left == (departure{place, true}) {
		return ""
	}
	return t.user.Texts().RoomClosed(place, t.left.place == place)
}

// renames reports whether a session comes to a name by /nick. events begin with e.
func renames(events []*turn.Event, e *turn.Event) bool {
	return slices.ContainsFunc(events, func(o *turn.Event) bool {
		return o.Kind == turn.Renamed && o.ID.Index == e.ID.Index && o.Session == e.Session
	})
}

// renamedBefore reports whether an event before e is of the same renaming, at another session of
// the same user.
func renamedBefore(before []*turn.Event, e *turn.Event) bool {
	return slices.ContainsFunc(before, func(b *turn.Event) bool {
		return b.Kind == turn.Renamed && b.ID.Index == e.ID.Index && b.Identity == e.Identity && b.Nick == e.Nick
	})
}

// renamed says that a user has changed their name at one terminal. They may keep the old one at another.
func (t *Timeline) renamed(e *turn.Event) string {
	keeps := false
	t.host.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(e.Identity) {
			if n := st.Lease().Name(key); n.Display == e.Old && key != e.Key && len(texts.Terminals(st, n.Live)) > 0 {
				keeps = true
			}
		}
	})
	if keeps {
		return t.screen.Text("%s is now %s too", e.Old, e.Nick)
	}
	return t.screen.Text("%s is now %s", e.Old, e.Nick)
}
