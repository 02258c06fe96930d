package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/terminal/screen"
)

// departure records which room the user left and how.
type departure struct {
	place  string
	kicked bool // the user was kicked, and has already been shown who did it
}

// joinDedupKey identifies a join so that it is shown only once. A single log entry can produce one event for the
// login and another for the room.
type joinDedupKey struct {
	index id.Index
	who   id.Identity
}

// showEvents renders a batch of events on the screen.
func (t *Timeline) showEvents(events []*turn.Event) {
	var session id.Session
	if slices.ContainsFunc(events, func(e *turn.Event) bool { return e.Kind != turn.Said }) {
		session = t.user.Seat().Holds().Session
		t.unread.dropInaccessible(&t.user.Events.Access)
	}
	for i, e := range events {
		switch e.Kind {
		case turn.Said:
			t.handleNewMessage(e)
		case turn.Amended:
			t.handleEditOrDelete(e)
		case turn.Cleared:
			t.handleBulkDelete(e)
		case turn.Forgotten, turn.RoomDeleted:
			t.handleErasure(e)
			t.showNotice(e, session)
		case turn.RoomOpened, turn.RoomHidden:
			t.refreshPrivacy()
			if e.Kind == turn.RoomOpened && e.Place == t.Place && e.Identity != t.identity() {
				t.changes.RoomBecamePublic = true
			}
			t.showNotice(e, session)
		case turn.Reacted:
			t.handleReaction(e)
		default:
			t.applyOwnProfileEvent(e)
			t.showPresenceOrRename(events, i, session)
			t.showNotice(e, session)
		}
	}
	t.screen.FlushReactions()
}

// applyOwnProfileEvent applies changes to the user's settings, nicknames and away status, which may come from any of
// their terminals.
func (t *Timeline) applyOwnProfileEvent(e *turn.Event) {
	switch mine := e.Identity == t.identity(); {
	case mine && (e.Kind == turn.IgnoresChanged || (e.Kind == turn.ProfileChanged && (e.Key == string(profile.Keywords) || room.Valid(e.Key)))):
		t.LoadPrefs()
		t.invalidateUnread()
	case mine && (e.Kind == turn.ProfileChanged || e.Kind == turn.RoomParted): // Leaving a room resets its notification level.
		t.LoadPrefs()
	case mine && (e.Kind == turn.Granted || e.Kind == turn.Freed):
		t.cachedRuleNick = "" // Rebuild the mention rule, because it covers every nickname that the user owns.
	case mine && (e.Kind == turn.PresenceChanged || e.Kind == turn.Attached || e.Kind == turn.Detached),
		e.Kind == turn.NodeDown, e.Kind == turn.SettingSet && e.Key == string(setting.IdleAway):
		t.changes.Presence = true
	}
}

// showPresenceOrRename shows events[i] if it is a join, a leave or a rename. session is this terminal's session. The
// feed reader delivers such events for other users only if they are announced in the current place.
func (t *Timeline) showPresenceOrRename(events []*turn.Event, i int, session id.Session) {
	e := events[i]
	mine := e.Identity == t.identity()
	if mine && (e.Kind == turn.Attached || e.Kind == turn.Granted) {
		t.host.View(func(st *fsm.State) { t.terminals.recordScriptAndBotSessions(st, e.Identity) })
	}
	if mine && (e.Kind == turn.RoomJoined || e.Kind == turn.RoomParted) {
		t.unread.applyMembershipChange(e, t.Place)
	}
	switch e.Kind {
	case turn.RoomJoined:
		t.showPresence(e, screen.Joined)
	case turn.Granted:
		if !isPartOfRename(events[i:], e) {
			t.showPresence(e, screen.CameOnline)
		}
	case turn.Freed, turn.Graced:
		t.showPresence(e, screen.WentOffline)
	case turn.Reserved:
		// The end of the grace period is no news if the user keeps the nickname. A program needs it to track who is here.
		if e.Cause != turn.GraceOver || !t.screen.Kind.IsTerminal() {
			t.showPresence(e, screen.WentOffline)
		}
	case turn.RoomParted:
		if e.Cause == 0 { // A forced removal is shown by showNotice.
			t.showPresence(e, screen.Left)
		}
		if mine {
			t.lastDeparture = departure{e.Place, e.Cause != 0}
		}
	case turn.Renamed:
		switch {
		case e.Cause == turn.Moved && mine && e.Session == session:
			t.screen.ShowSystem(t.screen.Text("An operator has renamed you: you are %s now.", e.Nick), true)
		case e.Cause == turn.Moved && (mine || isDuplicateRename(events[:i], e)): // The rename produces one event per session of the user, and is shown only once.
		case !mine || (e.Session != session && t.With == ""):
			t.screen.ShowSystemAt(e.Wall, t.renameNotice(e), false)
		}
		if e.Key == t.user.Nick().Key && e.Session != session {
			t.user.SetNick(t.user.Nick()) // The spelling of the nickname may have changed.
		}
	case turn.Attached:
		switch {
		case e.Cause == turn.ForCommand, t.terminals.programs[e.Session]:
		case mine && e.Session != session:
			t.screen.ShowSystem(t.terminals.terminalReconnectedNotice(t.screen.Prefs.Lang, e), false)
		case !isPartOfRename(events[i:], e):
			t.showPresence(e, screen.CameOnline)
		}
	case turn.NodeDown:
		t.terminals.recordNodeDown(e)
	case turn.Detached:
		switch {
		case !mine:
			t.showPresence(e, screen.WentOffline)
		case e.Session == session:
		case t.terminals.programs[e.Session]:
			delete(t.terminals.programs, e.Session)
		case slices.Contains(t.OwnSessions, e.Session):
			t.changes.PreviousSessionEnded = true
		case e.By == record.ByMove:
			t.screen.ShowSystem(t.terminals.terminalMovedNotice(t.screen.Prefs.Lang, e), false)
		case e.Cause == turn.NodeExpired:
			t.screen.ShowSystem(t.terminals.terminalLostNotice(t.screen.Prefs.Lang, e, session), false)
		}
	}
}

