package texts

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/turn"
	"moniker/sshfront/amount"
	"moniker/sshfront/chat"
)

// Notice returns the text for a decision about a room or a user, or "" if none is shown. place is
// the room that the user looks at, and row has the users whom they ignore.
func (u User) Notice(e *turn.Event, place string, row profile.Row) string {
	here, mine := e.Place == place, e.Identity == u.Who
	switch {
	case e.Kind == turn.MotdSet && e.Text != "":
		return chat.Motd(e.Nick, e.Text)
	case e.Kind == turn.Invited && e.To == u.Who:
		return chat.Invited(e.Nick, e.Place)
	case e.Kind == turn.Uninvited && e.To == u.Who:
		return e.Nick + " withdrew the invitation to " + e.Place + chat.Reason(e.Text)
	case e.Kind == turn.TopicSet && here && e.Text == "":
		return e.Nick + " removed the topic"
	case e.Kind == turn.TopicSet && here:
		return e.Nick + " set the topic: " + e.Text
	case e.Kind == turn.RoomHidden && here:
		return e.Nick + " made " + e.Place + " private"
	case e.Kind == turn.RoomOpened && here:
		return e.Nick + " opened " + e.Place + " to everybody"
	case e.Kind == turn.RoomForRegistered && here:
		return e.Nick + " limited " + e.Place + " to registered users"
	case e.Kind == turn.RoomForAll && here:
		return e.Place + " is not limited to registered users any more"
	case e.Kind == turn.RoomReadOnly && here:
		return e.Nick + " made " + e.Place + " read-only: only its operators can write"
	case e.Kind == turn.RoomWritable && here:
		return e.Place + " is not read-only any more"
	case e.Kind == turn.RoomSlowed && here && e.For > 0:
		return e.Nick + " put " + e.Place + " in slow mode: one message per user every " + span(e.For)
	case e.Kind == turn.RoomSlowed && here:
		return e.Place + " is not in slow mode any more"
	case e.Kind == turn.RoomGiven && here:
		return u.nameIn(e) + " is an operator of " + e.Place + " now"
	case e.Kind == turn.RoomTaken && here:
		return u.nameIn(e) + " is no longer an operator of " + e.Place
	case (e.Kind == turn.Muted || e.Kind == turn.Unmuted) && mine && !u.isIn(e.Place):
		return ""
	case e.Kind == turn.Muted && mine:
		return "You are muted" + whereIn(" in ", e.Place) + details(e, row)
	case e.Kind == turn.Unbanned && mine:
		return "You can join " + e.Place + " again"
	case e.Kind == turn.Unmuted && mine:
		return "You may speak" + whereIn(" in ", e.Place) + " again"
	case e.Kind == turn.RoomParted && mine && e.Why == turn.Barred:
		return "You were banned from " + e.Place + u.banDetails(e, row)
	case e.Kind == turn.RoomParted && here && e.Why == turn.Barred:
		return e.Nick + " was banned" + u.banDetails(e, row)
	case e.Kind == turn.RoomParted && mine && e.Why != 0:
		return "You were kicked from " + e.Place + details(e, row)
	case e.Kind == turn.RoomParted && here && e.Why != 0:
		return e.Nick + " was kicked" + details(e, row)
	}
	return ""
}

// isIn reports whether the user is in a room. It is true for "", which is the whole cluster.
// Decisions about the user in another room are shown when they join it.
func (u User) isIn(place string) (in bool) {
	u.View(func(st *fsm.State) { in = place == "" || st.Rooms().In(place, u.Who) })
	return in
}

// details says by whom, for how long and why something was done. The reason is left out if
// the reader ignores the user who gave it.
func details(e *turn.Event, row profile.Row) string {
	if e.For > 0 {
		return detailsWith(" for "+span(e.For), e, row)
	}
	return detailsWith("", e, row)
}

// banDetails is details for a user who leaves a room by a ban. That event has no duration, so it is
// taken from the ban, unless that has ended meanwhile.
func (u User) banDetails(e *turn.Event, row profile.Row) string {
	length := ""
	u.View(func(st *fsm.State) {
		switch b, holds := st.Bans().Get(ban.Key{Place: e.Place, Kind: ban.Out, Subject: string(e.Identity)}); {
		case holds && b.Until == 0:
			length = " without an end"
		case holds:
			length = " for " + span(b.Until.Sub(e.At))
		}
	})
	return detailsWith(length, e, row)
}

func detailsWith(length string, e *turn.Event, row profile.Row) string {
	text := length
	if e.ByNick != "" {
		text = " by " + e.ByNick + length
	}
	if !row.Ignoring(e.By) {
		text += chat.Reason(e.Text)
	}
	return text
}

// nameIn returns the name of the user whom an event is about.
func (u User) nameIn(e *turn.Event) string {
	name := e.Nick
	if name == "" {
		u.View(func(st *fsm.State) { p, _ := st.People().Get(e.Identity); name = p.Nick })
	}
	return name
}

// KeyNotice says that another of the user's keys was added or removed, in case they did
// not do it themselves. It returns "" if the event is not about that, or was done in session.
func (u User) KeyNotice(e *turn.Event, session id.Session) string {
	if e.Identity != u.Who || e.Session == session || e.Kind == turn.KeyRemoved && e.Key == string(u.Key) {
		return ""
	}
	key := Short(id.Fingerprint(e.Key))
	switch byOperator := e.Why == turn.ByOperator; {
	case e.Kind == turn.KeyRemoved && byOperator:
		return "An operator has removed " + key + " from your keys."
	case e.Kind == turn.KeyRemoved:
		return key + " is no longer a key of yours."
	case byOperator:
		return "An operator has added " + key + " to your keys. If that is not right: /key remove " + key
	}
	return key + " is a key of yours now. If you did not add it: /key remove " + key
}

// span formats a span that an operator has typed, without rounding.
func span(d id.Duration) string { return amount.FormatSpan(time.Duration(d) * time.Microsecond) }
