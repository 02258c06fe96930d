package timeline

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/terminal/screen"
)

// A direct message is printed above the prompt of any place, so the next key marks it as read. Its count stays until
// the user enters the conversation at this terminal, or answers at any, so that Alt-A still leads there. A tap does
// not end the count. The count of such a conversation starts before its read position.

// withUnanswered extends the unread messages of a conversation by the read ones that are counted and have no answer.
// It returns a room unchanged.
func (t *Timeline) withUnanswered(st *fsm.State, p mention.Place) mention.Place {
	count := t.unread.places[p.Name]
	if count.n == 0 || !p.Read.After(count.read) || !p.IsDirect() || !t.screen.Kind.IsTerminal() {
		return p
	}
	from := count.read
	for _, m := range st.History().After(p.Name, from) {
		if m.From == t.identity() && m.To != m.From && !fsm.IsComing(&m) {
			from = m.ID
		}
	}
	if !p.Read.After(from) {
		return p
	}
	p.Read = from
	if longer := p.WithMessagesAfter(st, from); len(longer.Messages) >= len(p.Messages) { // p may include archived messages.
		return longer
	}
	return p
}

// awaitAnswer keeps the messages of a conversation that follow an event in its count, unless it has a count already.
// The next recount finds their number.
func (u *unreadCounts) awaitAnswer(place string, after id.Event) {
	if u.places[place].n == 0 && isConversation(place) {
		u.places[place] = unreadPlace{n: 1, read: after, stale: true}
	}
}

// Unanswered returns where the count of each conversation starts.
func (t *Timeline) Unanswered() (all screen.Marks) {
	for place, p := range t.unread.places {
		if p.n > 0 && isConversation(place) {
			all = append(all, screen.Mark{Place: place, At: p.read})
		}
	}
	slices.SortFunc(all, func(a, b screen.Mark) int { return strings.Compare(a.Place, b.Place) })
	return all
}

// RestoreCounts restores counts that Unanswered has returned, on any node. A count of the current place becomes
// ClearedCount.
func (t *Timeline) RestoreCounts(all screen.Marks) {
	for _, m := range all {
		if m.Place == t.Place {
			t.ClearedCount = screen.Marks{m}
		} else {
			t.unread.awaitAnswer(m.Place, m.At)
		}
	}
	t.RefreshUnread()
}
