package chat

import (
	"cmp"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

// ParseNewNick parses a nickname and applies the rules for newly claimed nicknames. The error is a user-facing
// explanation of why the nickname is invalid.
func ParseNewNick(typed string) (lease.Nick, error) {
	n, err := parseName(typed)
	if err != nil {
		return lease.Nick{}, err
	}
	if nick.Reserved(n) {
		return lease.Nick{}, lang.New("%s is reserved for the server. Choose another nickname.", n.Display)
	}
	if err := nick.CheckScripts(n); err != nil {
		return lease.Nick{}, err
	}
	return lease.Nick(n), nil
}

// ParseNickToClaim parses a nickname that a user wants to claim. If the user already owns the nickname, the rules for
// new nicknames do not apply.
func ParseNickToClaim(st *fsm.State, who id.Identity, typed string) (lease.Nick, error) {
	n, err := parseName(typed)
	if err != nil {
		return lease.Nick{}, err
	}
	if has := st.Lease().Nick(n.Key); has.State == lease.Free || has.Owner != who {
		if _, err := ParseNewNick(typed); err != nil {
			return lease.Nick{}, err
		}
	}
	return WithCompatibleSkeletons(st, who, n), nil
}

// WithCompatibleSkeletons returns n with the skeletons to use when the given user claims it. The state machine
// compares skeletons as bytes, and may hold skeletons from an earlier release that detected fewer look-alikes. A user
// who already owns the nickname keeps the old skeletons if the new skeletons would conflict with another user's
// nickname. For any other user, the function selects the version of the skeletons that matches an existing look-alike
// or a blocked nickname, so that the state machine detects the conflict.
func WithCompatibleSkeletons(st *fsm.State, who id.Identity, n nick.Nickname) lease.Nick {
	taken := func(n nick.Nickname) bool {
		_, is := st.Lease().Conflict(lease.Nick(n), who)
		return is
	}
	has := st.Lease().Nick(n.Key)
	switch {
	case has.State == lease.Free || has.Owner != who:
		for v := range nick.Variants(n) {
			if taken(v) || st.Refused().Refuses(v.Skeletons, who) {
				return lease.Nick(v)
			}
		}
	case taken(n) && has.Display == n.Display:
		return has.Nick
	case taken(n):
		return lease.Nick(nick.Unfolded(n))
	}
	return lease.Nick(n)
}

// IsOwnedByOther reports whether nickname n or a look-alike is owned by anyone other than the given user.
func IsOwnedByOther(st *fsm.State, who id.Identity, n lease.Nick) bool {
	has, ok := lookup.Owner(st, n)
	return ok && has.Owner != who
}

// parseName parses a nickname or room name. If the name contains a newline, as a pasted name may, the error says "a
// line break" instead of showing the code point.
func parseName(typed string) (nick.Nickname, error) {
	n, err := nick.Parse(typed)
	if e, ok := err.(*nick.Error); ok && e.About == "U+000A" {
		err = lang.New(e.Format, lang.New("A line break"))
	}
	return n, err
}

// ParseUser parses a nickname that refers to another user. It accepts a leading @ and a trailing colon.
func ParseUser(typed string) (lease.Nick, error) {
	switch {
	case strings.HasPrefix(typed, "#"):
		return lease.Nick{}, lang.New("%s is a room, and not a user. To go there: /join %[1]s", texts.Shorten(typed))
	case strings.ContainsAny(typed, ",、"):
		return lease.Nick{}, lang.New("Type one nickname at a time, without a comma.")
	}
	name := strings.TrimPrefix(typed, "@")
	n, err := parseName(cmp.Or(strings.TrimSuffix(name, ":"), name))
	return lease.Nick(n), err
}

// ParseRoom parses a room name, with or without the leading #. The error is a user-facing text.
func ParseRoom(typed string) (string, error) {
	n, err := parseRoom(typed)
	if err != nil {
		return "", lang.New("Rooms are named like nicknames. %s", err)
	}
	if name := "#" + n.Key; room.Valid(name) {
		return name, nil
	}
	return "", lang.New("That is too long for the name of a room.")
}

func parseRoom(typed string) (nick.Nickname, error) { return parseName(strings.TrimPrefix(typed, "#")) }

// ReachableNick returns a nickname at which an identity can be reached. It returns lastKnown if the identity still
// owns that nickname. Otherwise it prefers a nickname that is in use to the identity's other nicknames.
func ReachableNick(st *fsm.State, who id.Identity, lastKnown string) (lease.Status, bool) {
	var best lease.Status
	for _, key := range st.Lease().Owned(who) {
		n := st.Lease().Nick(key)
		if n.Display == lastKnown {
			return n, true
		}
		if best.State == lease.Free || (!lookup.InUse(st, best.Ownership) && lookup.InUse(st, n.Ownership)) {
			best = n
		}
	}
	return best, best.State != lease.Free
}

// DisambiguateNick formats the last nickname of an identity for display. If another user now owns that nickname, it
// appends a prefix of the identity's key.
func DisambiguateNick(st *fsm.State, who id.Identity, name string) string {
	n, err := parseName(name)
	if now := st.Lease().Nick(n.Key); err == nil && now.State != lease.Free && now.Owner != who {
		return nickWithKey(name, who)
	}
	return name
}

func nickWithKey(name string, who id.Identity) string { return name + " (" + id.Short(who) + ")" }

// MayLogInAs reports whether a key is admitted, and an SSH user name names no other user. It ignores bans, so that a
// banned user sees the ban instead of logging in with another key.
func MayLogInAs(st *fsm.State, key id.Fingerprint, user string) bool {
	name, err := nick.Parse(user) // if the nickname is invalid, the user is later asked for another one
	who, admitted := st.Keys().Who(key)
	admitted = admitted && !st.UnlistedKey(key) && !st.Unregistered(who)
	if !admitted || err != nil {
		return admitted
	}
	named := UserNamedAtLogin(st, lease.Nick(name))
	return named == "" || named == who
}

// UserNamedAtLogin returns the user whom a login under nickname n names, or "" if there is none. That is the owner of n
// or of a look-alike. A free nickname names its last owner if an operator has marked that user as a bot, because a job
// keeps its login name after its bot was renamed, or its nickname has expired.
func UserNamedAtLogin(st *fsm.State, n lease.Nick) id.Identity {
	if owned, isOwned := lookup.Owner(st, n); isOwned {
		return owned.Owner
	}
	if last, _ := lookup.LastOwner(st, n.Key); IsMarkedBot(st, last.Identity) {
		return last.Identity
	}
	return ""
}

// IsMarkedBot reports whether an operator has marked a user as a bot.
func IsMarkedBot(st *fsm.State, who id.Identity) bool {
	bot, _ := st.Bots().Get(who)
	return bot.Marked
}
