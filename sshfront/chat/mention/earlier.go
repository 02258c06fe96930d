package mention

import (
	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
)

// maxEarlier is how many messages from before a user's join are searched at their first entry into a room. It covers
// the 20 messages that an entry prints, and 200 more.
const maxEarlier = 220

// Earlier is the result of searching the messages of a room that precede a user's join.
type Earlier struct {
	Hits     []Hit // oldest first
	Searched int   // the number of messages, at most maxEarlier
	Err      error // why the archive was unavailable, or nil
}

// FindEarlier returns the mentions and calls from just before the user joined a room. It ignores keywords, because
// the alerts that match them would bury a task.
func (r *Rule) FindEarlier(reader chathistory.Reader, name string) Earlier {
	member := fsm.Query(r.view, func(st *fsm.State) room.Member {
		m, _ := st.Rooms().Member(room.Participant{Place: name, Who: r.who})
		return m
	})
	q := chathistory.Query{Places: chathistory.FullHistorySpans(name), Before: member.Since, Filter: chathistory.CollapseTombstones()}
	messages, missing := reader.Open(q).Next(chathistory.Budget{Rows: maxEarlier})
	withoutKeywords := *r
	withoutKeywords.search.Keywords = ""
	hits := withoutKeywords.Find([]Place{{Name: name, Read: member.Since, Messages: chathistory.Messages(messages)}})
	return Earlier{Hits: hits, Searched: len(messages), Err: missing.Unavailable}
}
