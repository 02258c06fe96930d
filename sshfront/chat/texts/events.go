package texts

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/text/lang"
)

// Notice returns the text for an operator's action on a room or a user, or "" if the event is not shown. place is the
// user's current room, and prefs is their profile with the ignore list.
func (u User) Notice(e *turn.Event, place string, prefs profile.Row) string {
	here, mine := e.Place == place, e.Identity == u.Who
	switch {
	case e.Kind == turn.MotdSet && e.Text != "":
		return FormatMotd(u.Lang, e.Nick, e.Text)
	case e.Kind == turn.Invited && e.To == u.Who:
		return FormatInvitation(u.Lang, e.Nick, e.Place)
	case e.Kind == turn.Uninvited && e.To == u.Who:
		return u.Lang.Text("%s withdrew the invitation to %s%s", e.Nick, e.Place, reasonSuffix(u.Lang, e.Text))
	case e.Kind == turn.TopicSet && here && e.Text == "":
		return u.Lang.Text("%s removed the topic", e.Nick)
	case e.Kind == turn.TopicSet && here:
		return u.Lang.Text("%s set the topic: %s", e.Nick, e.Text)
	case e.Kind == turn.RoomHidden && here:
		return u.Lang.Text("%s made %s private", e.Nick, e.Place)
	case e.Kind == turn.RoomOpened && here:
		return u.Lang.Text("%s opened %s to everybody", e.Nick, e.Place)
	case e.Kind == turn.RoomForRegistered && here:
		return u.Lang.Text("%s limited %s to registered users", e.Nick, e.Place)
	case e.Kind == turn.RoomForAll && here:
		return u.Lang.Text("%s is not limited to registered users any more", e.Place)
	case e.Kind == turn.RoomReadOnly && here:
		return u.Lang.Text("%s made %s read-only: only its moderators can write", e.Nick, e.Place)
	case e.Kind == turn.RoomWritable && here:
		return u.Lang.Text("%s is not read-only any more", e.Place)
	case e.Kind == turn.RoomSlowed && here && e.For > 0:
		return u.Lang.Text("%s put %s in slow mode: one message per user every %s", e.Nick, e.Place, DurationAsTyped(e.For))
	case e.Kind == turn.RoomSlowed && here:
		return u.Lang.Text("%s is not in slow mode any more", e.Place)
	case e.Kind == turn.RoomRetained && here:
		return u.retentionNotice(e)
	case e.Kind == turn.RoomOperatorAdded && here:
		return u.Lang.Text("%s is a moderator of %s now", u.subjectNick(e), e.Place)
	case e.Kind == turn.RoomOperatorRemoved && here:
		return u.Lang.Text("%s is no longer a moderator of %s", u.subjectNick(e), e.Place)
	case (e.Kind == turn.Muted || e.Kind == turn.Unmuted) && mine && !u.isInRoom(e.Place):
		return ""
	case e.Kind == turn.Muted && mine:
		return u.Lang.Text("You are muted in %s%s", scopeName(e.Place), u.actionDetails(e, prefs))
	case e.Kind == turn.Unbanned && mine:
		return u.Lang.Text("You can join %s again", e.Place)
	case e.Kind == turn.Unmuted && mine:
		return u.Lang.Text("You may write in %s again", scopeName(e.Place))
	case e.Kind == turn.RoomDeleted && here:
		return u.Lang.Text("An operator has deleted all messages of %s", e.Place)
	case e.Kind == turn.RoomParted && e.Cause == turn.RoomGone:
		if mine {
			return u.Lang.Text("An operator has deleted %s, with all its messages", e.Place)
		}
	case e.Kind == turn.RoomParted && mine && e.Cause == turn.WasBanned:
		return u.Lang.Text("You were banned from %s%s", e.Place, u.banDetails(e, prefs))
	case e.Kind == turn.RoomParted && here && e.Cause == turn.WasBanned:
		return u.Lang.Text("%s was banned%s", e.Nick, u.banDetails(e, prefs))
	case e.Kind == turn.RoomParted && mine && e.Cause != 0:
		return u.Lang.Text("You were kicked from %s%s", e.Place, u.actionDetails(e, prefs))
	case e.Kind == turn.RoomParted && here && e.Cause != 0:
		return u.Lang.Text("%s was kicked%s", e.Nick, u.actionDetails(e, prefs))
	}
	return ""
}

// retentionNotice returns the notice for a change of a room's retention period.
func (u User) retentionNotice(e *turn.Event) string {
	var by any = e.Nick
	if e.Nick == "" {
		by = lang.New("An operator")
	}
	switch e.For {
	case 0:
		return u.Lang.Text("%s lets %s keep messages as long as other rooms", by, e.Place)
	case room.RetainNothing:
		return u.Lang.Text("%s made %s keep no messages", by, e.Place)
	}
	return u.Lang.Text("%s made %s keep messages for %s", by, e.Place, DurationAsTyped(e.For))
}

