package chat

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// Name returns a nickname that no user has yet, as a user typed it to claim it. The error is a text
// for the user and says why it cannot be a name.
func Name(typed string) (lease.Nick, error) {
	n, err := parseName(typed)
	if err != nil {
		return lease.Nick{}, err
	}
	if nick.Reserved(n) {
		return lease.Nick{}, fmt.Errorf("%s is reserved for the server. Choose another name.", n.Display)
	}
	if err := nick.CheckScripts(n); err != nil {
		return lease.Nick{}, err
	}
	return lease.Nick(n), nil
}

// NameFor is Name for a user who may have the name already. Names that exist stay with their owners,
// whatever the rules for new ones are.
func NameFor(st *fsm.State, who id.Identity, typed string) (lease.Nick, error) {
	n, err := parseName(typed)
	if err != nil {
		return lease.Nick{}, err
	}
	if has := st.Lease().Name(n.Key); has.State == lease.Free || has.Owner != who {
		if _, err := Name(typed); err != nil {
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
	taken := func(n nick.Name) bool { _, is := st.Lease().Rival(lease.Nick(n), who); return is }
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
	has, ok := ownerOf(st, n)
	return ok && has.Owner != who
}

// WhyNot returns the text of an error of Name in a language.
func WhyNot(l lang.Lang, err error) string {
	if e, ok := err.(*nick.Error); ok {
		return l.Text(e.Format, e.About)
	}
	return err.Error()
}

// parseName is nick.Parse for text that may have been pasted: the error names a line break
// as one, not by its code point.
func parseName(typed string) (nick.Name, error) {
	n, err := nick.Parse(typed)
	if err != nil && strings.Contains(typed, "\n") {
		err = errors.New(strings.Replace(err.Error(), "U+000A ", "A line break ", 1))
	}
	return n, err
}

// typedName returns the name of another user, typed with @ or without. A colon may follow it, as
// when a message is addressed.
func typedName(typed string) (lease.Nick, error) {
	switch {
	case strings.HasPrefix(typed, "#"):
		return lease.Nick{}, fmt.Errorf("%s is a room, and not a user. To go there: /join %[1]s", shorten(typed))
	case strings.ContainsAny(typed, ",、"):
		return lease.Nick{}, errors.New("Type one name at a time, without a comma.")
	}
	name := strings.TrimPrefix(typed, "@")
	n, err := parseName(cmp.Or(strings.TrimSuffix(name, ":"), name))
	return lease.Nick(n), err
}

// Room returns the name of a room, typed with # or without. The error is a text for the user.
func Room(typed string) (string, error) {
	n, err := parseRoom(typed)
	if err != nil {
		return "", err
	}
	if name := "#" + n.Key; room.Valid(name) {
		return name, nil
	}
	return "", errors.New("That is too long for the name of a room.")
}

func parseRoom(typed string) (nick.Name, error) { return parseName(strings.TrimPrefix(typed, "#")) }

// LooksLike says that a room cannot be made because its name looks like that of another.
func LooksLike(typed, other string) string {
	return fmt.Sprintf("That looks like %s%s, which exists. To go there: /join %s", other, Unlike(typed, other), other)
}

// Unlike returns, in brackets, a letter that only one of two names that look alike has. It is
// empty if the names differ in ASCII letters or Chinese characters, because users can tell those
// apart.
func Unlike(typed, other string) string {
	if typed == "" { // it is not known
		return ""
	}
	if r := foreignLetter(other, typed); r != 0 {
		return fmt.Sprintf(" (its %s is U+%04X)", letter(r), r)
	}
	if r := foreignLetter(typed, other); r != 0 {
		return fmt.Sprintf(" (your %s is U+%04X)", letter(r), r)
	}
	return ""
}

// foreignLetter returns the first letter of a that is not in b, or 0. ASCII letters and Chinese
// characters do not count.
func foreignLetter(a, b string) rune {
	for _, r := range a {
		if r > unicode.MaxASCII && !unicode.Is(unicode.Han, r) && !strings.ContainsRune(b, r) {
			return r
		}
	}
	return 0
}

// letter returns r, or "mark" for a combining mark, which would change the letter before it.
func letter(r rune) string {
	if unicode.Is(unicode.M, r) {
		return "mark"
	}
	return string(r)
}

// ownerOf returns the owned name that a user means by n: n itself, or else one that looks
// like it.
func ownerOf(st *fsm.State, n lease.Nick) (lease.Status, bool) {
	if s := st.Lease().Name(n.Key); s.State != lease.Free {
		return s, true
	}
	for v := range nick.Variants(nick.Name(n)) {
		if s, is := st.Lease().Rival(lease.Nick(v), ""); is {
			return s, true
		}
	}
	return lease.Status{}, false
}

// nameOf returns a name by which an identity can be reached: the last known one if it still
// belongs to the identity, else one that is in use, else any.
func nameOf(st *fsm.State, who id.Identity, lastKnown string) (lease.Status, bool) {
	var best lease.Status
	for _, key := range st.Lease().Owned(who) {
		n := st.Lease().Name(key)
		if n.Display == lastKnown {
			return n, true
		}
		if best.State == lease.Free || best.State != lease.Held && n.State == lease.Held {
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
		return name + " (" + shortKey(who) + ")"
	}
	return name
}

// Owner returns the owned name that a user typed, with @ or without. The error is a text for the
// user. A name that only looks like it is refused, so that nothing reaches the wrong person.
func Owner(view func(func(*fsm.State)), typed string) (has lease.Status, err error) {
	n, err := typedName(typed)
	if err != nil {
		return has, err
	}
	found := false
	view(func(st *fsm.State) { has, found = ownerOf(st, n) })
	switch {
	case !found:
		return has, fmt.Errorf("Nobody has the name %s.", n.Display)
	case has.Key != n.Key:
		return has, fmt.Errorf("Nobody has the name %s, but %s%s looks like it.", n.Display, has.Display, Unlike(n.Display, has.Display))
	}
	return has, nil
}

// Present reports whether text is the name of a member of a room.
func Present(st *fsm.State, place, text string) bool {
	n, err := nick.Parse(text)
	if err != nil {
		return false
	}
	has := st.Lease().Name(n.Key)
	if has.State == lease.Free { // ownerOf would try all variants, which is too slow for each word of a message
		has, _ = st.Lease().Rival(lease.Nick(n), "")
	}
	return has.State != lease.Free && st.Rooms().In(place, has.Owner)
}

func noSuchName(c Call, typed lease.Nick) string {
	return c.Lang.Text("Nobody has the name %s. /names shows who is here.", typed.Display)
}

// guestMark follows the name of a user without a key. No name can contain it.
const guestMark = " (guest)"

// botMark follows the name of a bot. No name can contain it.
const botMark = " (bot)"

// withMark returns a name as other users see it.
func withMark(st *fsm.State, name string, who id.Identity) string {
	if who.Guest() {
		return name + guestMark
	}
	if isBot(st, who) {
		return name + botMark
	}
	return name
}

func isBot(st *fsm.State, who id.Identity) bool {
	_, is := st.Bots().Get(who)
	return is
}
