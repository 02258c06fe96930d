package render

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/markup"
)

// appendFace appends the sequences that switch on a face. Code uses the colours of names,
// which are readable on the background. Without colours, only bold and dim remain.
func (st Style) appendFace(dst []byte, f markup.Face) []byte {
	if !st.Color || f == 0 {
		return dst
	}
	mono := st.Theme == Mono
	if f&markup.Bold != 0 || mono && f&(markup.Keyword|markup.Name) != 0 {
		dst = st.appendSGR(dst, 1)
	}
	if f&markup.Faint != 0 {
		dst = st.appendSGR(dst, 2)
	}
	if f&markup.Italic != 0 {
		if mono || st.Few { // old terminals do not know italics, or show them inverted
			dst = st.appendSGR(dst, 4)
		} else {
			dst = st.appendSGR(dst, 3)
		}
	}
	switch f &^ (markup.Bold | markup.Faint | markup.Italic) {
	case markup.Code:
		return st.appendColor(dst, 1)
	case markup.Keyword:
		return st.appendColor(dst, 6)
	case markup.Literal:
		return st.appendColor(dst, 0)
	case markup.Number:
		return st.appendColor(dst, 10)
	case markup.Name:
		return st.appendColor(dst, 2)
	}
	return dst
}

// boldLines returns lines in which name is bold where it is a whole word, and words are bold
// everywhere. It does not change the given lines, because other readers share them. The work
// depends on the length of the lines, not on the number of matches.
func boldLines(lines []markup.Line, name string, words []string) []markup.Line {
	lines = slices.Clone(lines)
	for i := range lines {
		l := &lines[i]
		bold := make([]bool, len(l.Text))
		for from, to := find(l.Text, name, 0); from >= 0; from, to = find(l.Text, name, to) {
			setAll(bold[from:to])
		}
		if len(words) > 0 {
			folded := newFoldedText(l.Text)
			for _, w := range words {
				folded.markWord(bold, Fold(w))
			}
		}
		if slices.Contains(bold, true) {
			l.Runs = boldRuns(l.Runs, bold)
		}
	}
	return lines
}

func setAll(b []bool) {
	for i := range b {
		b[i] = true
	}
}

// boldRuns returns runs with the marked bytes in bold. bold has one element for each byte.
func boldRuns(runs []markup.Run, bold []bool) []markup.Run {
	if len(runs) == 0 {
		runs = []markup.Run{{End: len(bold)}}
	}
	out := make([]markup.Run, 0, len(runs)+2)
	start := 0
	for _, r := range runs {
		for start < r.End {
			end := start + 1
			for end < r.End && bold[end] == bold[start] {
				end++
			}
			face := r.Face
			if bold[start] {
				face |= markup.Bold
			}
			out = append(out, markup.Run{End: end, Face: face})
			start = end
		}
	}
	return out
}

// Mentions reports whether text contains name as a whole name, in upper or lower case. Chinese,
// Japanese and Thai have no blank after a name. There a name after @ counts as well, unless the
// text continues to a longer name for which present returns true.
func Mentions(text, name string, present func(longer string) bool) bool {
	for from, to := find(text, name, 0); from >= 0; from, to = find(text, name, to) {
		if !startsInWord(text[to:]) || !longerName(text[from:], to-from, present) {
			return true
		}
	}
	return false
}

const longestName = 24 // letters, as package nick has it

// longerName reports whether a name longer than the first n bytes of text is present.
func longerName(text string, n int, present func(string) bool) bool {
	letters := 0
	for i, r := range text {
		switch {
		case letters == longestName:
			return false
		case i > n && present(text[:i]):
			return true
		case !inWord(r) && !joinsName(r):
			return false
		case !unicode.Is(unicode.M, r):
			letters++
		}
	}
	return present(text)
}

// find returns the position of the next name in text at or after offset at. name must be a whole
// name, or follow @ and be next to a letter of a script without blanks. An empty name is never
// found. find compares only at the start of words, so that a text of one repeated letter costs no
// more than its length.
func find(text, name string, at int) (from, to int) {
	first, _ := utf8.DecodeRuneInString(name)
	first = lower(first)
	small, big := asciiCases(first)
	for i := at; i < len(text); {
		if b := text[i]; b < utf8.RuneSelf && b != small && b != big { // true for most bytes
			i++
			continue
		}
		r, size := rune(text[i]), 1
		if r >= utf8.RuneSelf {
			r, size = utf8.DecodeRuneInString(text[i:])
		}
		if lower(r) == first && !endsInWord(text[:i]) {
			if n := prefixLen(text[i:], name); n > 0 && (!startsInWord(text[i+n:]) || isAddressed(text, i, i+n)) {
				return i, i + n
			}
		}
		i += size
	}
	return -1, -1
}

// isAddressed reports whether text[from:to] is a name after @ that ends although a letter
// follows, because one of the two letters is of a script without blanks.
func isAddressed(text string, from, to int) bool {
	if !strings.HasSuffix(text[:from], "@") && !strings.HasSuffix(text[:from], "＠") {
		return false
	}
	last, _ := utf8.DecodeLastRuneInString(text[:to])
	next, _ := utf8.DecodeRuneInString(text[to:])
	return isUnspaced(last) || isUnspaced(next)
}

// isUnspaced reports whether r is of a script that has no blanks between words.
func isUnspaced(r rune) bool {
	return r >= utf8.RuneSelf && unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Bopomofo,
		unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.Tibetan)
}

// asciiCases returns the ASCII bytes that the lower-case letter r can start with. For a letter
// outside ASCII, it returns utf8.RuneSelf.
func asciiCases(r rune) (small, big byte) {
	switch {
	case r >= utf8.RuneSelf:
		return utf8.RuneSelf, utf8.RuneSelf
	case r >= 'a' && r <= 'z':
		return byte(r), byte(r) - ('a' - 'A')
	}
	return byte(r), byte(r)
}

// endsInWord reports whether text ends in a character of a word, or in one that joins it to what
// follows: bob is not in at-bob.
func endsInWord(text string) bool {
	r, size := utf8.DecodeLastRuneInString(text)
	if joinsName(r) {
		r, size = utf8.DecodeLastRuneInString(text[:len(text)-size])
	}
	return size > 0 && inWord(r)
}

// startsInWord reports whether text starts with a character of a word, or with one that joins it
// to what is before: bob is not in bob-at-home.
func startsInWord(text string) bool {
	r, size := utf8.DecodeRuneInString(text)
	if joinsName(r) {
		r, size = utf8.DecodeRuneInString(text[size:])
	}
	return size > 0 && inWord(r)
}

// joinsName reports whether r may occur between the letters of a name.
func joinsName(r rune) bool { return r == '-' || r == '.' }

func lower(r rune) rune {
	switch {
	case r >= 'A' && r <= 'Z':
		return r + 'a' - 'A'
	case r < utf8.RuneSelf:
		return r
	}
	return unicode.ToLower(r)
}

// prefixLen returns the length of word at the start of text, ignoring case, or zero if text
// does not start with it.
func prefixLen(text, word string) int {
	n := 0
	for _, r := range word {
		have, size := utf8.DecodeRuneInString(text[n:])
		if size == 0 || lower(have) != lower(r) {
			return 0
		}
		n += size
	}
	return n
}

func inWord(r rune) bool {
	if r < utf8.RuneSelf {
		return r|0x20 >= 'a' && r|0x20 <= 'z' || r >= '0' && r <= '9' || r == '_'
	}
	return unicode.In(r, unicode.L, unicode.N, unicode.M)
}
