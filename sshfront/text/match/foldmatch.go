package match

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// findFolded returns the byte range of the first match of word in text[at:], compared using Fold. A match always
// covers whole letters. It returns -1, -1 if there is no match or word is empty. It avoids making a folded copy of
// text, because it runs once per recipient of a message.
func findFolded(text, word string, at int) (from, to int) {
	table := loadFoldTable()
	first, _ := table.cutLetter(word)
	if first == "" {
		return -1, -1
	}
	lead := firstRune(first)
	composed := isDecomposable(lead)
	letter := -1 // offset of the most recently skipped letter, or -1
	for at = skipToCandidate(text, at, lead); at < len(text); at = skipToCandidate(text, at, lead) {
		r, size := utf8.DecodeRuneInString(text[at:])
		from, at = at, at+size
		if hasDifferentSecondChar(text[from:], word) {
			continue
		}
		switch f := table.lookup(r); {
		case f.attachesToPrevious() && letter >= 0 && composed: // this combining mark and the letter skipped before it may together form the first character of the word, as カ and ゛ form ガ
			from, letter = letter, -1
		case f.attachesToPrevious():
			continue
		case (!f.changes && r != lead) || (f.changes && firstRune(f.text) != lead):
			letter = from
			continue
		}
		if n := table.matchPrefixLen(text[from:], word); n > 0 {
			return from, from + n
		}
	}
	return -1, -1
}

// skipToCandidate returns the next offset whose character might fold to the rune lead. It skips most ASCII and
// Chinese characters by inspecting their bytes, which is cheaper than folding them.
func skipToCandidate(text string, at int, lead rune) int {
	for at < len(text) {
		switch c := text[at]; {
		case c < utf8.RuneSelf && rune(c)|0x20 != lead|0x20:
			at++
		case lead < utf8.RuneSelf && ((c >= 0xe4 && c <= 0xe9) || !utf8.RuneStart(c)): // skip common Chinese characters (U+4000 to U+9FFF) and UTF-8 continuation bytes
			at++
		default:
			return at
		}
	}
	return at
}

// hasDifferentSecondChar reports whether a and b both start with two ASCII characters and differ in the second one,
// ignoring case. It is a cheap way to rule out a match.
func hasDifferentSecondChar(a, b string) bool {
	return len(a) > 1 && len(b) > 1 && a[0]|a[1]|b[0]|b[1] < utf8.RuneSelf && a[1]|0x20 != b[1]|0x20
}

// isDecomposable reports whether r can also be written as a sequence of several code points.
func isDecomposable(r rune) bool {
	return r >= utf8.RuneSelf && (unicode.Is(unicode.Hangul, r) || norm.NFD.PropertiesString(string(r)).Decomposition() != nil)
}

// cutLetter returns the folded form of the first letter of s with its marks, and the rest of s.
func (t *foldTable) cutLetter(s string) (folded, rest string) {
	if s == "" {
		return "", ""
	}
	r, size := utf8.DecodeRuneInString(s)
	rest = s[size:]
	if rest == "" || rest[0] < utf8.RuneSelf || !t.lookup(firstRune(rest)).attachesToPrevious() {
		if f := t.lookup(r); f.changes {
			return f.text, rest
		}
		return s[:size], rest
	}
	rest = strings.TrimLeftFunc(rest, func(r rune) bool { return t.lookup(r).attachesToPrevious() })
	return Fold(s[:len(s)-len(rest)]), rest
}

// matchPrefixLen returns the byte length of the prefix of text that equals word after folding, or 0 if there is none.
func (t *foldTable) matchPrefixLen(text, word string) int {
	var have, want string // folded bytes of text and word that are not compared yet
	rest := text
	for have != "" || want != "" || word != "" {
		if have == "" {
			have, rest = t.cutLetter(rest)
		}
		if want == "" {
			want, word = t.cutLetter(word)
		}
		n := min(len(have), len(want))
		if n == 0 || have[:n] != want[:n] {
			return 0
		}
		have, want = have[n:], want[n:]
	}
	// leave trailing invisible characters out of the match, because some of them, such as the Persian half space, mark
	// the end of a word
	isInvisible := func(r rune) bool { return unicode.Is(unicode.Cf, r) }
	return len(strings.TrimRightFunc(text[:len(text)-len(rest)], isInvisible))
}

// isShortWordWithOtherAccents reports whether the searched word has at most three letters and the matched text has
// different accents. Such a match is probably an unrelated word. For example, the English "the" matches the nickname
// Thế once accents are removed.
func isShortWordWithOtherAccents(spelling, word string) bool {
	const short = 3 // maximum number of letters in a short word
	return utf8.RuneCountInString(word) <= short && spelling != word && extractAccents(spelling) != extractAccents(word)
}

// extractAccents returns the combining accents in word, excluding the dot of the Turkish capital İ.
func extractAccents(word string) string {
	return strings.Map(func(r rune) rune {
		if r < '\u0300' || r > '\u036f' || r == '\u0307' {
			return -1
		}
		return r
	}, norm.NFD.String(word))
}