// isInRoom reports whether the user is a member of a room. It returns true for "", which stands for the whole
// cluster. Callers use it to skip notices about other rooms, because the user learns of a moderation action there
// upon joining.
func (u User) isInRoom(place string) bool {
	return fsm.Query(u.View, func(st *fsm.State) bool { return place == "" || st.Rooms().In(place, u.Who) })
}

// actionDetails formats the operator, duration and reason of a moderation action. The reason is omitted if the user
// ignores the operator.
func (u User) actionDetails(e *turn.Event, prefs profile.Row) string {
	return u.formatDetails(e.For, false, e, prefs)
}

// banDetails formats the operator, duration and reason of a ban that removed a user from a room. The event has no
// duration, so the duration is looked up in the ban, if that is still active.
func (u User) banDetails(e *turn.Event, prefs profile.Row) string {
	var b ban.Ban
	active := false
	u.View(func(st *fsm.State) {
		b, active = st.Bans().Get(ban.Key{Place: e.Place, Kind: ban.Out, Subject: string(e.Identity)})
	})
	if b.Until == 0 {
		return u.formatDetails(0, active, e, prefs)
	}
	return u.formatDetails(b.Until.Sub(e.At), false, e, prefs)
}

func (u User) formatDetails(length id.Duration, endless bool, e *turn.Event, prefs profile.Row) (text string) {
	if e.ByNick != "" {
		text = u.Lang.Text(" by %s", e.ByNick)
	}
	if endless {
		text += u.Lang.Text(" without an end")
	} else if length > 0 {
		text += u.Lang.Text(" for %s", DurationAsTyped(length))
	}
	if !prefs.Ignoring(e.By) {
		text += reasonSuffix(u.Lang, e.Text)
	}
	return text
}

// RemovalNotices returns the login notices about kicks and bans that the user received while offline. Reasons given by
// ignored users are omitted.
func RemovalNotices(l lang.Lang, st *fsm.State, who id.Identity) (all []string) {
	for _, n := range st.RemovalNotices(who) {
		var text string
		switch {
		case n.Deleted:
			text = l.Text("An operator has deleted %s, with all its messages", n.Place)
		case n.Banned && n.ByNick != "":
			text = l.Text("You were banned from %s by %s", n.Place, n.ByNick)
		case n.Banned:
			text = l.Text("You were banned from %s", n.Place)
		case n.ByNick != "":
			text = l.Text("You were kicked from %s by %s", n.Place, n.ByNick)
		default:
			text = l.Text("You were kicked from %s", n.Place)
		}
		switch b, holds := st.ApplicableBan(n.Place, ban.Out, who); {
		case !n.Banned:
		case !holds:
			text = l.Text("%s, and can join it again", text)
		case b.Until == 0:
			text = l.Text("%s without an end", text)
		default:
			text = l.Text("%s for %s more", text, BanTimeLeft(l, b, st.Time()))
		}
		if !st.Profiles().OfUser(who).Ignoring(n.By) {
			text += reasonSuffix(l, n.Reason)
		}
		all = append(all, text)
	}
	return all
}

// subjectNick returns the nickname of the user that an event is about.
func (u User) subjectNick(e *turn.Event) string {
	name := e.Nick
	if name == "" {
		u.View(func(st *fsm.State) {
			p, _ := st.Users().Get(e.Identity)
			name = p.Nick
		})
	}
	return name
}

// KeyNotice returns a warning that one of the user's other keys was added or removed, so that the user notices an
// unauthorized change. It returns "" if the event is not such a key change or was caused by the given session.
func (u User) KeyNotice(e *turn.Event, session id.Session) string {
	if e.Identity != u.Who || e.Session == session || (e.Kind == turn.KeyRemoved && e.Key == string(u.Key)) {
		return ""
	}
	key := id.Short(id.Fingerprint(e.Key))
	switch byOperator := e.Cause == turn.ByOperator; {
	case e.Kind == turn.KeyRemoved && byOperator:
		return u.Lang.Text("An operator has removed %s from your keys.", key)
	case e.Kind == turn.KeyRemoved:
		return u.Lang.Text("%s is no longer a key of yours.", key)
	case byOperator:
		return u.Lang.Text("An operator has added %s to your keys. If that is not right: /key remove %s", key, key)
	}
	return u.Lang.Text("The key %s was added to your account. If you did not add it: /key remove %s", key, key)
}
