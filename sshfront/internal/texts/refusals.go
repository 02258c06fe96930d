package texts

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/profile"
	"moniker/sshfront/lang"
)

// Refused says why the state machine refused a command.
func (u User) Refused(a fsm.Answer) string {
	if text := u.refusal(a); text != "" {
		return text
	}
	return u.Lang.Text("%s does not do that: %s.", u.Node, a.Code.String())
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
		return Muted(u.Lang, r.Ban, u.clusterTime())
	case fsm.TooSoon:
		if r.Why != "" {
			return u.Lang.Text("Nothing was erased, because the last erasure was too short a time ago. Try again in %s.", lang.Span(Left(r.Wait)))
		}
		return u.Lang.Text("The room is in slow mode. You can send again in %s.", lang.Span(Left(r.Wait)))
	case fsm.Uninvited:
		return u.Lang.Text("That room is private. An operator of the room can /invite you.")
	case fsm.NotOperator:
		return u.Lang.Text("Only an operator of the room can do that.")
	case fsm.LastOperator:
		return u.Lang.Text("The room needs an operator who is not muted. Make another user an operator first: /op NAME")
	case fsm.IsOperator:
		return u.Lang.Text("That user is an operator of the cluster.")
	case fsm.Alike:
		return u.looksLike(r.Room)
	case fsm.NotAllowed:
		return u.NotListed()
	case fsm.Unregistered:
		return u.Lang.Text("That room is for registered users. To become one, type /register.")
	case fsm.ReadOnly:
		return u.Lang.Text("That room is read-only. Only its operators can write in it.")
	case fsm.Unwelcome:
		return u.unwelcome(r.Why)
	case fsm.Exists:
		return u.Lang.Text("That user is in the room, or is already invited.")
	case fsm.NotInRoom:
		return u.Lang.Text("You are not in that room any more. /join #ROOM to talk there.")
	case fsm.NoSuchName:
		return u.Lang.Text("No user has that name.")
	case fsm.NotTheirs:
		return u.Lang.Text("That name has another owner now.")
	case fsm.Taken:
		return u.Lang.Text("That name belongs to another key.")
	case fsm.Unwanted:
		return u.Lang.Text("The operators of this server refuse that name.")
	case fsm.BadName:
		return u.Lang.Text("That name or text is empty, too long or malformed.")
	case fsm.BadValue:
		return u.Lang.Text("That value is not possible.")
	case fsm.NoGuests:
		return u.Lang.Text("Guests are not admitted any more. To make a key: %s", MakeKey)
	case fsm.NoKey:
		return u.Lang.Text("Guests have no key, so nothing is kept for them.")
	case fsm.LastKey:
		return u.Lang.Text("It is your only key.")
	case fsm.KeyDenied:
		return u.Lang.Text("This key was removed, and cannot log in any more.")
	case fsm.NotByKey:
		return u.Lang.Text("This key belongs to another user now.")
	case fsm.KeyTaken:
		return u.Lang.Text("This key belongs to a user with several keys, or to an operator. It cannot be given to another user.")
	case fsm.OfTeam:
		return u.Lang.Text("That is your name in the team. It does not expire, and only an operator can change it.")
	case fsm.NoForget:
		return u.Lang.Text("This server does not let users erase themselves. Ask an operator to do it.")
	case fsm.NoSuchCode:
		return u.Lang.Text("This code is not valid. It is mistyped, already used, or older than %s. To get a new one, type /key add on another device of yours.", Lasted(keyring.CodeLife))
	case fsm.NotAuthor:
		return u.Lang.Text("You can change only your own messages.")
	case fsm.NotThere:
		return u.Lang.Text("That does not exist any more.")
	case fsm.TooOld:
		return u.Lang.Text("Only the last %s can be changed.", limit)
	case fsm.TooLong:
		return u.Lang.Text("A message holds %s characters.", limit)
	case fsm.TooMany:
		return u.Lang.Text("The limit of %s is reached.", limit)
	case fsm.NeedsLevel:
		return u.Lang.Text("This works once an operator has finished the upgrade of this server: moniker admin upgrade")
	case fsm.Full:
		return u.Lang.Text("The cluster has no memory left for this. Its operators can raise the limit.")
	case fsm.NoSession, fsm.Fenced, fsm.Stale:
		if u.Renamed(a) {
			return u.Lang.Text("You are %s now, and this was typed as %s.", u.Held.Display, u.Name.Display)
		}
		return u.Lang.Text("This session has ended: %s was cut off for too long. Connect again. Only this line was lost.", u.Node)
	}
	return ""
}

