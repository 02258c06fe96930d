package render

import "moniker/sshfront/markup"

// Searchable returns the folded text in which a search looks for its terms: the text as it was typed, and each form in
// which screens show it. A NUL stands between them, so that no phrase runs from one into the next. The archive
// builds its index with such a function.
type Searchable func(text string) string

// NewSearchable returns a Searchable that is safe for concurrent use.
func NewSearchable() Searchable {
	reader := markup.NewReader(nil)
	return func(text string) string {
		all := Fold(text)
		for _, form := range reader.Forms(ExpandTabs(text)) {
			all += " \x00 " + Fold(form)
		}
		return all
	}
}
