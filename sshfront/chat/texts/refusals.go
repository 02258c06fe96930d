package texts

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/lang"
)

// LoginsSuspended refuses a login while fsm.State.LoginsSuspended is true.
var LoginsSuspended = lang.New("Logins are suspended, because this server was restored or recovered, and its list of keys may be out of date. " +
	"An operator must run this on a node: moniker admin team sync FILE")

// Refused explains why the state machine refused a command.
func (u User) Refused(a fsm.Answer) string {
	if text := u.refusalText(a); text != "" {
		return text
	}
	return u.Lang.Text("%s does not do that: %s.", u.Node, a.Code.String())
}

// refusalText returns the explanation for a refusal code. It returns "" for codes that a user's command cannot
// produce.
func (u User) refusalText(a fsm.Answer) string {
	var r fsm.Refusal
	if a.Refusal != nil {
		r = *a.Refusal
	}
	switch limit := FormatCount(int(r.Limit)); a.Code {
	case fsm.Banned:
		return u.explainBan(r.Ban)
	case fsm.Muted:
		return ExplainMute(u.Lang, r.Ban, u.clusterTime())
	case fsm.TooSoon:
		if r.Reason != "" {
			return u.Lang.Text("Nothing was erased, because the last erasure was too short a time ago. Try again in %s.", lang.Span(FormatRemaining(r.Wait)))
		}
		return u.Lang.Text("The room is in slow mode. You can send again in %s.", lang.Span(FormatRemaining(r.Wait)))
	case fsm.Uninvited:
		return u.Lang.Text("That room is private. A moderator of the room can /invite you.")
	case fsm.NotOperator:
		return u.Lang.Text("Only a moderator of the room can do that.")
	case fsm.LastOperator:
		return u.Lang.Text("The room needs a moderator who is not muted. Make another user a moderator first: /op NAME")
	case fsm.IsOperator:
		return u.Lang.Text("That user is an operator of the cluster.")
	case fsm.Alike:
		return u.explainRoomNameConflict(r.Room)
	case fsm.NotAllowed:
		return u.NotListed()
	case fsm.Unregistered:
		return u.Lang.Text("That room is for registered users. To become one, type /register.")
	case fsm.ReadOnly:
		return u.Lang.Text("That room is read-only. Only its moderators can write in it.")
	case fsm.Unwelcome:
		return u.explainDirectMessagePolicy(r.Reason)
	case fsm.Exists:
		return u.Lang.Text("That user is in the room, or is already invited.")
	case fsm.NotInRoom:
		return u.Lang.Text("You are not in that room any more. /join #ROOM to talk there.")
	case fsm.NoSuchNick:
		return u.Lang.Text("No user has that nickname.")
	case fsm.NotTheirs:
		return u.Lang.Text("That nickname has another owner now.")
	case fsm.Taken:
		return u.Lang.Text("That nickname belongs to another key.")
	case fsm.Unwanted:
		return u.Lang.Text("The operators of this server refuse that nickname.")
	case fsm.BadName:
		return u.Lang.Text("That name or text is empty, too long or malformed.")
	case fsm.BadValue:
		return u.Lang.Text("That value is not possible.")
	case fsm.NoGuests:
		return u.Lang.Text("Guests are not admitted any more. To create a key: %s", MakeKey)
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
		return u.Lang.Text("That is your nickname in the team. It does not expire, and only an operator can change it.")
	case fsm.NoForget:
		return u.Lang.Text("This server does not let users erase themselves. Ask an operator to do it.")
	case fsm.NoSuchCode:
		return u.Lang.Text("This code is not valid. It is mistyped, already used, or older than %s. To get a new one, type /key add on another device of yours.", RoundedDuration(keyring.CodeLife))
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
			return u.Lang.Text("You are %s now, and this was typed as %s.", u.Held.Display, u.Nick.Display)
		}
		return u.Lang.Text("This session has ended: %s was cut off for too long. Connect again. Only this line was lost.", u.Node)
	}
	return ""
}

// explainDirectMessagePolicy explains whom a recipient accepts direct messages from. policy is the recipient's
// setting.
func (u User) explainDirectMessagePolicy(policy string) string {
	if policy == profile.Registered {
		return u.Lang.Text("That user takes direct messages and invitations only from registered users. To become one, type /register.")
	}
	return u.Lang.Text("That user takes direct messages and invitations only from users they know. Ask them in a room to write to you first.")
}