// unwelcome says from whom a user takes private messages. takes is their preference.
func (u User) unwelcome(takes string) string {
	if takes == profile.Registered {
		return u.Lang.Text("That user takes private messages and invitations only from registered users. To become one, type /register.")
	}
	return u.Lang.Text("That user takes private messages and invitations only from users they know. Ask them in a room to write to you first.")
}

// Renamed reports whether a command was refused because an operator renamed its author while it
// was in flight.
func (u User) Renamed(a fsm.Answer) bool {
	return a.Code == fsm.Fenced && u.Held.Key != "" && u.Held.Key != u.Name.Key
}

// CodeRefused says why a code did not add the user's key.
func (u User) CodeRefused(a fsm.Answer) string {
	switch a.Code {
	case fsm.OfTeam:
		return u.Lang.Text("This key belongs to a user of the team, so a code cannot give it to another user.")
	case fsm.Exists:
		return u.Lang.Text("This key is already yours. The code is still valid, for another device.")
	}
	return u.Refused(a)
}

// NotListed says that the allowlist keeps the user out.
func (u User) NotListed() string {
	if u.Key.Own().Guest() {
		return u.Lang.Text("This server has an allowlist of keys, and you have no key. To make one: %s", MakeKey)
	}
	return u.Lang.Text("This server has an allowlist, and your key is not on it: %s", string(u.Key)) + "\n" +
		u.Lang.Text("To get in, send your name and your public key (the .pub file in ~/.ssh) to an operator of this server.")
}

// NotRegistered says that only registered users may log in.
func (u User) NotRegistered() string {
	return u.Lang.Text("Only users with a registered name can log in now. An operator can register one for your key: %s", string(u.Key))
}

// banned says who is banned from where: the user, or a user whom they wanted to invite.
func (u User) banned(b ban.Ban) string {
	place, because := where(b.ID.Place), BecauseIn(u.Lang, b, u.clusterTime())
	if id.Identity(b.ID.Subject) == u.Who {
		return u.Lang.Text("You are banned from %s%s.", place, because)
	}
	runs := fsm.Query(u.View, func(st *fsm.State) bool { return st.Runs(b.ID.Place, u.Who) })
	if runs {
		return u.Lang.Text("%s is banned from %s%s. /unban %s first.", b.Nick, place, because, b.Nick)
	}
	return u.Lang.Text("%s is banned from %s%s.", b.Nick, place, because)
}

// Muted says where, why and for how long the user is muted.
func Muted(l lang.Lang, b ban.Ban, now id.Time) string {
	return l.Text("You are muted in %s%s.", where(b.ID.Place), BecauseIn(l, b, now))
}

// RoomClosed says why the user is not in a room any more. left reports that an event has shown
// them to leave it by their own wish.
func (u User) RoomClosed(place string, left bool) string {
	switch banned := u.BannedFrom(place); {
	case u.Who.Guest():
		return u.Lang.Text("You were away for too long to stay in %s. /join %s", place, place)
	case left:
		return u.Lang.Text("You have left %s from another terminal.", place)
	case banned != "":
		return banned
	}
	return u.Lang.Text("You are not in %s any more.", place)
}

// BannedFrom says by whom, for how long and why the user is banned from a room. It is "" if they are not.
func (u User) BannedFrom(place string) string {
	var b ban.Ban
	banned := false
	u.View(func(st *fsm.State) { b, banned = st.Barred(place, ban.Out, u.Who) })
	if !banned {
		return ""
	}
	return u.banned(b)
}

// looksLike refuses the name of a new room. other is the room that it looks like, or "" if
// that is private.
func (u User) looksLike(other string) string {
	if other == "" {
		return u.Lang.Text("That name looks like the name of a private room. Choose another name.")
	}
	return LooksLikeIn(u.Lang, "", other)
}

// where returns an argument for a text that names a room, or the cluster if place is "".
func where(place string) any {
	if place == "" {
		return lang.New("this cluster")
	}
	return place
}
