package timeline

import (
	"slices"

	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
)

// addEarlierMentions adds the mentions from before the user joined a room to a recap, unless the terminal has printed
// them. Those messages are not unread, but they may have given the user a task. It returns the number of messages that
// it has searched.
func (t *Timeline) addEarlierMentions(r *recap, name string) int {
	rule := t.mentionRule()
	found := rule.FindEarlier(t.user.Client().HistoryReader().SkipArchiveIfUnavailable(r.missing), name)
	r.missing.Add(chathistory.Missing{Unavailable: found.Err})
	isPrinted := func(h mention.Hit) bool { return slices.Contains(t.Printed.Mentions, h.ID) }
	r.forUser = append(r.forUser, slices.DeleteFunc(found.Hits, isPrinted)...)
	slices.SortFunc(r.forUser, func(a, b mention.Hit) int { return a.ID.Compare(b.ID) })
	return found.Searched
}
