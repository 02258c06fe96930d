package texts

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/lang"
)

// NickRefused explains why the user's claim of nickname n was refused.
func (u User) NickRefused(n lease.Nick, a fsm.Answer) string {
	switch a.Code {
	case fsm.Taken:
		return u.explainNickTaken(n, a.Refusal)
	case fsm.TooMany:
		if r := a.Refusal; r != nil && r.Setting == setting.LimitSessions {
			return u.Lang.Text("You have %s, which is the limit.", lang.Count(int(r.Limit), "session"))
		}
		return u.explainNickLimit(a.Refusal)
	case fsm.Unwanted:
		return u.Lang.Text("The operators of this server refuse the nickname %s. Choose another one.", n.Display)
	case fsm.Unregistered:
		return u.NotRegistered()
	}
	return u.Refused(a)
}

// explainNickTaken explains that n, or a look-alike of n, belongs to another user. If the user has no nickname yet,
// the text also says what to do. A client without a terminal cannot continue to /whois, so it gets the keys and times.
func (u User) explainNickTaken(n lease.Nick, refusal *fsm.Refusal) string {
	if refusal == nil {
		return u.Lang.Text("%s belongs to another key.", n.Display)
	}
	conflict := refusal.Conflict
	var now id.Time
	var grace, ttl id.Duration
	var key id.Fingerprint
	here, ofTeam := false, false
	u.View(func(st *fsm.State) {
		now = st.Time()
		grace = st.Settings().Span(setting.LeaseGrace)
		ttl = grace
		if conflict.Registered {
			ttl = st.Settings().Span(setting.RegistrationTTL)
		}
		key = lookup.DisplayKey(st, conflict.Owner)
		ofTeam = st.Lease().Row(conflict.Key).Team
		here = lookup.Connected(st, conflict.Owner)
	})
	gone := conflict.Until.Add(-grace)
	text := u.Lang.Text("%s belongs to another key, and its owner is connected.", n.Display)
	until := u.Lang.Text("%s after its owner leaves, unless the owner returns", RoundedDuration(ttl))
	switch conflict.State {
	case lease.Held:
		if !here {
			text = u.Lang.Text("%s belongs to another key; a script of its owner keeps it.", n.Display)
		}
	case lease.Grace:
		text = u.Lang.Text("%s belongs to another key; its owner left %s ago.", n.Display, RoundedDuration(now.Sub(gone)))
		until = u.Lang.Text("%s from now at the earliest", lang.Span(FormatRemaining(gone.Add(ttl).Sub(now))))
	case lease.Reserved:
		text = u.Lang.Text("%s belongs to another key; it is registered.", n.Display)
		until = u.Lang.Text("%s from now, unless the owner returns", lang.Span(FormatRemaining(conflict.Until.Sub(now))))
	}
	if conflict.Owner.Guest() {
		until = u.Lang.Text("its guest leaves")
	}
	if ofTeam {
		until = u.Lang.Text("no end, because it is a nickname of the team")
	}
	if conflict.Key != n.Key {
		text = u.Lang.Text("%s looks like %s%s, which belongs to another key.", n.Display, conflict.Display, LookAlikeHint(u.Lang, n.Display, conflict.Display))
	}
	if u.Nick.Key != "" {
		return text
	}
	if u.Kind.HasPrompt() {
		return text + u.ownershipHint(conflict)
	}
	theirs, mine := "\n"+u.Lang.Text("  its key    %s", key), "\n"+u.Lang.Text("  your key   %s", u.Key)
	if conflict.Owner.Guest() {
		theirs = ""
	}
	if u.Who.Guest() {
		mine = ""
	}
	return text + theirs + mine +
		"\n" + u.Lang.Text("  since      %s (%s)", u.formatTime(conflict.Wall), RoundedDuration(now.Sub(conflict.Since))) +
		"\n" + u.Lang.Text("  until      %s", until) +
		u.ownershipHint(conflict)
}

// ownershipHint explains how the owner of a nickname can prove that it is theirs.
func (u User) ownershipHint(conflict lease.Status) string {
	if conflict.Owner.Guest() {
		return ""
	}
	getsNoCode := fsm.Query(u.View, func(st *fsm.State) bool { return IsOnTeamServer(st, conflict.Owner) })
	if !u.Kind.HasPrompt() || u.Who.Guest() || getsNoCode {
		return "\n" + u.Lang.Text("If %s is you, connect with that key: ssh -i KEYFILE ...", conflict.Display)
	}
	return "\n" + u.Lang.Text("If %s is you, type /key add on your other device and enter the code here. Or use that key: ssh -i KEYFILE ...", conflict.Display)
}

