package chat

import (
	"cmp"
	"strings"
	"unicode"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/internal/mention"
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
		return lease.Nick{}, lang.New("%s is reserved for the server. Choose another name.", n.Display)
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
	has, ok := ownerOf(st, n)
	return ok && has.Owner != who
}

// WhyNot returns the text of an error of Name in a language.
func WhyNot(l lang.Lang, err error) string {
	if e, ok := err.(*nick.Error); ok {
		return l.Text(e.Format, e.About)
	}
	return l.Error(err)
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

// typedName returns the name of another user, typed with @ or without. A colon may follow it, as
// when a message is addressed.
func typedName(typed string) (lease.Nick, error) {
	switch {
	case strings.HasPrefix(typed, "#"):
		return lease.Nick{}, lang.New("%s is a room, and not a user. To go there: /join %[1]s", shorten(typed))
	case strings.ContainsAny(typed, ",、"):
		return lease.Nick{}, lang.New("Type one name at a time, without a comma.")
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
	return "", lang.New("That is too long for the name of a room.")
}

func parseRoom(typed string) (nick.Name, error) { return parseName(strings.TrimPrefix(typed, "#")) }

// LooksLikeIn says that a room cannot be made because its name looks like that of another.
func LooksLikeIn(l lang.Lang, typed, other string) string {
	return l.Text("That looks like %s%s, which exists. To go there: /join %s", other, UnlikeIn(l, typed, other), other)
}

// UnlikeIn returns, in brackets, a letter that only one of two names that look alike has. It is
// empty if the names differ in ASCII letters or Chinese characters, because users can tell those
// apart.
func UnlikeIn(l lang.Lang, typed, other string) string {
	if typed == "" { // it is not known
		return ""
	}
	if r := foreignLetter(other, typed); r != 0 {
		return l.Text(" (its %s is U+%04X)", letter(l, r), r)
	}
	if r := foreignLetter(typed, other); r != 0 {
		return l.Text(" (your %s is U+%04X)", letter(l, r), r)
	}
	return ""
}

// unlike is UnlikeIn as an argument of a phrase.
type unlike struct{ typed, other string }

func (u unlike) In(l lang.Lang) string { return UnlikeIn(l, u.typed, u.other) }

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
func letter(l lang.Lang, r rune) string {
	if unicode.Is(unicode.M, r) {
		return l.Text("mark")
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
		if best.State == lease.Free || (!InUse(st, best.Name) && InUse(st, n.Name)) {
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
func Owner(view func(func(*fsm.State)), typed string) (lease.Status, error) {
	return OwnerFor(Call{View: view}, typed)
}

// OwnerFor is Owner for the user of c. Its error also says what has become of the last
// owner of a name, if that user may know it.
func OwnerFor(c Call, typed string) (has lease.Status, err error) {
	n, err := typedName(typed)
	if err != nil {
		return has, err
	}
	found := false
	c.View(func(st *fsm.State) { has, found = ownerOf(st, n) })
	switch {
	case !found:
		return has, cmp.Or(nameGone(c, n), lang.New("Nobody has the name %s.", n.Display))
	case has.Key != n.Key:
		return has, lang.New("Nobody has the name %s, but %s%s looks like it.", n.Display, has.Display, unlike{n.Display, has.Display})
	}
	return has, nil
}

// Present reports whether text is the name of a member of a room.
func Present(st *fsm.State, place, text string) bool { return mention.Present(st, place, text) }

func noSuchName(c Call, typed lease.Nick) string {
	return c.Lang.Text("Nobody has the name %s. /names shows who is here.", typed.Display)
}

// unreachable is noSuchName for a user who wants to reach the owner of the name.
func unreachable(c Call, n lease.Nick) string {
	if why := nameGone(c, n); why != nil {
		return why.In(c.Lang)
	}
	return noSuchName(c, n)
}

// withMark returns a name as other users see it. No name can contain the marks for guests and bots.
func withMark(l lang.Lang, st *fsm.State, name string, who id.Identity) string {
	if who.Guest() {
		return l.Text("%s (guest)", name)
	}
	if isBot(st, who) {
		return l.Text("%s (bot)", name)
	}
	return name
}

func isBot(st *fsm.State, who id.Identity) bool {
	_, is := st.Bots().Get(who)
	return is
}
