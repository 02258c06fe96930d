package render

import (
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"moniker/sshfront/internal/words"
	"moniker/sshfront/markup"
)

// Searchable is a function that converts a message to the folded text against which search terms are matched. The
// result contains the message as typed, each way of displaying its markup, and the message without markup. NUL bytes
// separate these versions, so that a phrase cannot match across two of them. The archive uses the function to build
// its search index.
type Searchable func(text string) string

// NewSearchable returns a Searchable that is safe for concurrent use.
func NewSearchable() Searchable {
	reader := markup.NewReader(nil)
	return func(text string) string {
		all := Fold(text)
		forms := reader.Forms(ExpandTabs(text))
		addWithoutMarkup := func(form string) {
			if bare := words.WithoutMarkup(form); bare != form {
				forms = append(forms, bare)
			}
		}
		if len(forms) > 0 {
			addWithoutMarkup(forms[len(forms)-1]) // The last form has the least markup.
		}
		addWithoutMarkup(text) // The message may be verbatim.
		for _, form := range forms {
			all += " \x00 " + Fold(form)
		}
		return all
	}
}

// termMatches yields, for each search term, which bytes of a displayed text belong to its matches. A match may span
// markup and line breaks. The slice is reused for the next term.
func termMatches(text string, terms []string) iter.Seq[[]bool] {
	return func(yield func([]bool) bool) {
		if len(terms) == 0 {
			return
		}
		bare := words.MaskMarkup(text)
		unemphasized := bare // Some display modes show these delimiters, too.
		for _, delimiter := range []string{"*", "_", "["} {
			unemphasized = strings.ReplaceAll(unemphasized, delimiter, words.Masked)
		}
		forms := slices.Compact([]string{unemphasized, bare, text}) // Each form masks less than the one before.
		var folded []foldedText
		for _, form := range forms {
			folded = append(folded, newFoldedText(form).squeezed())
		}
		matched := make([]bool, len(text))
		for _, term := range terms {
			clear(matched)
			for n, form := range forms {
				folded[n].markMatches(matched, words.CollapseWhitespace(Fold(term)))
				for i := range matched {
					matched[i] = matched[i] && form[i] == text[i]
				}
			}
			if !yield(matched) {
				return
			}
		}
	}
}

// squeezed returns s without masked bytes, and with one space for each run of whitespace.
func (s foldedText) squeezed() foldedText {
	text, offsets := make([]byte, 0, len(s.text)), make([]int, 0, len(s.offsets))
	for i, r := range s.text {
		switch {
		case s.text[i] == words.Masked[0]:
		case !words.IsSpace(r):
			text = utf8.AppendRune(text, r)
		case len(text) > 0 && text[len(text)-1] != ' ':
			text = append(text, ' ')
		}
		for len(offsets) < len(text) {
			offsets = append(offsets, s.offsets[i])
		}
	}
	return foldedText{string(text), append(offsets, s.offsets[len(s.text)])}
}
