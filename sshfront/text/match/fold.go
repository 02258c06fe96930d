package match

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"moniker/sshfront/text/words"
)

// Fold normalizes s for matching searches, mentions and keywords. It removes differences in case, width, ligatures,
// invisible characters, styles of quotes and dashes, and Chinese character variants. It also removes diacritics in
// Latin, Greek, Cyrillic, Arabic and Hebrew. Combining marks in other scripts are retained, because they distinguish
// words.
//
// All spellings of a nickname fold to the same string. Nicknames of different users, such as José and Jose, may also
// fold to the same string. Text that consists only of ignored characters folds to "".
func Fold(s string) string {
	if words.IsASCII(s) {
		return strings.ToLower(s)
	}
	var b strings.Builder
	table := loadFoldTable()
	copied, compose := 0, false
	for i, r := range s {
		f := table.lookup(r)
		compose = compose || f.composes
		if !f.changes {
			continue
		}
		if copied == 0 {
			b.Grow(len(s))
		}
		b.WriteString(s[copied:i])
		b.WriteString(f.text)
		_, size := utf8.DecodeRuneInString(s[i:])
		copied = i + size
	}
	if copied > 0 {
		b.WriteString(s[copied:])
		s = b.String()
	}
	if compose {
		return norm.NFC.String(s)
	}
	return s
}

// attachesToPrevious reports whether a character belongs to the letter before it.
func (f foldRule) attachesToPrevious() bool { return f.composes || (f.changes && f.text == "") }

// foldedText is the result of Fold with a mapping back to the original text, which is needed because folding changes
// byte lengths. offsets[i] is the original offset of the letter that produced folded byte i. The final element is the
// length of the original text.
type foldedText struct {
	text    string
	offsets []int
}

func newFoldedText(text string) foldedText {
	table := loadFoldTable()
	offsets := make([]int, 0, len(text)+1)
	b := make([]byte, 0, len(text))
	letter, compose := 0, false
	endLetter := func(next int) {
		if last := b[len(offsets):]; compose && norm.NFC.QuickSpan(last) < len(last) {
			b = append(b[:len(offsets)], norm.NFC.Bytes(last)...)
		}
		for len(offsets) < len(b) {
			offsets = append(offsets, letter)
		}
		letter, compose = next, false
	}
	for i, r := range text {
		f := table.lookup(r)
		if !f.attachesToPrevious() {
			endLetter(i)
		}
		compose = compose || f.composes
		if f.changes {
			b = append(b, f.text...)
		} else {
			b = utf8.AppendRune(b, r)
		}
	}
	endLetter(len(text))
	return foldedText{string(b), append(offsets, len(text))}
}

// originalRange maps the non-empty range [from, to) of the folded text to a range of the original text. The result is
// widened to whole letters with their marks. For example, either s of a folded ß maps to the entire ß.
func (s *foldedText) originalRange(from, to int) (start, end int) {
	for s.offsets[to] == s.offsets[to-1] {
		to++
	}
	return s.offsets[from], s.offsets[to]
}

// markMatches sets bold[i] for each byte i of the original text that is part of a match of word. word must already be
// folded.
func (s *foldedText) markMatches(bold []bool, word string) {
	for i := 0; word != ""; {
		n := strings.Index(s.text[i:], word)
		if n < 0 {
			return
		}
		from := i + n
		i = from + len(word)
		// do not mark the same letter twice; one letter with many combining marks can span many bytes and contain many
		// matches
		if !bold[s.offsets[from]] || s.offsets[from] != s.offsets[i-1] {
			start, end := s.originalRange(from, i)
			for at := start; at < end; at++ {
				bold[at] = true
			}
		}
	}
}
