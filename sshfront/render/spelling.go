package render

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// find returns the next whole letters of text, at or after an offset, that Fold makes equal to word. It returns -1 if
// there are none, or if word is empty. It makes no folded copy of the text, because it runs for each reader of a message.
func find(text, word string, at int) (from, to int) {
	table := foldings()
	first, _ := table.cutLetter(word)
	if first == "" {
		return -1, -1
	}
	lead := firstRune(first)
	composed := isComposed(lead)
	letter := -1 // the offset of the last letter, if it was passed over
	for at = skip(text, at, lead); at < len(text); at = skip(text, at, lead) {
		r, size := utf8.DecodeRuneInString(text[at:])
		from, at = at, at+size
		if differAtSecond(text[from:], word) {
			continue
		}
		switch f := table.of(r); {
		case f.joins() && letter >= 0 && composed: // the two may compose to lead, as カ and ゛ do
			from, letter = letter, -1
		case f.joins():
			continue
		case (!f.changes && r != lead) || (f.changes && firstRune(f.text) != lead):
			letter = from
			continue
		}
		if n := table.prefixLen(text[from:], word); n > 0 {
			return from, from + n
		}
	}
	return -1, -1
}

// skip returns the next offset at which a character may fold to lead. It passes over most letters of English and
// Chinese, which is cheaper than folding them.
func skip(text string, at int, lead rune) int {
	for at < len(text) {
		switch c := text[at]; {
		case c < utf8.RuneSelf && rune(c)|0x20 != lead|0x20:
			at++
		case lead < utf8.RuneSelf && ((c >= 0xe4 && c <= 0xe9) || !utf8.RuneStart(c)): // the bytes of U+4000 to U+9FFF
			at++
		default:
			return at
		}
	}
	return at
}

// differAtSecond reports whether two texts begin with two characters of ASCII, of which the second ones differ in any case.
func differAtSecond(a, b string) bool {
	return len(a) > 1 && len(b) > 1 && a[0]|a[1]|b[0]|b[1] < utf8.RuneSelf && a[1]|0x20 != b[1]|0x20
}

// isComposed reports whether a text can have a character in several parts.
func isComposed(r rune) bool {
	return r >= utf8.RuneSelf && (unicode.Is(unicode.Hangul, r) || norm.NFD.PropertiesString(string(r)).Decomposition() != nil)
}

// cutLetter returns the folded form of the first letter of s with its marks, and the rest of s.
func (t *foldTable) cutLetter(s string) (folded, rest string) {
	if s == "" {
		return "", ""
	}
	r, size := utf8.DecodeRuneInString(s)
	rest = s[size:]
	if rest == "" || rest[0] < utf8.RuneSelf || !t.of(firstRune(rest)).joins() {
		if f := t.of(r); f.changes {
			return f.text, rest
		}
		return s[:size], rest
	}
	rest = strings.TrimLeftFunc(rest, func(r rune) bool { return t.of(r).joins() })
	return Fold(s[:len(s)-len(rest)]), rest
}

// prefixLen returns the length of a spelling of word at the start of text, or zero if there is none.
func (t *foldTable) prefixLen(text, word string) int {
	var have, want string // folded, and not compared yet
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
	isInvisible := func(r rune) bool { return unicode.Is(unicode.Cf, r) } // it may end the word, as the half space of Persian does
	return len(strings.TrimRightFunc(text[:len(text)-len(rest)], isInvisible))
}

// isOtherWord reports whether a spelling of a short word has other accents. It is then most likely another word, as
// "the" is for Thế.
func isOtherWord(spelling, word string) bool {
	const short = 3 // letters
	return utf8.RuneCountInString(word) <= short && spelling != word && accents(spelling) != accents(word)
}

// accents returns the accents of a word, without the dot that i has in Turkish capitals.
func accents(word string) string {
	return strings.Map(func(r rune) rune {
		if r < '\u0300' || r > '\u036f' || r == '\u0307' {
			return -1
		}
		return r
	}, norm.NFD.String(word))
}
