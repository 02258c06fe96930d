package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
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
	var present map[id.Identity]bool
	if slices.ContainsFunc(events, func(e *turn.Event) bool { return e.Kind != turn.Said }) {
		session, present = t.user.Seat().Holds().Session, t.present(events)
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
		case turn.Reacted:
			t.reacted(e)
		default:
			t.followOwn(e)
			t.showMove(events, i, session, present[e.Identity])
			t.showNotice(e, session)
		}
	}
	t.screen.FinishReactions()
}

// followOwn follows what the user has done at any of their terminals: their settings, and
// whether they are away.
func (t *Timeline) followOwn(e *turn.Event) {
	switch mine := e.Identity == t.who(); {
	case mine && e.Kind == turn.ProfileChanged:
		t.LoadPrefs()
	case mine && e.Kind == turn.IgnoresChanged:
		t.LoadPrefs()
		t.recount()
	case mine && (e.Kind == turn.PresenceChanged || e.Kind == turn.Attached || e.Kind == turn.Detached),
		e.Kind == turn.NodeDown, e.Kind == turn.SettingSet && e.Key == string(setting.IdleAway):
		t.changes.Presence = true
	}
}

// showMove shows event i if a user came, left or changed their name by it. session is this
// terminal's, and present reports that the user of the event is in its place.
func (t *Timeline) showMove(events []*turn.Event, i int, session id.Session, present bool) {
	e := events[i]
	mine, here := e.Identity == t.who(), e.Place == t.Place
	if mine && (e.Kind == turn.Attached || e.Kind == turn.Granted) {
		t.host.View(func(st *fsm.State) { t.terminals.findPrograms(st, e.Identity) })
	}
	switch e.Kind {
	case turn.Granted:
		if (e.Why == turn.WasFree || e.Why == turn.WasReserved) && present {
			t.showPresence(e, screen.Joined)
		}
	case turn.RoomJoined:
		t.unread.follow(e, t.Place)
		if here {
			t.showPresence(e, screen.Joined)
		}
	case turn.Freed, turn.Reserved, turn.Graced:
		if host.EndsPresence(e) && present && !online(t.host, e.Identity) && !host.LeftEarlier(t.host.View, e) {
			t.showPresence(e, screen.Left)
		}
	case turn.RoomParted:
		t.unread.follow(e, t.Place)
		if here && e.Why == 0 && e.Nick != "" { // else it has a notice, or it is a user forgotten long after they left
			t.showPresence(e, screen.Left)
		}
		if mine {
			t.left = departure{e.Place, e.Why != 0}
		}
	case turn.Renamed:
		switch {
		case e.Why == turn.Moved && mine && e.Session == session:
			t.screen.System("An operator has renamed you: you are "+e.Nick+" now.", true)
		case e.Why == turn.Moved && (mine || renamedBefore(events[:i], e)): // there is one event for each of their sessions
		case present && e.Session != session && (mine || !t.muted(e.Identity)):
			t.screen.SystemAt(e.Wall, e.Old+" is now "+e.Nick+too(t.host, e), false)
		}
		if e.Key == t.user.Name().Key && e.Session != session {
			t.user.SetName(t.user.Name()) // it may be spelt another way
		}
	case turn.Attached:
		switch {
		case e.Why == turn.ForCommand, t.terminals.programs[e.Session]:
		case mine && e.Session != session:
			t.screen.System(t.terminals.found(e), false)
		case present && host.BeginsPresence(t.host.View, e) && !renames(events[i:], e):
			t.showPresence(e, screen.Joined)
		}
	case turn.NodeDown:
		t.terminals.nodeDown(e)
	case turn.Detached:
		switch {
		case !mine || e.Session == session:
		case t.terminals.programs[e.Session]:
			delete(t.terminals.programs, e.Session)
		case slices.Contains(t.Earlier, e.Session):
			t.changes.EarlierEnded = true
		case e.Why == turn.NodeExpired:
			t.screen.System(t.terminals.lost(e, session), false)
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
	if e.Identity != t.who() && !t.muted(e.Identity) {
		t.screen.Presence(e.Identity, e.Nick, e.Wall, m)
	}
}

// muted reports whether a user may not write in the place. Their joins, leaves and renames are not
// shown there, because they could talk through their name. In a conversation only a mute counts,
// because the user has chosen to look at it.
func (t *Timeline) muted(who id.Identity) (is bool) {
	place := t.Place
	if _, private := chat.Partner(place, t.who()); private {
		place = ""
	}
	t.host.View(func(st *fsm.State) { is = st.Muted(place, who) })
	return is
}

// WhyClosed says why the user is not in a room any more, or "" if an event has shown it.
func (t *Timeline) WhyClosed(place string) string {
	if t.left == (departure{place, true}) {
		return ""
	}
	return t.user.Texts().RoomClosed(place, t.left.place == place)
}

// present returns which users are in the place, of those whose names change hands in events.
func (t *Timeline) present(events []*turn.Event) (in map[id.Identity]bool) {
	for _, e := range events {
		switch e.Kind {
		case turn.Granted, turn.Freed, turn.Reserved, turn.Graced, turn.Attached, turn.Renamed:
			if in == nil {
				in = map[id.Identity]bool{}
			}
			in[e.Identity] = false
		}
	}
	if in == nil {
		return nil
	}
	partner, private := chat.Partner(t.Place, t.who())
	readable := t.user.Access.Reads(t.Place)
	t.host.View(func(st *fsm.State) {
		for who := range in {
			in[who] = private && who == partner || readable && st.Rooms().In(t.Place, who)
		}
	})
	return in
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

// online reports whether a user has a session, under any name.
func online(h *host.Host, who id.Identity) (is bool) {
	h.View(func(st *fsm.State) { is = len(st.Lease().Of(who)) > 0 })
	return is
}

// too returns " too" if a user who has changed their name at one terminal keeps the old one at
// another, else "".
func too(h *host.Host, e *turn.Event) (text string) {
	h.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(e.Identity) {
			if n := st.Lease().Name(key); n.Display == e.Old && key != e.Key && len(texts.Terminals(st, n.Live)) > 0 {
				text = " too"
			}
		}
	})
	return text
}
