package host

import (
	"cmp"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

// LoginNick returns the nickname under which a client of the given kind logs in. The nickname may be invalid or taken,
// which its claim then reports. stated is the nickname in a bot's hello, or the one that a terminal has held before. If
// it is empty, the SSH user name counts.
//
// LoginNick refuses a program that would act as a person by mistake, and counts and logs that refusal. An SSH client
// falls back to a person's key if a job's own key is missing or not listed, and only the requested name shows that. Any
// error is an *End. Its cause is Unreachable if the node has no quorum, because the job's key may have been listed since.
func (c *Client) LoginNick(kind clientkind.Kind, stated string) (string, error) {
	r := nickRequest{who: c.who, kind: kind, name: cmp.Or(stated, c.user), isStated: stated != ""}
	var name string
	var refusal *lang.Phrase
	c.host.View(func(st *fsm.State) { name, refusal = r.choose(st), r.checkJob(st) })
	if refusal == nil {
		return name, nil
	}
	c.turnedAwayForPersonsKey()
	if c.host.Health().State != Serving {
		return "", &End{Cause: Unreachable, Text: c.cannotCheckKeyText() + "\n" + refusal.In(c.Lang())}
	}
	return "", &End{Cause: Excluded, Text: refusal.In(c.Lang()), Denied: true}
}

// DefaultNick returns the nickname that a command of the client has at present. It is zero if the user has no nickname,
// and the SSH user name is invalid.
func (c *Client) DefaultNick() lease.Nick {
	return fsm.Query(c.host.View, nickRequest{who: c.who, name: c.user}.bestOwnNick)
}

// nickRequest is the nickname that a client asks for at its login.
type nickRequest struct {
	who      id.Identity
	kind     clientkind.Kind
	name     string
	isStated bool // the client has named the nickname apart from its SSH user name
}

// choose returns the nickname to claim. Only a bot chooses its name deliberately. Other clients often send the local
// user name.
func (r nickRequest) choose(st *fsm.State) string {
	switch {
	case r.kind == clientkind.Command:
		return r.bestOwnNick(st).Display
	case r.kind == clientkind.Bot && (r.isStated || r.isAvailable(st)):
		return r.name
	}
	return r.nameOrTeamNick(st)
}

// checkJob returns a refusal if a program has a person's key, and asks for a nickname that shows another intent.
func (r nickRequest) checkJob(st *fsm.State) *lang.Phrase {
	if r.kind.IsPerson() || chat.IsMarkedBot(st, r.who) || r.isOwned(st) {
		return nil
	}
	requested, _ := nick.Parse(r.name)
	namesBot := chat.IsMarkedBot(st, chat.UserNamedAtLogin(st, lease.Nick(requested)))
	own := nickRequest{who: r.who}.bestOwnNick(st)
	// A key that has never had another nickname has no person to act as. Its claim reports if the nickname is taken.
	if namesBot && own.Key != "" && own.Key != requested.Key {
		return lang.New("%s is a bot, but this is the key of %s.\n"+
			"A job needs its own listed key: ssh -i KEY. If you are %[2]s, log in as %[2]s@HOST.", requested.Display, own.Display)
	}
	if team, ofTeam := st.TeamNick(r.who); ofTeam && r.kind == clientkind.Bot && !record.CountsAsBot(st, r.who) {
		return lang.New("This is the key of %s, but the bot has asked for another nickname.\n"+
			"A bot needs its own key in the team file. If %[1]s is this bot, log in as %[1]s@HOST.", team.Display)
	}
	return nil
}

// isOwned reports whether the user owns the requested nickname.
func (r nickRequest) isOwned(st *fsm.State) bool {
	n, err := chat.ParseNickToClaim(st, r.who, r.name)
	return err == nil && st.Lease().Row(n.Key).Owner == r.who
}

// isAvailable reports whether the requested nickname is valid, and no other user owns it.
func (r nickRequest) isAvailable(st *fsm.State) bool {
	n, err := chat.ParseNickToClaim(st, r.who, r.name)
	return err == nil && !chat.IsOwnedByOther(st, r.who, n)
}

// nameOrTeamNick returns a team member's team nickname, unless they ask for another nickname that they own. For other
// users it returns the requested name.
func (r nickRequest) nameOrTeamNick(st *fsm.State) string {
	team, ofTeam := st.TeamNick(r.who)
	if !ofTeam {
		return r.name
	}
	if n, _ := chat.ParseNickToClaim(st, r.who, r.name); n.Key == team.Key || !r.isOwned(st) {
		return team.Display
	}
	return r.name
}

// bestOwnNick returns one of the user's nicknames. It prefers the requested name, then the team nickname, then a
// nickname with a live session, then any other. A user who owns no nickname gets the requested name, or their previous
// nickname if the requested name is invalid or belongs to another user.
func (r nickRequest) bestOwnNick(st *fsm.State) (name lease.Nick) {
	requested, _ := chat.ParseNickToClaim(st, r.who, r.nameOrTeamNick(st))
	for _, key := range st.Lease().Owned(r.who) {
		switch n := st.Lease().Nick(key); {
		case key == requested.Key:
			return n.Nick
		case isFallbackNick(key):
		case name.Key == "" || len(n.Live) > 0:
			name = n.Nick
		}
	}
	if name.Key != "" {
		return name
	}
	if requested.Key != "" && !chat.IsOwnedByOther(st, r.who, requested) {
		return requested
	}
	user, _ := st.Users().Get(r.who)
	if previous, err := chat.ParseNickToClaim(st, r.who, user.Nick); err == nil && !isFallbackNick(previous.Key) {
		return previous
	}
	return requested
}
