package timeline

import (
	"slices"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/chathistory"
	"moniker/sshfront/internal/mention"
)

// searchRetryDelay is how long the mention search waits before it retries an unavailable archive.
const searchRetryDelay = 10 * time.Second

// messageRange covers the messages of a place in the interval (after, through].
type messageRange struct {
	place          string
	after, through id.Event
}

// unprintedMentionRanges holds ranges that may contain mentions or direct messages that the terminal has not printed,
// because there were too many or the archive was unavailable. A background search lists them, oldest first, while the
// user chats.
type unprintedMentionRanges struct {
	ranges []messageRange // at most one range per place
	due    time.Time      // time of the next search step; zero if none is scheduled
	quota  int            // how many more messages the search may list
}

// find returns the range of a place, or nil.
func (u *unprintedMentionRanges) find(place string) *messageRange {
	for i := range u.ranges {
		if u.ranges[i].place == place {
			return &u.ranges[i]
		}
	}
	return nil
}

// add adds a range, or widens the existing range of the same place.
func (u *unprintedMentionRanges) add(s messageRange) {
	existing := u.find(s.place)
	if existing == nil {
		u.ranges = append(u.ranges, s)
		return
	}
	if existing.after.After(s.after) {
		existing.after = s.after
	}
	existing.through = existing.through.Max(s.through)
}

// drop removes the ranges of the given places, and all empty ranges.
func (u *unprintedMentionRanges) drop(places ...string) {
	u.ranges = slices.DeleteFunc(u.ranges, func(s messageRange) bool { return !s.through.After(s.after) || slices.Contains(places, s.place) })
}

// keepUnread prevents the read position from passing an unseen message addressed to the user. Only the current place
// needs this, because other read positions advance only past seen messages.
func (t *Timeline) keepUnread(place string, message id.Event) {
	if place == t.Place {
		t.reading.unlisted.add(messageRange{place, message.Previous(), message})
	}
}

// scheduleMentionSearch starts a background search for mentions. It covers the messages after the given event that
// mention.LoadOlder did not load, in the current place and in direct conversations. Other rooms are searched only
// when the user enters them, so that their search is not repeated at every login.
func (t *Timeline) scheduleMentionSearch(places []mention.Place, after id.Event) {
	rule := t.mentionRule()
	for _, p := range places {
		if p.HasMore() && p.Cursor.After(after.Next()) && rule.NotificationsEnabled(p.Name) && (p.Name == t.Place || p.IsDirect()) {
			t.reading.unlisted.add(messageRange{p.Name, p.After.Max(after), p.Cursor.Previous()})
			t.startMentionSearch()
		}
	}
}

// startMentionSearch resets the quota of the background search and schedules its next step, if there are ranges to
// search.
func (t *Timeline) startMentionSearch() {
	t.reading.unlisted.quota = maxPrinted
	if len(t.reading.unlisted.ranges) > 0 && t.reading.unlisted.due.IsZero() {
		t.reading.unlisted.due = t.host.Scheduler.ReserveScanStep()
	}
}

// stepMentionSearch runs one bounded step of the background search and prints the messages that it finds.
func (t *Timeline) stepMentionSearch() {
	u := &t.reading.unlisted
	u.due = time.Time{}
	t.prunePendingReads()
	cursor := t.user.Client().Past().Open(t.unprintedMentionsQuery())
	rows, missing := cursor.Next(chathistory.Budget{Rows: u.quota})
	var found []displayMessage
	for _, row := range rows {
		if !row.ID.After(cursor.ProgressEventID()) {
			found = append(found, displayMessage{place: row.Place, Message: row.Message, missed: true})
		}
	}
	for i := range u.ranges {
		u.ranges[i].after = u.ranges[i].after.Max(cursor.ProgressEventID())
	}
	u.drop()
	u.quota -= len(found)
	t.showMentionList(found, 0)
	t.recordPrinted(found, Unsolicited)
	t.markCurrentPlaceRead(id.Event{})
	switch {
	case len(u.ranges) == 0:
	case u.quota == 0 || t.reading.overflowed:
		t.showMoreMentionsHint()
	case missing.Unavailable != nil:
		u.due = t.host.Scheduler.ReserveScanStep().Add(searchRetryDelay)
	default:
		u.due = t.host.Scheduler.ReserveScanStep()
	}
}

// unprintedMentionsQuery returns the query for unread messages addressed to the user within the unlisted ranges.
func (t *Timeline) unprintedMentionsQuery() chathistory.Query {
	var places []mention.Place
	var end id.Event
	through := map[string]id.Event{}
	for _, s := range t.reading.unlisted.ranges {
		places = append(places, mention.Place{Name: s.place, After: s.after.Max(t.readPosition(s.place))})
		through[s.place] = s.through
		end = end.Max(s.through)
	}
	rule := t.mentionRule()
	q := rule.Query(places)
	q.Before = end.Next()
	q.Match = func(row *archival.Row) bool { return !row.ID.After(through[row.Place]) }
	return q
}

// trimSeenFromRange advances the start of the current place's unlisted range past the messages that the user has
// seen.
func (t *Timeline) trimSeenFromRange(seen map[id.Event]bool) {
	s := t.reading.unlisted.find(t.Place)
	if s == nil {
		return
	}
	for at := range seen {
		if at.After(s.after) && !at.After(s.through) {
			rule := t.mentionRule()
			s.after = t.lastEventBeforeMatch(*s, func(m *history.Message) bool { return !seen[m.ID] && rule.Classify(s.place, m) == mention.ForUser })
			t.reading.unlisted.drop()
			return
		}
	}
}

// lastEventBeforeMatch scans s and returns the event just before the first matching message. The scan is bounded. If
// it finds no match, it returns the last event that it reached.
func (t *Timeline) lastEventBeforeMatch(s messageRange, match func(*history.Message) bool) id.Event {
	cursor := t.user.Client().Past().Open(chathistory.Query{
		Places: chathistory.FullHistorySpans(s.place), After: s.after, Before: s.through.Next(), Forward: true,
		Filter: func(row *archival.Row) bool { return match(&row.Message) },
	})
	rows, _ := cursor.Next(chathistory.Budget{Rows: 1})
	if len(rows) > 0 && !rows[0].ID.After(cursor.ProgressEventID()) {
		return rows[0].ID.Previous()
	}
	return cursor.ProgressEventID()
}

func (t *Timeline) showMoreMentionsHint() {
	t.screen.ShowMarker(t.screen.Text("more for you may be unread; /mentions"))
}
