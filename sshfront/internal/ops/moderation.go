package ops

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// checkMeasure refuses a kick, ban or mute that is wrong in itself. removes reports that it takes the user out of the room.
func (a Actor) checkMeasure(who User, reason string, removes bool) error {
	switch {
	case who.ID == a.Who && removes:
		return refuse(fsm.BadValue, "That is you.").hint("To leave: /part")
	case who.ID == a.Who:
		return refuse(fsm.BadValue, "That is you.").hint("You cannot mute yourself.")
	case removes && a.Place == room.Lobby:
		return LobbyIsOpen()
	case len(reason) > ban.MaxReason:
		return refuse(fsm.TooLong, "A reason can have at most %d bytes.", ban.MaxReason)
	case removes:
		return cmp.Or(a.CheckNoCode(reason), a.consentToRemove(who))
	}
	return a.CheckNoCode(reason)
}

// LobbyIsOpen returns the refusal to remove a user from the lobby.
func LobbyIsOpen() error {
	return refuse(fsm.NotAllowed, "Nobody can be kept out of %s. To keep a user from writing there: /mute NAME", room.Lobby)
}

func (a Actor) notAMember(who User) error {
	return refuse(fsm.NotThere, "%s is not in %s.%s", who.Name, a.Place, a.formerNote(who))
}

// Kick removes a user from the actor's room, or withdraws their invitation.
func (a Actor) Kick(who User, reason string) (Change, error) {
	if err := a.checkMeasure(who, reason, true); err != nil {
		return Change{}, err
	}
	change := Change{Command: fsm.RoomKick{Room: a.Place, Who: who.ID, Reason: reason}.By}
	switch in, invited := a.standingOf(who); {
	case invited:
		change.Note = a.note("%s is no longer invited to %s.", who.Name, a.Place)
	case !in:
		change.Obstacle = a.notAMember(who)
	}
	return change, nil
}

// Ban bans a user from the actor's room, or mutes them there. A duration of 0 has no end.
func (a Actor) Ban(kind ban.Kind, who User, d id.Duration, reason string) (Change, error) {
	note := a.Lang.Text("%s is banned from %s %s.", who.Name, a.Place, howLong(d))
	if kind == ban.Mute {
		note = a.Lang.Text("%s is muted in %s %s.", who.Name, a.Place, howLong(d))
	}
	note += a.formerNote(who) + a.ReplacedNote(kind, who)
	change := Change{Command: fsm.RoomBan{Room: a.Place, What: kind, Who: who.ID, For: d, Reason: reason}.By, Note: func() string { return note }}
	if kind == ban.Out && who.ID.Guest() {
		change.Obstacle = refuse(fsm.NoKey, "%s is a guest, and a ban would not keep them out. Use /kick or /mute.", who.Name)
	}
	return change, a.checkMeasure(who, reason, kind == ban.Out)
}

// Unban ends a ban or a mute in the actor's room.
func (a Actor) Unban(kind ban.Kind, who User) (Change, error) {
	change := Change{Command: fsm.RoomUnban{Room: a.Place, What: kind, Who: who.ID}.By}
	everywhere := false
	a.View(func(st *fsm.State) { _, everywhere = st.Barred("", ban.Mute, who.ID) })
	switch {
	case kind == ban.Out:
		change.Note = a.note("%s is no longer banned from %s.", who.Name, a.Place)
	case everywhere:
		change.Note = a.note("%s is no longer muted in %s, but still in all rooms. Only an operator of the cluster can end that: moniker admin mute remove %s",
			who.Name, a.Place, who.Name)
	default:
		change.Note = a.note("%s is no longer muted in %s.", who.Name, a.Place)
	}
	return change, nil
}

// SetOperator makes a member an operator of the actor's room, or ends that. A deputy who is made an operator stays one when
// the others return.
func (a Actor) SetOperator(who User, on bool) (Change, error) {
	if a.Place == room.Lobby {
		return Change{}, refuse(fsm.NotAllowed, "%s is run by the operators of the cluster.", a.Place).hint("To add one: moniker admin operator add KEY")
	}
	var operators []id.Identity
	var runs, otherHasAccess bool
	a.View(func(st *fsm.State) {
		operators = slices.Clone(st.Rooms().Operators(a.Place))
		runs = slices.Contains(st.RoomOperators(a.Place), who.ID)
		otherHasAccess = slices.ContainsFunc(operators, func(other id.Identity) bool { return other != who.ID && !st.Unlisted(other) })
	})
	change := Change{Command: fsm.RoomOperator{Room: a.Place, Who: who.ID, On: on}.By}
	in, _ := a.standingOf(who)
	switch is := slices.Contains(operators, who.ID); {
	case !in:
		change.Obstacle = a.notAMember(who)
	case on && is:
		change.Needless = lang.New("%s is already an operator of %s.", who.Name, a.Place)
	case !on && !is && runs:
		change.Obstacle = refuse(fsm.LastOperator, "%s runs %s while its operators have no access. Add another operator first: /op NAME", who.Name, a.Place)
	case !on && !is:
		change.Needless = lang.New("%s is not an operator of %s.", who.Name, a.Place)
	case !on && len(operators) == 1:
		change.Obstacle = refuse(fsm.LastOperator, "%s is the only operator of %s. Add another one first: /op NAME", who.Name, a.Place)
	case !on && runs && !otherHasAccess:
		change.Obstacle = refuse(fsm.LastOperator, "The other operators of %s have no access. Add another one first: /op NAME", a.Place)
	}
	return change, nil
}

// howLong repeats the time of a ban or mute, which is 0 if it has no end.
func howLong(d id.Duration) *lang.Phrase {
	if d == 0 {
		return lang.New("without an end")
	}
	return lang.New("for %s", texts.Span(d))
}

// ReplacedNote returns a blank and a sentence about the user's ban or mute in the actor's room, or "" if there is none.
func (a Actor) ReplacedNote(kind ban.Kind, who User) (note string) {
	a.View(func(st *fsm.State) {
		if old, exists := st.Bans().Get(ban.Key{Place: a.Place, Kind: kind, Subject: string(who.ID)}); exists {
			note = a.replaced(old, kind, st.Time())
		}
	})
	return note
}

// replaced describes a ban or mute that a new one replaces.
func (a Actor) replaced(b ban.Ban, kind ban.Kind, now id.Time) string {
	switch terms := texts.BecauseIn(a.Lang, b, now); {
	case kind == ban.Mute && b.Until == 0:
		return a.Lang.Text(" This replaces the mute without an end%s.", terms)
	case kind == ban.Mute:
		return a.Lang.Text(" This replaces the mute%s.", terms)
	case b.Until == 0:
		return a.Lang.Text(" This replaces the ban without an end%s.", terms)
	default:
		return a.Lang.Text(" This replaces the ban%s.", terms)
	}
}
