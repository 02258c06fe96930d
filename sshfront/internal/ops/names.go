package ops

import (
	"cmp"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// ParseNewName returns a nickname that no user has yet, as a user typed it to claim it. The error is a text
// for the user and says why it cannot be a name.
func ParseNewName(typed string) (lease.Nick, error) {
	n, err := parseName(typed)
	if err != nil {
		return lease.Nick{}, err
	}
	if nick.Reserved(n) {
		return lease.Nick{}, lang.New("%s is reserved for the server. Choose another name.", n.Display)
	}
	if err := nick.CheckScripts(n); err != nil {
		return lease.Nick{}, err
	}
	return lease.Nick(n), nil
}

// NameFor parses a name that a user claims, and may have already. Names that exist stay with their owners,
// whatever the rules for new ones are.
func NameFor(st *fsm.State, who id.Identity, typed string) (lease.Nick, error) {
	n, err := parseName(typed)
	if err != nil {
		return lease.Nick{}, err
	}
	if has := st.Lease().Name(n.Key); has.State == lease.Free || has.Owner != who {
		if _, err := ParseNewName(typed); err != nil {
			return lease.Nick{}, err
		}
	}
	return Comparable(st, who, n), nil
}

// Comparable returns a name with the skeletons to propose for a user. The state compares only bytes,
// and may have skeletons of an earlier release, which found fewer look-alikes. A user who owns the
// name keeps those while another user has a name that looks like it only by now. Any other user gets
// those by which the state finds a look-alike, or a name that operators refuse.
func Comparable(st *fsm.State, who id.Identity, n nick.Name) lease.Nick {
	taken := func(n nick.Name) bool {
		_, is := st.Lease().Rival(lease.Nick(n), who)
		return is
	}
	has := st.Lease().Name(n.Key)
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
	if st.Level() < 3 { // so that nodes of the earlier release find the look-alikes that they know
		return lease.Nick(nick.Unfolded(n))
	}
	return lease.Nick(n)
}

// HasOther reports whether another user than who has the name n, or one that looks like it.
func HasOther(st *fsm.State, who id.Identity, n lease.Nick) bool {
	has, ok := lookup.Owner(st, n)
	return ok && has.Owner != who
}

// parseName is nick.Parse for text that may have been pasted: the error names a line break
// as one, not by its code point.
func parseName(typed string) (nick.Name, error) {
	n, err := nick.Parse(typed)
	if e, ok := err.(*nick.Error); ok && e.About == "U+000A" {
		err = lang.New(e.Format, lang.New("A line break"))
	}
	return n, err
}

// ParseUser returns the name of another user, typed with @ or without. A colon may follow it, as
// when a message is addressed.
func ParseUser(typed string) (lease.Nick, error) {
	switch {
	case strings.HasPrefix(typed, "#"):
		return lease.Nick{}, lang.New("%s is a room, and not a user. To go there: /join %[1]s", texts.Shorten(typed))
	case strings.ContainsAny(typed, ",、"):
		return lease.Nick{}, lang.New("Type one name at a time, without a comma.")
	}
	name := strings.TrimPrefix(typed, "@")
	n, err := parseName(cmp.Or(strings.TrimSuffix(name, ":"), name))
	return lease.Nick(n), err
}

// ParseRoom returns the name of a room, typed with # or without. The error is a text for the user.
func ParseRoom(typed string) (string, error) {
	n, err := parseRoom(typed)
	if err != nil {
		return "", err
	}
	if name := "#" + n.Key; room.Valid(name) {
		return name, nil
	}
	return "", lang.New("That is too long for the name of a room.")
}

func parseRoom(typed string) (nick.Name, error) { return parseName(strings.TrimPrefix(typed, "#")) }

// NameOf returns a name by which an identity can be reached: the last known one if it still
// belongs to the identity, else one that is in use, else any.
func NameOf(st *fsm.State, who id.Identity, lastKnown string) (lease.Status, bool) {
	var best lease.Status
	for _, key := range st.Lease().Owned(who) {
		n := st.Lease().Name(key)
		if n.Display == lastKnown {
			return n, true
		}
		if best.State == lease.Free || (!online.InUse(st, best.Name) && online.InUse(st, n.Name)) {
			best = n
		}
	}
	return best, best.State != lease.Free
}

// ToldApart returns the last name of an identity. If another one has that name now, the beginning
// of the key follows.
func ToldApart(st *fsm.State, who id.Identity, name string) string {
	n, err := parseName(name)
	if now := st.Lease().Name(n.Key); err == nil && now.State != lease.Free && now.Owner != who {
		return name + " (" + id.Short(who) + ")"
	}
	return name
}
