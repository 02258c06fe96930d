package texts

import (
	"strings"

	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/lang"
)

// AbsentReaders lists the readers of a room who are not connected, as in "Offline: dave. Invited: carol." It names at
// most limit users in each group, and returns "" if all readers are connected.
func AbsentReaders(l lang.Lang, all []record.Reader, limit int) (text string) {
	groups := map[string][]string{}
	for _, r := range all {
		groups[r.Status] = append(groups[r.Status], WithGuestOrBotLabel(l, r.Label, r.Owner, r.Bot))
	}
	list := func(status string) string { return strings.Join(TruncateList(l, limit, groups[status]), l.Text(", ")) }
	if names := list(record.ReaderOffline); names != "" {
		text = l.Text("Offline: %s.", names)
	}
	if names := list(record.ReaderInvited); names != "" {
		text = JoinSentences(text, l.Text("Invited: %s.", names))
	}
	if names := list(record.ReaderLocked); names != "" {
		text = JoinSentences(text, l.Text("Locked out: %s.", names))
	}
	return text
}