// explainNickLimit explains that the user or the cluster has reached the limit on nicknames.
func (u User) explainNickLimit(r *fsm.Refusal) string {
	var owned []string
	u.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(u.Who) {
			owned = append(owned, st.Lease().Nick(key).Display)
		}
	})
	if u.Who.Guest() {
		return u.Lang.Text("There are too many guests now. With a key you can log in as a user: %s", MakeKey)
	}
	if r == nil || int64(len(owned)) < r.Limit {
		return u.Lang.Text("No more nicknames or users fit into this cluster. Its operators can raise the limit.")
	}
	return u.Lang.Text("You have %s already, which is the limit: %s. Log in as one of them. /release gives a nickname up.",
		lang.Count(len(owned), "nickname"), strings.Join(owned, ", "))
}

// SessionEnded explains why the cluster has ended the session.
func (u User) SessionEnded(w turn.Cause) string {
	name := u.Nick.Display
	mine := fsm.Query(u.View, func(st *fsm.State) bool { return st.Lease().Nick(u.Nick.Key).Owner == u.Who })
	switch {
	case w == turn.KeyGone:
		return u.Lang.Text("Your key was removed. This session has ended.")
	case w == turn.Erased:
		return u.Lang.Text("You were erased from this server, with your nicknames and messages. This session has ended. If you log "+
			"in again, you are a new user.") +
			"\n" + ErasureDeadlineNotice(u.Lang, u.View)
	case w == turn.Evicted:
		return u.Lang.Text("You have opened one session too many. This one has ended, because it was heard from longest ago.")
	case u.Who.Guest():
		return u.Lang.Text("An operator has ended this session. %s is free now.", name)
	case !mine:
		return u.Lang.Text("An operator has freed %s, so this session has ended. You can connect again, under any free nickname.", name)
	}
	return u.Lang.Text("An operator has ended this session. %s stays yours, and you can connect again.", name)
}

// NickKept describes how long the user is guaranteed to own their nickname after the session ends.
func (u User) NickKept() string {
	name := u.Nick.Display
	if u.Who.Guest() {
		return u.Lang.Text("%s becomes free as soon as the cluster knows that you have left.", name)
	}
	var grace id.Duration
	registered := false
	u.View(func(st *fsm.State) {
		grace = st.Settings().Span(setting.LeaseGrace)
		registered = st.Lease().Nick(u.Nick.Key).Registered
	})
	if registered {
		return u.Lang.Text("%s is registered: it stays yours.", name)
	}
	return u.Lang.Text("%s stays yours for at least %s.", name, RoundedDuration(grace))
}

// NickAfter describes the status of the nickname after the session has detached from the cluster. released is true if
// the user released the nickname. err is the error from detaching. The result is "" if the user only leaves one of
// several sessions.
func (u User) NickAfter(released bool, err error) string {
	name := u.Nick.Display
	if err != nil && released {
		return u.Lang.Text("It is not known yet whether %s is free.", name)
	}
	now := fsm.Query(u.View, func(st *fsm.State) lease.Status { return st.Lease().Nick(u.Nick.Key) })
	switch {
	case err != nil:
		return u.NickKept()
	case now.Owner != u.Who:
		return NickFreed(u.Lang, name)
	case now.State == lease.Held && released:
		return u.Lang.Text("%s stays yours, because another of your sessions uses it.", name)
	case now.State == lease.Held:
		return ""
	}
	return u.NickKept()
}

// NickFreed says that the user's nickname has no owner any more.
func NickFreed(l lang.Lang, name string) string {
	return l.Text("%s is free now.", name)
}

// TeamNickKept says that the user's team nickname never expires.
func TeamNickKept(name string) *lang.Phrase {
	return lang.New("%s is your nickname in the team, and does not expire.", name)
}

// IsOnTeamServer reports whether a user is a team member on a server with an allowlist. The team file then gives the
// user their nickname and their keys, so no text advises them to register a nickname or to add a key with a code.
func IsOnTeamServer(st *fsm.State, who id.Identity) bool {
	_, isMember := st.TeamNick(who)
	return isMember && st.Settings().Get(setting.Allowlist) == 1
}
