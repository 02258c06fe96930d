package match

import (
	"iter"
	"slices"
	"unicode/utf8"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/words"
)

// Searchable converts a message to the folded text against which search terms are matched. The result contains the
// message as typed and with emoji, each with and without its markup. NUL bytes separate these versions, so that a phrase
// cannot match across two of them. The archive uses the function to build its search index.
func Searchable(text string) string {
	all := SearchableVerbatim(text)
	if shown := markup.Emojize(text); shown != text {
		all += versionSeparator + SearchableVerbatim(shown)
	}
	return all
}

// SearchableVerbatim returns the folded text of a message that is shown without emoji, with and without its markup.
func SearchableVerbatim(text string) string {
	if bare := markup.Strip(text); bare != text {
		return Fold(text) + versionSeparator + Fold(bare)
	}
	return Fold(text)
}

const versionSeparator = " \x00 "

// TermMatches yields, for each search term, which bytes of a displayed text belong to its matches. A match may span
// markup and line breaks. The slice is reused for the next term.
func TermMatches(text string, terms []string) iter.Seq[[]bool] {
	return func(yield func([]bool) bool) {
		if len(terms) == 0 {
			return
		}
		forms := slices.Compact([]string{markup.Mask(text), text})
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
		case s.text[i] == markup.Masked[0]:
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
