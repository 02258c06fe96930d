package texts

import "moniker/sshfront/text/lang"

// SelectionGone says that the selected message was deleted, or has left memory.
var SelectionGone = lang.New("The message that you selected is no longer available.")

// NoMessageBy says that a place has no message of an author.
func NoMessageBy(author, place string) *lang.Phrase {
	return lang.New("%s has no message in %s that can be found.", Shorten(author), place)
}

// DraftsIn says that the user has drafts in the listed places.
func DraftsIn(l lang.Lang, places string) string {
	return l.Text("You have a draft in %s.", places)
}