// showNotice shows the notice for an administrative change to a room, a user or a key.
func (t *Timeline) showNotice(e *turn.Event, session id.Session) {
	mine := e.Identity == t.identity()
	switch {
	case e.Kind == turn.KeyAdded || e.Kind == turn.KeyRemoved:
		t.screen.ShowSystem(t.user.Texts().KeyNotice(e, session), true)
		return
	case e.Kind == turn.ProfileChanged && mine && e.Key == string(profile.Push):
		t.screen.ShowSystem(t.pushRenewal(), true)
		return
	case e.Kind == turn.TopicSet && e.Place == t.Place:
		t.Printed.recordTopicIfChanged(e.Text)
	case e.Kind == turn.RoomParted && mine && e.Cause != 0:
		t.bannedRooms[e.Place] = e.Cause == turn.WasBanned
	case e.Kind == turn.Unbanned && mine:
		if !t.bannedRooms[e.Place] {
			return // do not report the lifting of a ban that the user did not know about
		}
		delete(t.bannedRooms, e.Place)
	}
	t.screen.ShowSystem(t.user.Texts().Notice(e, t.Place, t.screen.Prefs.Profile), mine)
}

func (t *Timeline) showPresence(e *turn.Event, m screen.PresenceChange) {
	if !t.screen.Kind.IsTerminal() && (m == screen.Joined || m == screen.CameOnline) { // A terminal merges the two events itself.
		now := joinDedupKey{e.ID.Index, e.Identity}
		if t.lastJoin == now {
			return
		}
		t.lastJoin = now
	}
	if e.Identity != t.identity() {
		t.screen.ShowPresence(e.Identity, e.Nick, e.Wall, m)
	}
}

// ExplainLostAccess explains why the user is no longer in a room. It returns "" if the reason has already been shown.
func (t *Timeline) ExplainLostAccess(place string) string {
	if t.lastDeparture == (departure{place, true}) {
		return ""
	}
	return t.user.Texts().RoomClosed(place, t.lastDeparture.place == place)
}

// isPartOfRename reports whether e belongs to a rename of its session. events must start with e.
func isPartOfRename(events []*turn.Event, e *turn.Event) bool {
	return slices.ContainsFunc(events, func(o *turn.Event) bool {
		return o.Kind == turn.Renamed && o.ID.Index == e.ID.Index && o.Session == e.Session
	})
}

// isDuplicateRename reports whether an earlier event describes the same rename as e, for another session of the same
// user.
func isDuplicateRename(before []*turn.Event, e *turn.Event) bool {
	return slices.ContainsFunc(before, func(b *turn.Event) bool {
		return b.Kind == turn.Renamed && b.ID.Index == e.ID.Index && b.Identity == e.Identity && b.Nick == e.Nick
	})
}

// renameNotice returns the notice that a user has changed their nickname. The wording differs if they still use the
// old nickname on another terminal.
func (t *Timeline) renameNotice(e *turn.Event) string {
	stillUsesOld := false
	t.host.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(e.Identity) {
			if n := st.Lease().Nick(key); n.Display == e.Old && key != e.Key && len(terminalSessions(st, n.Live)) > 0 {
				stillUsesOld = true
			}
		}
	})
	if stillUsesOld {
		return t.screen.Text("%s is now %s too", e.Old, e.Nick)
	}
	return t.screen.Text("%s is now %s", e.Old, e.Nick)
}
