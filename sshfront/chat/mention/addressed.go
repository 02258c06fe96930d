package mention

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/nick"
)

// AddressedNames returns the possible nicknames in a leading "alice, bob:" prefix and after each @ in the text. It
// tries at most limit spellings.
func AddressedNames(text string, limit int) (all []lease.Nick) {
	tried := 0
	try := func(word string) {
		tried++
		if tried > limit {
			return
		}
		if n, err := nick.Parse(word); err == nil {
			all = append(all, lease.Nick(n))
		}
	}
	if end := strings.IndexAny(text, ":：\n"); end > 0 && text[end] != '\n' {
		for word := range strings.FieldsFuncSeq(text[:end], func(r rune) bool { return strings.ContainsRune(",，、", r) }) {
			try(strings.TrimSpace(word))
		}
	}
	for _, rest := range strings.Split(strings.ReplaceAll(text, "＠", "@"), "@")[1:] {
		last := ' '
		for i, r := range rest[:min(len(rest), nick.MaxBytes)] + " " {
			inName := unicode.In(r, unicode.L, unicode.N, unicode.M)
			if i > 0 && (!inName || r >= utf8.RuneSelf || last >= utf8.RuneSelf) { // some writing systems do not separate words with spaces
				try(rest[:i])
			}
			last = r
			if !inName && !strings.ContainsRune("-_.", r) {
				break
			}
		}
	}
	return all
}

// MemberNickMatcher returns a function that reports whether a nickname belongs to a member of a room. The function takes
// the state's lock.
func MemberNickMatcher(view lookup.View, place string) func(name string) bool {
	return func(name string) bool {
		return fsm.Query(view, func(st *fsm.State) bool { return IsMemberNick(st, place, name) })
	}
}
