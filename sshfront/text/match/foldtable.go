package match

import (
	_ "embed"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"

	"moniker/sshfront/text/nick"
)

//go:embed plainforms.txt
var plainForms string

var loadFoldTable = sync.OnceValue(newFoldTable)

// foldRule describes how Fold treats one character.
type foldRule struct {
	text     string // the replacement for the character; used only if the changes field is true
	changes  bool
	composes bool // NFC normalization may merge the folded character into the preceding letter, or reorder it among other combining marks
}

// foldTable holds precomputed fold rules for the first two Unicode planes. Rules for the other planes are rarely
// needed and are computed on demand.
type foldTable struct {
	index [0x20000]uint16 // maps each rune to the position of its rule in the list field
	list  []foldRule
	plain map[rune]string // explicit replacements from plainforms.txt
}

func newFoldTable() *foldTable {
	t := &foldTable{list: []foldRule{{}}, plain: map[rune]string{}}
	for line := range strings.Lines(plainForms) {
		if fields := strings.Fields(line); len(fields) == 2 && fields[0] != "#" {
			for _, r := range fields[0] {
				t.plain[r] = fields[1]
			}
		}
	}
	for r := range rune(len(t.index)) {
		if f := t.computeRule(r); f != (foldRule{}) {
			t.index[r] = uint16(len(t.list))
			t.list = append(t.list, f)
		}
	}
	return t
}

func (t *foldTable) lookup(r rune) foldRule {
	if int(r) < len(t.index) {
		return t.list[t.index[r]]
	}
	return t.computeRule(r)
}

func (t *foldTable) computeRule(r rune) (f foldRule) {
	own := string(r)
	text := t.foldBaseRune(r)
	if norm.NFKD.PropertiesString(own).Decomposition() != nil { // Hangul syllables report no decomposition and stay composed
		text = ""
		for _, part := range decompose(r) {
			text += t.foldBaseRune(part)
		}
		text = norm.NFC.String(text)
	}
	if text != own || r == utf8.RuneError { // RuneError may represent an invalid byte, which must be replaced
		f.text, f.changes = text, true
	}
	f.composes = text != "" && !norm.NFC.PropertiesString(text).BoundaryBefore()
	return f
}

// foldBaseRune folds a single, already decomposed character.
func (t *foldTable) foldBaseRune(r rune) string {
	if isIgnoredByFold(r) {
		return ""
	}
	r = unicode.ToLower(unicode.ToUpper(r)) // going through upper case maps ı to i and ς to σ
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
	case unicode.Is(unicode.Hangul, r): // avoid NFKD for Hangul, because separate letters such as ㅋㅠ would later be merged into one syllable
		return canonical
	case parts != " " && strings.Contains(parts, " "): // a symbol such as ´ must not decompose to a space, which would split a word
		return canonical
	}
	return parts
}

// isIgnoredByFold reports whether Fold removes r, as it does for accents and invisible formatting characters.
func isIgnoredByFold(r rune) bool {
	switch {
	case r == '\u0338': // retain the combining stroke that distinguishes ≠ from =
		return false
	case r >= '\u0300' && r <= '\u036f', r >= '\u1ab0' && r <= '\u1aff', r >= '\u1dc0' && r <= '\u1dff': // accents
		return true
	case r == '\u0640', r >= '\u064b' && r <= '\u0655', r == '\u0670': // tatweel and vowel marks, which Unicode does not assign to the Arabic script alone
		return true
	case r == '\u00ad', r == '\u200b', r == '\u2060', r == '\ufeff': // invisible characters that allow or forbid a line break
		return true
	case unicode.Is(unicode.Mn, r):
		return unicode.In(r, unicode.Cyrillic, unicode.Arabic, unicode.Hebrew, unicode.Variation_Selector)
	}
	return unicode.In(r, unicode.Join_Control, unicode.Bidi_Control)
}
