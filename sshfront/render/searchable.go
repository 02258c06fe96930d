package render

import "moniker/sshfront/markup"

// Searchable converts a message to the folded text that search terms are matched against. The result contains the raw
// message and each of its rendered forms, separated by NUL so that a phrase cannot match across two forms. The
// archive builds its index with a Searchable.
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
