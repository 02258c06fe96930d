package texts

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

// Shorten returns as much of a line as its author needs to recognise it.
func Shorten(line string) string {
	const limit = 60
	short, rest, more := strings.Cut(line, "\n")
	if displaywidth.String(short) > limit || (more && strings.TrimSpace(rest) != "") {
		return strings.TrimRight(displaywidth.TruncateString(short, limit, ""), " ") + " ..."
	}
	return short
}

// ReasonIn returns a reason as it follows what was done, or nothing if none was given.
func ReasonIn(l lang.Lang, why string) string {
	if why == "" {
		return ""
	}
	return l.Text(": %s", why)
}

// BecauseIn returns by whom a ban was made, for how much longer it lasts, and why. It follows
// what the ban does: " by alice for 2 h more: too loud".
func BecauseIn(l lang.Lang, b ban.Ban, now id.Time) string {
	text := ""
	switch {
	case b.ByNick != "" && b.Until > 0:
		text = l.Text(" by %s for %s more", b.ByNick, TimeLeft(l, b, now))
	case b.ByNick != "":
		text = l.Text(" by %s", b.ByNick)
	case b.Until > 0:
		text = l.Text(" for %s more", TimeLeft(l, b, now))
	}
	return text + ReasonIn(l, b.Reason)
}

// TimeLeft returns how much longer a ban lasts.
func TimeLeft(l lang.Lang, b ban.Ban, now id.Time) string {
	if b.Until == 0 {
		return l.Text("for good")
	}
	return lang.Span(render.Left(fsmtime.ToDuration(b.Until.Sub(now)))).In(l)
}

// MotdIn returns the message of the day as users see it. by is empty if it was set through a
// node's own socket. A text of several lines begins in a new row, so that a drawing stays whole. Its
// lines are indented, because only the server's own lines begin in the first column.
func MotdIn(l lang.Lang, by, text string) string {
	gap := " "
	if strings.Contains(text, "\n") {
		gap = "\n"
	}
	return l.Text("From %s:%s", cmp.Or(by, l.Text("the operators")), strings.ReplaceAll(gap+render.ExpandTabs(text), "\n", "\n  "))
}

// InvitedIn shows a user who has invited them to a room.
func InvitedIn(l lang.Lang, by, place string) string {
	return l.Text("%s invites you to %s: /join %s", by, place, place)
}

// OffDisksIn says when erased text has left the disks, and what keeps it.
func OffDisksIn(l lang.Lang, view func(func(*fsm.State))) string {
	within := fsm.Query(view, func(st *fsm.State) id.Duration { return st.Settings().Span(setting.EraseWithin) })
	return l.Text("What is erased leaves the disks of this server within %s. Backups that were made before keep it.", Exact(within))
}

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

// AllOf returns a list for use in a sentence: "alice, bob and carol".
func AllOf(l lang.Lang, list []string) string {
	if n := len(list) - 1; n > 0 {
		return l.Text("%s and %s", strings.Join(list[:n], l.Text(", ")), list[n])
	}
	return strings.Join(list, "")
}

// OneOf returns a list for use in a sentence: "on, mentions or off".
func OneOf(l lang.Lang, list []string) string {
	if n := len(list) - 1; n > 0 {
		return l.Text("%s or %s", strings.Join(list[:n], l.Text(", ")), list[n])
	}
	return strings.Join(list, "")
}

// AtMost returns the first n items. If there are more, the last one says how many.
func AtMost(l lang.Lang, n int, list []string) []string {
	if len(list) <= n {
		return list
	}
	cut := slices.Clone(list[:n])
	cut[n-1] = l.Text("%s and %s more", cut[n-1], Count(len(list)-n))
	return cut
}

// TooLong says that a text has more characters than its limit. what is a phrase or the name of a setting.
func TooLong(what any, has, limit int) *lang.Phrase {
	return lang.New("%s can have at most %s characters. Yours has %s.", what, Count(limit), Count(has))
}
