package texts

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/lang"
)

// NameRefused says why the user did not get the name n.
func (u User) NameRefused(n lease.Nick, a fsm.Answer) string {
	switch a.Code {
	case fsm.Taken:
		return u.nameTaken(n, a.Refusal)
	case fsm.TooMany:
		if r := a.Refusal; r != nil && r.Setting == setting.LimitSessions {
			return u.Lang.Text("You have %s, which is the limit.", lang.Count(int(r.Limit), "session"))
		}
		return u.tooManyNames(a.Refusal)
	case fsm.Unwanted:
		return u.Lang.Text("The operators of this server refuse the name %s. Choose another one.", n.Display)
	case fsm.Unregistered:
		return u.NotRegistered()
	}
	return u.Refused(a)
}

// nameTaken says that n belongs to another user, or looks like a name that does. A user
// without a name also gets the keys and times, to decide what to do.
func (u User) nameTaken(n lease.Nick, refusal *fsm.Refusal) string {
	if refusal == nil {
		return u.Lang.Text("%s belongs to another key.", n.Display)
	}
	rival := refusal.Rival
	var now id.Time
	var grace, kept id.Duration
	var key id.Fingerprint
	here, ofTeam := false, false
	u.View(func(st *fsm.State) {
		now = st.Time()
		grace = st.Settings().Span(setting.LeaseGrace)
		kept = grace
		if rival.Registered {
			kept = st.Settings().Span(setting.RegistrationTTL)
		}
		key = lookup.Key(st, rival.Owner)
		ofTeam = st.Lease().Row(rival.Key).Team
		here = online.Connected(st, rival.Owner)
	})
	gone := rival.Until.Add(-grace)
	text := u.Lang.Text("%s belongs to another key, and its owner is here.", n.Display)
	until := u.Lang.Text("%s after its owner leaves, unless the owner returns", Lasted(kept))
	switch rival.State {
	case lease.Held:
		if !here {
			text = u.Lang.Text("%s belongs to another key; a script of its owner keeps it.", n.Display)
		}
	case lease.Grace:
		text = u.Lang.Text("%s belongs to another key; its owner left %s ago.", n.Display, Lasted(now.Sub(gone)))
		until = u.Lang.Text("%s from now at the earliest", lang.Span(Left(gone.Add(kept).Sub(now))))
	case lease.Reserved:
		text = u.Lang.Text("%s belongs to another key; it is registered.", n.Display)
		until = u.Lang.Text("%s from now, unless the owner returns", lang.Span(Left(rival.Until.Sub(now))))
	}
	if rival.Owner.Guest() {
		until = u.Lang.Text("its guest leaves")
	}
	if ofTeam {
		until = u.Lang.Text("no end, because it is a name of the team")
	}
	if rival.Key != n.Key {
		text = u.Lang.Text("%s looks like %s%s, which belongs to another key.", n.Display, rival.Display, UnlikeIn(u.Lang, n.Display, rival.Display))
	}
	if u.Name.Key != "" {
		return text
	}
	theirs, mine := "\n"+u.Lang.Text("  its key    %s", key), "\n"+u.Lang.Text("  your key   %s", u.Key)
	if rival.Owner.Guest() {
		theirs = ""
	}
	if u.Who.Guest() {
		mine = ""
	}
	return text + theirs + mine +
		"\n" + u.Lang.Text("  since      %s (%s)", u.clock(rival.Wall), Lasted(now.Sub(rival.Since))) +
		"\n" + u.Lang.Text("  until      %s", until) +
		u.ifYours(rival)
}

// ifYours says how the owner of a name can prove that it is theirs.
func (u User) ifYours(rival lease.Status) string {
	if rival.Owner.Guest() {
		return ""
	}
	text := "\n" + u.Lang.Text("If %s is you, connect with that key: ssh -i KEYFILE ...", rival.Display)
	if !u.Terminal || u.Who.Guest() {
		return text
	}
	return text + "\n" + u.Lang.Text("If %s is you, type the code that /key add shows on your other device.", rival.Display)
}

// tooManyNames says that the user, or the cluster, has as many names as it may have.
func (u User) tooManyNames(r *fsm.Refusal) string {
	var owned []string
	u.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(u.Who) {
			owned = append(owned, st.Lease().Name(key).Display)
		}
	})
	if u.Who.Guest() {
		return u.Lang.Text("There are too many guests now. With a key you can log in as a user: %s", MakeKey)
	}
	if r == nil || int64(len(owned)) < r.Limit {
		return u.Lang.Text("No more names or users fit into this cluster. Its operators can raise the limit.")
	}
	return u.Lang.Text("You have %s already, which is the limit: %s. Log in as one of them. /release gives a name up.", lang.Count(len(owned), "name"), strings.Join(owned, ", "))
}

// SessionEnded says why the cluster has ended the session.
func (u User) SessionEnded(w turn.Why) string {
	name := u.Name.Display
	mine := fsm.Query(u.View, func(st *fsm.State) bool { return st.Lease().Name(u.Name.Key).Owner == u.Who })
	switch {
	case w == turn.KeyGone:
		return u.Lang.Text("Your key was removed. This session has ended.")
	case w == turn.Erased:
		return u.Lang.Text("You were erased from this server, with your names and messages. This session has ended. If you log in again, you are a new user.") +
			"\n" + OffDisksIn(u.Lang, u.View)
	case w == turn.GaveWay:
		return u.Lang.Text("You have opened one session too many. This one has ended, because it was heard from longest ago.")
	case u.Who.Guest():
		return u.Lang.Text("An operator has ended this session. %s is free now.", name)
	case !mine:
		return u.Lang.Text("An operator has freed %s, so this session has ended. You can connect again, under any free name.", name)
	}
	return u.Lang.Text("An operator has ended this session. %s stays yours, and you can connect again.", name)
}

// NameKept says for how long the name is sure to stay the user's after the session has ended.
func (u User) NameKept() string {
	name := u.Name.Display
	if u.Who.Guest() {
		return u.Lang.Text("%s becomes free as soon as the cluster knows that you have left.", name)
	}
	var grace id.Duration
	registered := false
	u.View(func(st *fsm.State) {
		grace = st.Settings().Span(setting.LeaseGrace)
		registered = st.Lease().Name(u.Name.Key).Registered
	})
	if registered {
		return u.Lang.Text("%s is registered: it stays yours.", name)
	}
	return u.Lang.Text("%s stays yours for at least %s.", name, Lasted(grace))
}

// NameAfter says what has become of the name after the session has left the cluster. released
// reports that the user gave the name up, and err is the error of leaving.
func (u User) NameAfter(released bool, err error) string {
	name := u.Name.Display
	if err != nil && released {
		return u.Lang.Text("It is not known yet whether %s is free.", name)
	}
	var now lease.Status
	var node string
	u.View(func(st *fsm.State) {
		now = st.Lease().Name(u.Name.Key)
		if others := Terminals(st, now.Live); len(others) > 0 {
			node = NodeOf(u.Lang, st, others[0])
		}
	})
	switch {
	case err != nil:
		return u.NameKept()
	case now.Owner != u.Who:
		return u.Lang.Text("%s is free now.", name)
	case now.State == lease.Held && node == "":
		return u.Lang.Text("%s stays yours: a script or a bot of yours is on it.", name)
	case now.State == lease.Held:
		return u.Lang.Text("%s stays yours: your other terminal (%s) is on it.", name, node)
	}
	return u.NameKept()
}
