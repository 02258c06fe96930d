package render

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Fold returns the form in which searches, mentions and keywords compare a text. It ignores case, width, ligatures,
// invisible characters, the marks of Latin, Greek, Cyrillic, Arabic and Hebrew, the kinds of quotes and dashes, and
// the variants of Chinese characters. The marks of other scripts stay, because they make other words.
//
// All spellings of a name have one form, but so have some names of different users, such as José and Jose. The form
// of a text that has only ignored characters is empty.
func Fold(s string) string {
	if isASCII(s) {
		return strings.ToLower(s)
	}
	var b strings.Builder
	table := foldings()
	copied, compose := 0, false
	for i, r := range s {
		f := table.of(r)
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

// joins reports whether a character belongs to the letter before it.
func (f folding) joins() bool { return f.composes || (f.changes && f.text == "") }

// foldedText is a folded text. Folding changes the length of letters. Therefore offsets has the
// offset of the letter in the original text for each byte, and the length of that text for the end.
type foldedText struct {
	text    string
	offsets []int
}

func newFoldedText(text string) foldedText {
	table := foldings()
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
		f := table.of(r)
		if !f.joins() {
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

// original returns the range of the original text that has the bytes text[from:to], of which there must be some. The
// range has whole letters with their marks, such as ß for one s.
func (s *foldedText) original(from, to int) (start, end int) {
	for s.offsets[to] == s.offsets[to-1] {
		to++
	}
	return s.offsets[from], s.offsets[to]
}

// markWord sets bold for the bytes of the original text that match word, which must be folded.
func (s *foldedText) markWord(bold []bool, word string) {
	for i := 0; word != ""; {
		n := strings.Index(s.text[i:], word)
		if n < 0 {
			return
		}
		from := i + n
		i = from + len(word)
		if !bold[s.offsets[from]] || s.offsets[from] != s.offsets[i-1] { // a letter with many marks is set once
			start, end := s.original(from, i)
			setAll(bold[start:end])
		}
	}
}
