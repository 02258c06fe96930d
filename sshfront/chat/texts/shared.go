package texts

import "moniker/sshfront/text/lang"

// SelectionGone says that the selected message was deleted, or has left memory.
var SelectionGone = lang.New("The message that you selected is no longer available.")

// RepliedMessageGone says why a reply was refused.
var RepliedMessageGone = lang.New("The message that you reply to is no longer available.")

// NoMessageBy says that a place has no message of an author.
func NoMessageBy(author, place string) *lang.Phrase {
	return lang.New("%s has no message in %s that can be found.", Shorten(author), place)
}

// DraftsIn says that the user has drafts in the listed places.
func DraftsIn(l lang.Lang, places string) string {
	return l.Text("You have a draft in %s.", places)
}

// CutOffTooLong says that a node has had no quorum for so long that the client must use another node.
func CutOffTooLong(l lang.Lang, node string) string {
	return l.Text("%s has been cut off for too long. Connect to another node.", node)
}

// MaybeSent says that the cluster's answer to a line never arrived.
func MaybeSent(l lang.Lang, line string) string {
	return l.Text("It is not known whether this was sent: %s", line)
}
