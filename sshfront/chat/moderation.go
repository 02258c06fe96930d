package chat

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// validateModeration checks the target and the reason of a kick, ban or mute. The removes parameter says whether the
// action removes the user from the room.
func (a Actor) validateModeration(who User, reason string, removes bool) error {
	switch {
	case who.ID == a.Who && removes:
		return newRefusal(fsm.BadValue, "That is you.").withHint("To leave: /part")
	case who.ID == a.Who:
		return newRefusal(fsm.BadValue, "That is you.").withHint("You cannot mute yourself.")
	case removes && a.Place == room.Lobby:
		return LobbyRemovalError()
	case len(reason) > ban.MaxReason:
		return newRefusal(fsm.TooLong, "A reason can have at most %d bytes.", ban.MaxReason)
	case removes:
		return cmp.Or(a.CheckNoKeyCodeLeak(reason), a.confirmRemoveLastMember(who))
	}
	return a.CheckNoKeyCodeLeak(reason)
}

// LobbyRemovalError returns the error for an attempt to kick or ban a user from the lobby.
func LobbyRemovalError() error {
	return newRefusal(fsm.NotAllowed, "Nobody can be kept out of %s. To keep a user from writing there: /mute NAME", room.Lobby)
}

func (a Actor) notMemberError(who User) error {
	return newRefusal(fsm.NotThere, "%s is not in %s.%s", who.Nick, a.Place, a.formerOwnerHint(who))
}

// Kick removes a user from the actor's room, or withdraws their invitation.
func (a Actor) Kick(who User, reason string) (Change, error) {
	if err := a.validateModeration(who, reason, true); err != nil {
		return Change{}, err
	}
	change := Change{Command: fsm.RoomKick{Room: a.Place, Who: who.ID, Reason: reason}.By}
	switch in, invited := a.membershipStatus(who); {
	case invited:
		change.Note = a.fixedNoteFunc("%s is no longer invited to %s.", who.Nick, a.Place)
	case !in:
		change.PredictedErr = a.notMemberError(who)
	}
	return change, nil
}

// Ban bans a user from the actor's room, or mutes them there. A duration of 0 means permanently.
func (a Actor) Ban(kind ban.Kind, who User, d id.Duration, reason string) (Change, error) {
	note := a.Lang.Text("%s is banned from %s %s.", who.Nick, a.Place, formatBanDuration(d))
	if kind == ban.Mute {
		note = a.Lang.Text("%s is muted in %s %s.", who.Nick, a.Place, formatBanDuration(d))
	}
	note += a.formerOwnerHint(who) + a.ReplacedBanNote(kind, who)
	change := Change{Command: fsm.RoomBan{Room: a.Place, What: kind, Who: who.ID, For: d, Reason: reason}.By, Note: func() string { return note }}
	if kind == ban.Out && who.ID.Guest() {
		change.PredictedErr = newRefusal(fsm.NoKey, "%s is a guest, and a ban would not keep them out. Use /kick or /mute.", who.Nick)
	}
	return change, a.validateModeration(who, reason, kind == ban.Out)
}

// Unban ends a ban or a mute in the actor's room.
func (a Actor) Unban(kind ban.Kind, who User) (Change, error) {
	change := Change{Command: fsm.RoomUnban{Room: a.Place, What: kind, Who: who.ID}.By}
	everywhere := false
	a.View(func(st *fsm.State) { _, everywhere = st.ApplicableBan("", ban.Mute, who.ID) })
	switch {
	case kind == ban.Out:
		change.Note = a.fixedNoteFunc("%s is no longer banned from %s.", who.Nick, a.Place)
	case everywhere:
		change.Note = a.fixedNoteFunc("%s is no longer muted in %s, but still in all rooms. Only an operator of the cluster can end that: moniker admin mute remove %s",
			who.Nick, a.Place, who.Nick)
	default:
		change.Note = a.fixedNoteFunc("%s is no longer muted in %s.", who.Nick, a.Place)
	}
	return change, nil
}

// SetOperator grants or revokes a member's operator status in the actor's room. A member can be a temporary operator
// while the regular operators have no access. Granting the status to that member makes it permanent.
func (a Actor) SetOperator(who User, on bool) (Change, error) {
	if a.Place == room.Lobby {
		return Change{}, newRefusal(fsm.NotAllowed, "%s is moderated by the operators of the cluster.", a.Place).withHint("To add one: moniker admin operator add KEY")
	}
	var operators []id.Identity
	var actsAsOperator, otherHasAccess bool
	a.View(func(st *fsm.State) {
		operators = slices.Clone(st.Rooms().Operators(a.Place))
		actsAsOperator = slices.Contains(st.RoomOperators(a.Place), who.ID)
		otherHasAccess = slices.ContainsFunc(operators, func(other id.Identity) bool { return other != who.ID && !st.Unlisted(other) })
	})
	change := Change{Command: fsm.RoomOperator{Room: a.Place, Who: who.ID, On: on}.By}
	in, _ := a.membershipStatus(who)
	switch is := slices.Contains(operators, who.ID); {
	case !in:
		change.PredictedErr = a.notMemberError(who)
	case on && is:
		change.NoOpReason = lang.New("%s is already a moderator of %s.", who.Nick, a.Place)
	case !on && !is && actsAsOperator:
		change.PredictedErr = newRefusal(fsm.LastOperator, "%s moderates %s while its moderators have no access. Add another "+
			"moderator first: /op NAME", who.Nick, a.Place)
	case !on && !is:
		change.NoOpReason = lang.New("%s is not a moderator of %s.", who.Nick, a.Place)
	case a.RoomProperties().Permanent(): // the room needs no operator
	case !on && len(operators) == 1:
		change.PredictedErr = newRefusal(fsm.LastOperator, "%s is the only moderator of %s. Add another one first: /op NAME", who.Nick, a.Place)
	case !on && actsAsOperator && !otherHasAccess:
		change.PredictedErr = newRefusal(fsm.LastOperator, "The other moderators of %s have no access. Add another one first: /op NAME", a.Place)
	}
	return change, nil
}

// formatBanDuration formats the duration of a ban or mute. Zero means permanent.
func formatBanDuration(d id.Duration) *lang.Phrase {
	if d == 0 {
		return lang.New("without an end")
	}
	return lang.New("for %s", texts.DurationAsTyped(d))
}

// ReplacedBanNote returns a note that the user's existing ban or mute in the actor's room is being replaced. The note
// begins with a space. It is "" if the user has no such ban or mute.
func (a Actor) ReplacedBanNote(kind ban.Kind, who User) (note string) {
	a.View(func(st *fsm.State) {
		if old, exists := st.Bans().Get(ban.Key{Place: a.Place, Kind: kind, Subject: string(who.ID)}); exists {
			note = a.describeReplacedBan(old, kind, st.Time())
		}
	})
	return note
}

// describeReplacedBan describes a ban or mute that a new one replaces.
func (a Actor) describeReplacedBan(b ban.Ban, kind ban.Kind, now id.Time) string {
	switch terms := texts.BanSuffix(a.Lang, b, now); {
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
