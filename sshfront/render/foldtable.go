package render

import (
	_ "embed"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"

	"moniker/sshfront/nick"
)

//go:embed plainforms.txt
var plainForms string

var foldings = sync.OnceValue(newFoldTable)

// folding says how Fold treats one character.
type folding struct {
	text     string // replaces the character if changes is set
	changes  bool
	composes bool // the result may form one character with the letter before it, or change places with a mark
}

// foldTable has the foldings of Unicode's first two planes. Those of the other planes are rare and simple.
type foldTable struct {
	index [0x20000]uint16 // into list
	list  []folding
	plain map[rune]string // see plainforms.txt
}

func newFoldTable() *foldTable {
	t := &foldTable{list: []folding{{}}, plain: map[rune]string{}}
	for line := range strings.Lines(plainForms) {
		if fields := strings.Fields(line); len(fields) == 2 && fields[0] != "#" {
			for _, r := range fields[0] {
				t.plain[r] = fields[1]
			}
		}
	}
	for r := range rune(len(t.index)) {
		if f := t.compute(r); f != (folding{}) {
			t.index[r] = uint16(len(t.list))
			t.list = append(t.list, f)
		}
	}
	return t
}

func (t *foldTable) of(r rune) folding {
	if int(r) < len(t.index) {
		return t.list[t.index[r]]
	}
	return t.compute(r)
}

func (t *foldTable) compute(r rune) (f folding) {
	own := string(r)
	text := t.plainForm(r)
	if norm.NFKD.PropertiesString(own).Decomposition() != nil { // a syllable of Hangul has none, and stays
		text = ""
		for _, part := range decompose(r) {
			text += t.plainForm(part)
		}
		text = norm.NFC.String(text)
	}
	if text != own || r == utf8.RuneError { // which also stands for an invalid byte
		f.text, f.changes = text, true
	}
	f.composes = text != "" && !norm.NFC.PropertiesString(text).BoundaryBefore()
	return f
}

// plainForm folds a character that has no parts.
func (t *foldTable) plainForm(r rune) string {
	if isIgnored(r) {
		return ""
	}
	r = unicode.ToLower(unicode.ToUpper(r)) // the upper case unites ı with i, and ς with σ
	if text, listed := t.plain[r]; listed {
		return text
	}
	return string(nick.FoldHan(r))
}

// decompose returns the letters and marks of which a character consists.
func decompose(r rune) string {
	canonical := norm.NFD.String(width.Fold.String(string(r)))
	parts := norm.NFKD.String(canonical)
	switch {
	case unicode.Is(unicode.Hangul, r): // NFKD would make one syllable of ㅋㅠ
		return canonical
	case parts != " " && strings.Contains(parts, " "): // a sign such as ´ must not split a word
		return canonical
	}
	return parts
}

// isIgnored reports whether a word is the same without a character.
func isIgnored(r rune) bool {
	switch {
	case r == '\u0338': // the stroke of ≠
		return false
	case r >= '\u0300' && r <= '\u036f', r >= '\u1ab0' && r <= '\u1aff', r >= '\u1dc0' && r <= '\u1dff': // accents
		return true
	case r == '\u0640', r >= '\u064b' && r <= '\u0655', r == '\u0670': // Arabic shares its tatweel and vowels with other scripts
		return true
	case r == '\u00ad', r == '\u200b', r == '\u2060', r == '\ufeff': // they allow or forbid a line break
		return true
	case unicode.Is(unicode.Mn, r):
		return unicode.In(r, unicode.Cyrillic, unicode.Arabic, unicode.Hebrew, unicode.Variation_Selector)
	}
	return unicode.In(r, unicode.Join_Control, unicode.Bidi_Control)
}
