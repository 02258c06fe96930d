package timeline

import (
	"slices"

	"moniker/sshfront/internal/chathistory"
	"moniker/sshfront/internal/mention"
)

// addFirstEntry completes the recap of a room that the user enters for the first time. The messages from before the
// join are not unread, but they may have given the user a task.
func (t *Timeline) addFirstEntry(r *recap) {
	searched := t.addEarlierMentions(r, r.unread[0].Name)
	r.earlier = max(0, searched-len(r.before))
}

// addUnvisitedRooms adds the mentions that a first entry into each of the rooms would list. A first login joins the
// default rooms, but starts in the lobby.
func (t *Timeline) addUnvisitedRooms(r *recap, rooms []string) {
	for _, name := range rooms {
		t.addEarlierMentions(r, name)
	}
}

// addEarlierMentions adds the mentions from before the user joined a room to a recap, unless the terminal has printed
// them. It returns the number of messages that it has searched.
func (t *Timeline) addEarlierMentions(r *recap, name string) int {
	rule := t.mentionRule()
	found := rule.FindEarlier(t.user.Client().Past().SkipArchiveIfUnavailable(r.missing), name)
	r.missing.Add(chathistory.Missing{Unavailable: found.Err})
	isPrinted := func(h mention.Hit) bool { return slices.Contains(t.Printed.Mentions, h.ID) }
	r.forUser = append(r.forUser, slices.DeleteFunc(found.Hits, isPrinted)...)
	slices.SortFunc(r.forUser, func(a, b mention.Hit) int { return a.ID.Compare(b.ID) })
	return found.Searched
}
