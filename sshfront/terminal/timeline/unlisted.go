package timeline

import (
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/terminal/reading"
)

// searchRetryDelay is how long the mention search waits before it retries an unavailable archive.
const searchRetryDelay = 10 * time.Second

// mentionSearch is the background search that lists unprinted mentions and direct messages, oldest first, while the
// user chats.
type mentionSearch struct {
	due   time.Time // time of the next step; zero if none is scheduled
	quota int       // how many more messages the search may list
}

// scheduleMentionSearch starts a background search for mentions. It covers the messages after the given event that
// mention.LoadOlder did not load, in the current place and in direct conversations. Other rooms are searched only
// when the user enters them, so that their search is not repeated at every login.
func (t *Timeline) scheduleMentionSearch(places []mention.Place, after id.Event) {
	rule := t.mentionRule()
	for _, p := range places {
		if p.HasMore() && p.Cursor.After(after.Next()) && rule.NotificationsEnabled(p.Name) && (p.Name == t.Place || p.IsDirect()) {
			t.reading.AddUnlisted(p.Name, p.After.Max(after), p.Cursor.Previous())
			t.startMentionSearch()
		}
	}
}

// startMentionSearch resets the quota of the background search and schedules its next step, if there are ranges to
// search.
func (t *Timeline) startMentionSearch() {
	t.mentionSearch.quota = maxPrinted
	if t.reading.HasUnlisted() && t.mentionSearch.due.IsZero() {
		t.mentionSearch.due = t.host.Scheduler.ReserveScanStep()
	}
}

// stepMentionSearch runs one bounded step of the background search and prints the messages that it finds.
func (t *Timeline) stepMentionSearch() {
	u := &t.mentionSearch
	u.due = time.Time{}
	missing := t.reading.SearchUnlisted(u.quota, func(messages []archival.Row) {
		var found []displayMessage
		for _, m := range messages {
			found = append(found, displayMessage{place: m.Place, Message: m.Message, missed: true})
		}
		u.quota -= len(found)
		t.showMentionList(found, 0)
		t.recordPrinted(found, reading.Unasked)
	})
	switch {
	case !t.reading.HasUnlisted():
	case u.quota == 0 || t.reading.Overflowed():
		t.showMoreMentionsHint()
	case missing.Unavailable != nil:
		u.due = t.host.Scheduler.ReserveScanStep().Add(searchRetryDelay)
	default:
		u.due = t.host.Scheduler.ReserveScanStep()
	}
}

func (t *Timeline) showMoreMentionsHint() {
	t.screen.ShowMarker(t.screen.Text("more for you may be unread; /mentions"))
}
