package render

import "moniker/sshfront/markup"

// Searchable is a function that converts a message to the folded text against which search terms are matched. The
// result contains the message as typed and each way of displaying its markup. NUL bytes separate these versions, so
// that a phrase cannot match across two of them. The archive uses the function to build its search index.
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
