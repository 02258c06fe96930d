package admission

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

// NickRequest is the nickname that a client asks for at its login.
type NickRequest struct {
	Who      id.Identity
	Kind     clientkind.Kind
	Name     string
	IsStated bool // the client has named the nickname apart from its SSH user name
}

// Choose returns the nickname to claim. Only a bot chooses its name deliberately. Other clients often send the local
// user name.
func (r NickRequest) Choose(st *fsm.State) string {
	switch {
	case r.Kind == clientkind.Command:
		return r.BestOwnNick(st).Display
	case r.Kind == clientkind.Bot && (r.IsStated || r.isAvailable(st)):
		return r.Name
	}
	return r.nameOrTeamNick(st)
}

// CheckJob returns a refusal if a program has a person's key, and asks for a nickname that shows another intent. An SSH
// client falls back to a person's key if a job's own key is missing or not listed, and only the requested name shows that.
func (r NickRequest) CheckJob(st *fsm.State) *lang.Phrase {
	if r.Kind.IsPerson() || chat.IsMarkedBot(st, r.Who) || r.isOwned(st) {
		return nil
	}
	requested, _ := nick.Parse(r.Name)
	namesBot := chat.IsMarkedBot(st, chat.UserNamedAtLogin(st, lease.Nick(requested)))
	own := NickRequest{Who: r.Who}.BestOwnNick(st)
	// A key that has never had another nickname has no person to act as. Its claim reports if the nickname is taken.
	if namesBot && own.Key != "" && own.Key != requested.Key {
		return lang.New("%s is a bot, but this is the key of %s.\n"+
			"A job needs its own listed key: ssh -i KEY. If you are %[2]s, log in as %[2]s@HOST.", requested.Display, own.Display)
	}
	if team, ofTeam := st.TeamNick(r.Who); ofTeam && r.Kind == clientkind.Bot && !record.CountsAsBot(st, r.Who) {
		return lang.New("This is the key of %s, but the bot has asked for another nickname.\n"+
			"A bot needs its own key in the team file. If %[1]s is this bot, log in as %[1]s@HOST.", team.Display)
	}
	return nil
}

// isOwned reports whether the user owns the requested nickname.
func (r NickRequest) isOwned(st *fsm.State) bool {
	n, err := chat.ParseNickToClaim(st, r.Who, r.Name)
	return err == nil && st.Lease().Row(n.Key).Owner == r.Who
}

// isAvailable reports whether the requested nickname is valid, and no other user owns it.
func (r NickRequest) isAvailable(st *fsm.State) bool {
	n, err := chat.ParseNickToClaim(st, r.Who, r.Name)
	return err == nil && !chat.IsOwnedByOther(st, r.Who, n)
}

// nameOrTeamNick returns a team member's team nickname, unless they ask for another nickname that they own. For other
// users it returns the requested name.
func (r NickRequest) nameOrTeamNick(st *fsm.State) string {
	team, ofTeam := st.TeamNick(r.Who)
	if !ofTeam {
		return r.Name
	}
	if n, _ := chat.ParseNickToClaim(st, r.Who, r.Name); n.Key == team.Key || !r.isOwned(st) {
		return team.Display
	}
	return r.Name
}

// BestOwnNick returns one of the user's nicknames. It prefers the requested name, then the team nickname, then a
// nickname with a live session, then any other. A user who owns no nickname gets the requested name, or their previous
// nickname if the requested name is invalid or belongs to another user.
func (r NickRequest) BestOwnNick(st *fsm.State) (name lease.Nick) {
	requested, _ := chat.ParseNickToClaim(st, r.Who, r.nameOrTeamNick(st))
	for _, key := range st.Lease().Owned(r.Who) {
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
	if requested.Key != "" && !chat.IsOwnedByOther(st, r.Who, requested) {
		return requested
	}
	user, _ := st.Users().Get(r.Who)
	if previous, err := chat.ParseNickToClaim(st, r.Who, user.Nick); err == nil && !isFallbackNick(previous.Key) {
		return previous
	}
	return requested
}

// fallbackNickPrefix is the prefix of the generated nickname that a passive command claims if its default nickname is
// unavailable.
const fallbackNickPrefix = "reader-"

func isFallbackNick(key string) bool {
	digits, is := strings.CutPrefix(key, fallbackNickPrefix)
	return is && len(digits) == 6 && strings.Trim(digits, "0123456789") == ""
}

// FallbackNick returns the user's existing fallback nickname, or generates a new one. Messages are never sent under
// this nickname.
func FallbackNick(st *fsm.State, who id.Identity) lease.Nick {
	name, _ := chat.ParseNewNick(fmt.Sprintf("%s%06d", fallbackNickPrefix, rand.N(1_000_000)))
	for _, key := range st.Lease().Owned(who) {
		if isFallbackNick(key) {
			name = st.Lease().Nick(key).Nick
		}
	}
	return name
}
