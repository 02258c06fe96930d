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
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

// Shorten truncates text to the start of its first line, which is enough for its author to recognise it.
func Shorten(line string) string {
	const limit = 60
	short, rest, more := strings.Cut(line, "\n")
	if displaywidth.String(short) > limit || (more && strings.TrimSpace(rest) != "") {
		return strings.TrimRight(displaywidth.TruncateString(short, limit, ""), " ") + " ..."
	}
	return short
}

// reasonSuffix returns ": reason" for appending to a notice, or "" if the reason is empty.
func reasonSuffix(l lang.Lang, reason string) string {
	if reason == "" {
		return ""
	}
	return l.Text(": %s", reason)
}

// BanSuffix formats the operator, remaining time and reason of a ban for appending to a sentence, for example " by
// alice for 2 h more: too loud".
func BanSuffix(l lang.Lang, b ban.Ban, now id.Time) string {
	text := ""
	switch {
	case b.ByNick != "" && b.Until > 0:
		text = l.Text(" by %s for %s more", b.ByNick, BanTimeLeft(l, b, now))
	case b.ByNick != "":
		text = l.Text(" by %s", b.ByNick)
	case b.Until > 0:
		text = l.Text(" for %s more", BanTimeLeft(l, b, now))
	}
	return text + reasonSuffix(l, b.Reason)
}

// BanTimeLeft returns how much longer a ban lasts.
func BanTimeLeft(l lang.Lang, b ban.Ban, now id.Time) string {
	if b.Until == 0 {
		return l.Text("for good")
	}
	return lang.Span(render.Left(fsmtime.ToDuration(b.Until.Sub(now)))).In(l)
}

// FormatMotd formats the message of the day. The by parameter is its author, and is empty if the message was set
// through a node's local socket. Multi-line text starts on a new line, so that ASCII art stays aligned. Its lines
// are indented, because only the server's own output may start in the first column.
func FormatMotd(l lang.Lang, by, text string) string {
	gap := " "
	if strings.Contains(text, "\n") {
		gap = "\n"
	}
	return l.Text("From %s:%s", cmp.Or(by, l.Text("the operators")), strings.ReplaceAll(gap+render.ExpandTabs(text), "\n", "\n  "))
}

// FormatInvitation returns the notice for an invitation to a room.
func FormatInvitation(l lang.Lang, by, place string) string {
	return l.Text("%s invites you to %s: /join %s", by, place, place)
}

// ErasureDeadlineNotice explains when erased text is removed from disk, and that earlier backups still contain it.
func ErasureDeadlineNotice(l lang.Lang, view func(func(*fsm.State))) string {
	within := fsm.Query(view, func(st *fsm.State) id.Duration { return st.Settings().Span(setting.EraseWithin) })
	return l.Text("What is erased leaves the disks of this server within %s. Backups that were made before keep it.", ExactDuration(within))
}

// ExplainLookAlikeRoom explains that a room cannot be created because its name looks like that of an existing room.
func ExplainLookAlikeRoom(l lang.Lang, typed, other string) string {
	return l.Text("That looks like %s%s, which exists. To go there: /join %s", other, LookAlikeHint(l, typed, other), other)
}

// LookAlikeHint returns a parenthesized hint that identifies a character in which two look-alike names differ. It
// returns "" if they differ only in ASCII letters or Chinese characters, which users can tell apart.
func LookAlikeHint(l lang.Lang, typed, other string) string {
	if typed == "" { // The caller does not know what was typed.
		return ""
	}
	if r := distinguishingRune(other, typed); r != 0 {
		return l.Text(" (its %s is U+%04X)", displayRune(l, r), r)
	}
	if r := distinguishingRune(typed, other); r != 0 {
		return l.Text(" (your %s is U+%04X)", displayRune(l, r), r)
	}
	return ""
}

// distinguishingRune returns the first letter of a that is not in b, or 0. ASCII letters and Chinese
// characters do not count.
func distinguishingRune(a, b string) rune {
	for _, r := range a {
		if r > unicode.MaxASCII && !unicode.Is(unicode.Han, r) && !strings.ContainsRune(b, r) {
			return r
		}
	}
	return 0
}

// displayRune returns r as a string. For a combining mark it returns the word "mark", because the mark itself would
// alter the preceding character.
func displayRune(l lang.Lang, r rune) string {
	if unicode.Is(unicode.M, r) {
		return l.Text("mark")
	}
	return string(r)
}

// JoinWithAnd returns a list for use in a sentence: "alice, bob and carol".
func JoinWithAnd(l lang.Lang, list []string) string {
	if n := len(list) - 1; n > 0 {
		return l.Text("%s and %s", strings.Join(list[:n], l.Text(", ")), list[n])
	}
	return strings.Join(list, "")
}

// JoinWithOr returns a list for use in a sentence: "on, mentions or off".
func JoinWithOr(l lang.Lang, list []string) string {
	if n := len(list) - 1; n > 0 {
		return l.Text("%s or %s", strings.Join(list[:n], l.Text(", ")), list[n])
	}
	return strings.Join(list, "")
}

// TruncateList returns the first n items. If any are omitted, it appends "and N more" to the last item.
func TruncateList(l lang.Lang, n int, list []string) []string {
	if len(list) <= n {
		return list
	}
	cut := slices.Clone(list[:n])
	cut[n-1] = l.Text("%s and %s more", cut[n-1], FormatCount(len(list)-n))
	return cut
}

// ExplainTooLong explains that a text exceeds its character limit. subject is a phrase or the name of a setting.
func ExplainTooLong(subject any, length, limit int) *lang.Phrase {
	return lang.New("%s can have at most %s characters. Yours has %s.", subject, FormatCount(limit), FormatCount(length))
}

// WithGuestOrBotLabel appends "(guest)" or "(bot)" to a nickname if applicable. The labels cannot be spoofed, because
// a nickname cannot contain them.
func WithGuestOrBotLabel(l lang.Lang, name string, who id.Identity, bot bool) string {
	if who.Guest() {
		return l.Text("%s (guest)", name)
	}
	if bot {
		return l.Text("%s (bot)", name)
	}
	return name
}

// JoinSentences joins two sentences with a space. It omits the space after a Chinese full stop, which includes its
// own spacing. Either sentence may be empty.
func JoinSentences(first, second string) string {
	if first == "" || second == "" || strings.HasSuffix(first, "。") {
		return first + second
	}
	return first + " " + second
}