// Renamed reports whether a command was refused because an operator changed the user's nickname while the command was
// in flight.
func (u User) Renamed(a fsm.Answer) bool {
	return a.Code == fsm.Fenced && u.Held.Key != "" && u.Held.Key != u.Nick.Key
}

// CodeRefused explains why a code from /key add did not add the user's key.
func (u User) CodeRefused(a fsm.Answer) string {
	switch a.Code {
	case fsm.OfTeam:
		return u.Lang.Text("This key belongs to a user of the team, so a code cannot give it to another user.")
	case fsm.Exists:
		return u.Lang.Text("This key is already yours. The code is still valid, for another device.")
	}
	return u.Refused(a)
}

// NotListed explains that the user cannot log in because they are not on the allowlist.
func (u User) NotListed() string {
	if u.Key.Own().Guest() {
		return u.Lang.Text("This server has an allowlist of keys, and you have no key. To create one: %s", MakeKey)
	}
	text := u.KeyNotListed()
	switch fault := u.CertificateFault; {
	case fault == nil:
		text += "\n" + u.Lang.Text("To get in, send your nickname and your public key (the .pub file in ~/.ssh) to an operator of this server.")
		text += "\n" + u.RenewCertificate()
	case !fault.Listed:
		text += "\n" + u.Lang.Text("To get in, send your nickname and this message to an operator of this server.")
	}
	return text
}

// KeyNotListed names the user's key as not on the allowlist, and gives no advice.
func (u User) KeyNotListed() string {
	return u.WithCertificateFault(u.Lang.Text("This server has an allowlist, and your key is not on it: %s", string(u.Key)))
}

// RenewCertificate returns advice for a refused client that has offered no certificate. An agent drops a certificate
// when it expires. A renewal does not help a revoked key.
func (u User) RenewCertificate() string {
	if fsm.Query(u.View, func(st *fsm.State) bool { return pubkey.IsRevoked(st, u.Key) }) {
		return u.Lang.Text("If you usually log in with a certificate, get one for a new key.")
	}
	return u.Lang.Text("If you usually log in with a certificate, renew it instead.")
}

// WithCertificateFault puts the fault of the user's certificate, if there is one, before the refusal of a login.
func (u User) WithCertificateFault(refusal string) string {
	if u.CertificateFault == nil {
		return refusal
	}
	return u.CertificateFault.Cause.In(u.Lang) + "\n" + refusal
}

// NotRegistered explains that only registered users may log in.
func (u User) NotRegistered() string {
	return u.Lang.Text("Only users with a registered nickname can log in now. An operator can register one for your key: %s", string(u.Key))
}

// explainBan describes a ban on either the user or someone that the user tried to invite.
func (u User) explainBan(b ban.Ban) string {
	place, because := scopeName(b.ID.Place), BanSuffix(u.Lang, b, u.clusterTime())
	if id.Identity(b.ID.Subject) == u.Who {
		return u.Lang.Text("You are banned from %s%s.", place, because)
	}
	isOperator := fsm.Query(u.View, func(st *fsm.State) bool { return st.IsRoomOperator(b.ID.Place, u.Who) })
	if isOperator {
		return u.Lang.Text("%s is banned from %s%s. /unban %s first.", b.Nick, place, because, b.Nick)
	}
	return u.Lang.Text("%s is banned from %s%s.", b.Nick, place, because)
}

// ExplainMute explains where, why and for how long the user is muted.
func ExplainMute(l lang.Lang, b ban.Ban, now id.Time) string {
	return l.Text("You are muted in %s%s.", scopeName(b.ID.Place), BanSuffix(l, b, now))
}

// RoomClosed explains why the user is no longer in a room. left is true if the user is known to have left
// voluntarily.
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

// BannedFrom explains who banned the user from a room, for how long and why. It returns "" if the user is not banned.
func (u User) BannedFrom(place string) string {
	var b ban.Ban
	banned := false
	u.View(func(st *fsm.State) { b, banned = st.ApplicableBan(place, ban.Out, u.Who) })
	if !banned {
		return ""
	}
	return u.explainBan(b)
}

// explainRoomNameConflict explains that a new room's name looks like that of an existing room. other is the existing
// room, or "" if that room is private.
func (u User) explainRoomNameConflict(other string) string {
	if other == "" {
		return u.Lang.Text("That name looks like the name of a private room. Choose another name.")
	}
	return ExplainLookAlikeRoom(u.Lang, "", other)
}

// scopeName returns a format argument that names the room, or "this cluster" if place is "".
func scopeName(place string) any {
	if place == "" {
		return lang.New("this cluster")
	}
	return place
}
