package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/room"
	"moniker/sshfront/internal/chathistory"
	"moniker/sshfront/internal/mention"
)

// maxEarlier is how many messages before the printed ones are searched for mentions at the first entry into a room.
const maxEarlier = 200

// addFirstEntry completes the recap of a room that the user enters for the first time. The messages from before the
// join are not unread, but they may have given the user a task.
func (t *Timeline) addFirstEntry(r *recap) {
	found := t.addEarlierMentions(r, r.unread[0].Name, len(r.before)+maxEarlier)
	r.earlier = max(0, found-len(r.before))
}

// addUnvisitedRooms adds the mentions that a first entry into each of the rooms would list. A first login joins the
// default rooms, but starts in the lobby.
func (t *Timeline) addUnvisitedRooms(r *recap, rooms []string) {
	for _, name := range rooms {
		t.addEarlierMentions(r, name, minRecap+maxEarlier)
	}
}

// addEarlierMentions searches the last messages from before the user joined a room, and adds those that are addressed
// to the user to a recap. It omits mentions that the terminal has printed. It returns the number of searched messages,
// which is at most limit.
func (t *Timeline) addEarlierMentions(r *recap, name string, limit int) int {
	member := fsm.Query(t.host.View, func(st *fsm.State) room.Member {
		m, _ := st.Rooms().Member(room.Participant{Place: name, Who: t.identity()})
		return m
	})
	q := chathistory.Query{Places: chathistory.FullHistorySpans(name), Before: member.Since, Filter: chathistory.CollapseTombstones()}
	rows, missing := t.user.Client().Past().SkipArchiveIfUnavailable(r.missing).Open(q).Next(chathistory.Budget{Rows: limit})
	r.missing.Add(chathistory.Missing{Unavailable: missing.Unavailable})

	isPrinted := func(m history.Message) bool { return slices.Contains(t.Printed.Mentions, m.ID) }
	earlier := mention.Place{Name: name, Read: member.Since, Messages: slices.DeleteFunc(chathistory.Messages(rows), isPrinted)}
	rule := t.mentionRule()
	r.forUser = append(r.forUser, rule.Find([]mention.Place{earlier})...)
	slices.SortFunc(r.forUser, func(a, b mention.Hit) int { return a.ID.Compare(b.ID) })
	return len(rows)
}
