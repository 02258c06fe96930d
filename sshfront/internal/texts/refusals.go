package texts

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/profile"
	"moniker/sshfront/chat"
)

// Refused says why the state machine refused a command.
func (u User) Refused(a fsm.Answer) string {
	if text := u.refusal(a); text != "" {
		return text
	}
	return u.Node + " does not do that: " + a.Code.String() + "."
}

// refusal is the table of refusals. It returns "" for those that no command of a user can get.
func (u User) refusal(a fsm.Answer) string {
	var r fsm.Refusal
	if a.Refusal != nil {
		r = *a.Refusal
	}
	switch limit := Count(int(r.Limit)); a.Code {
	case fsm.Barred:
		return u.banned(r.Ban)
	case fsm.Silenced:
		return Muted(r.Ban, u.clusterTime())
	case fsm.TooSoon:
		return "The room is in slow mode. You can send again in " + Left(r.Wait) + "."
	case fsm.Uninvited:
		return "That room is private. An operator of the room can /invite you."
	case fsm.NotOperator:
		return "Only an operator of the room can do that."
	case fsm.LastOperator:
		return "The room needs an operator who is not muted. Make another user an operator first: /op NAME"
	case fsm.IsOperator:
		return "That user is an operator of the cluster."
	case fsm.Alike:
		return looksLike(r.Room)
	case fsm.NotAllowed:
		return u.NotListed()
	case fsm.Unregistered:
		return "That room is for registered users. To become one, type /register."
	case fsm.ReadOnly:
		return "That room is read-only. Only its operators can write in it."
	case fsm.Unwelcome:
		return unwelcome(r.Why)
	case fsm.Exists:
		return "That user is in the room, or is already invited."
	case fsm.NotInRoom:
		return "You are not in that room any more. /join #ROOM to talk there."
	case fsm.NoSuchName:
		return "No user has that name."
	case fsm.NotTheirs:
		return "That name has another owner now."
	case fsm.Taken:
		return "That name belongs to another key."
	case fsm.Unwanted:
		return "The operators of this server refuse that name."
	case fsm.BadName:
		return "That name or text is empty, too long or malformed."
	case fsm.BadValue:
		return "That value is not possible."
	case fsm.NoGuests:
		return "Guests are not admitted any more. To make a key: " + MakeKey
	case fsm.NoKey:
		return "Guests have no key, so nothing is kept for them."
	case fsm.LastKey:
		return "It is your only key."
	case fsm.KeyDenied:
		return "This key was removed, and cannot log in any more."
	case fsm.NotByKey:
		return "This key belongs to another user now."
	case fsm.KeyTaken:
		return "This key belongs to a user with several keys, or to an operator. It cannot be given to another user."
	case fsm.NoSuchCode:
		return "This code is not valid. It is mistyped, already used, or older than " + Ago(keyring.CodeLife) +
			". To get a new one, type /key add on another device of yours."
	case fsm.NotAuthor:
		return "You can change only your own messages."
	case fsm.NotThere:
		return "That does not exist any more."
	case fsm.TooOld:
		return "Only the last " + limit + " can be changed."
	case fsm.TooLong:
		return "A message holds " + limit + " characters."
	case fsm.TooMany:
		return "The limit of " + limit + " is reached."
	case fsm.NeedsLevel:
		return "This works once an operator has finished the upgrade of this server: moniker admin upgrade"
	case fsm.Full:
		return "The cluster has no memory left for this. Its operators can raise the limit."
	case fsm.NoSession, fsm.Fenced, fsm.Stale:
		if u.Renamed(a) {
			return "You are " + u.Held.Display + " now, and this was typed as " + u.Name.Display + "."
		}
		return "This session has ended: " + u.Node + " was cut off for too long. Connect again. Only this line was lost."
	}
	return ""
}

// unwelcome says from whom a user takes private messages. takes is their preference.
func unwelcome(takes string) string {
	const text = "That user takes private messages and invitations only from "
	if takes == profile.Registered {
		return text + "registered users. To become one, type /register."
	}
	return text + "users they know. Ask them in a room to write to you first."
}

// Renamed reports whether a command was refused because an operator renamed its author while it
// was in flight.
func (u User) Renamed(a fsm.Answer) bool {
	return a.Code == fsm.Fenced && u.Held.Key != "" && u.Held.Key != u.Name.Key
}

// CodeRefused says why a code did not add the user's key.
func (u User) CodeRefused(a fsm.Answer) string {
	if a.Code == fsm.Exists {
		return "This key is already yours. The code is still valid, for another device."
	}
	return u.Refused(a)
}

// NotListed says that the allowlist keeps the user out.
func (u User) NotListed() string {
	if u.Key.Own().Guest() {
		return "This server has an allowlist of keys, and you have no key. To make one: " + MakeKey
	}
	return "This server has an allowlist, and your key is not on it: " + string(u.Key)
}

// NotRegistered says that only registered users may log in.
func (u User) NotRegistered() string {
	return "Only users with a registered name can log in now. An operator can register one for your key: " + string(u.Key)
}

// banned says who is banned from where: the user, or a user whom they wanted to invite.
func (u User) banned(b ban.Ban) string {
	who, then := "You are banned", ""
	if id.Identity(b.ID.Subject) != u.Who {
		who = b.Nick + " is banned"
		u.View(func(st *fsm.State) {
			if st.Runs(b.ID.Place, u.Who) {
				then = " /unban " + b.Nick + " first."
			}
		})
	}
	return who + whereIn(" from ", b.ID.Place) + chat.Because(b, u.clusterTime()) + "." + then
}

// Muted says where, why and for how long the user is muted.
func Muted(b ban.Ban, now id.Time) string {
	return "You are muted" + whereIn(" in ", b.ID.Place) + chat.Because(b, now) + "."
}

// RoomClosed says why the user is not in a room any more. left reports that an event has shown
// them to leave it by their own wish.
func (u User) RoomClosed(place string, left bool) string {
	switch banned := u.BannedFrom(place); {
	case u.Who.Guest():
		return "You were away for too long to stay in " + place + ". /join " + place
	case left:
		return "You have left " + place + " from another terminal."
	case banned != "":
		return banned
	}
	return "You are not in " + place + " any more."
}

// BannedFrom says by whom, for how long and why the user is banned from a room. It is "" if they are not.
func (u User) BannedFrom(place string) string {
	var b ban.Ban
	banned := false
	if u.View(func(st *fsm.State) { b, banned = st.Barred(place, ban.Out, u.Who) }); !banned {
		return ""
	}
	return u.banned(b)
}

// looksLike refuses the name of a new room. other is the room that it looks like, or "" if
// that is private.
func looksLike(other string) string {
	if other == "" {
		return "That name looks like the name of a private room. Choose another name."
	}
	return chat.LooksLike("", other)
}

// whereIn names a room after a preposition, or the cluster if place is "".
func whereIn(preposition, place string) string {
	if place == "" {
		place = "this cluster"
	}
	return preposition + place
}
