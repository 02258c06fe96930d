package reading

import (
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
)

// messageRange covers the messages of a place in the interval (after, through].
type messageRange struct {
	place          string
	after, through id.Event
}

// ranges holds at most one range for each place.
type ranges []messageRange

// find returns the range of a place, or nil.
func (all *ranges) find(place string) *messageRange {
	for i := range *all {
		if r := &(*all)[i]; r.place == place {
			return r
		}
	}
	return nil
}

// drop removes the ranges of the given places, and all empty ranges.
func (all *ranges) drop(places ...string) {
	*all = slices.DeleteFunc(*all, func(r messageRange) bool { return !r.through.After(r.after) || slices.Contains(places, r.place) })
}

// AddUnlisted records that the interval (after, through] of a place may contain mentions or direct messages that were
// not printed, because there were too many or the archive was unavailable.
func (t *Tracker) AddUnlisted(place string, after, through id.Event) {
	existing := t.unlisted.find(place)
	if existing == nil {
		t.unlisted = append(t.unlisted, messageRange{place, after, through})
		return
	}
	if existing.after.After(after) {
		existing.after = after
	}
	existing.through = existing.through.Max(through)
}

// KeepUnread prevents the read position from passing a mention or direct message that was not printed. Only the
// current place needs this, because other read positions advance only past seen messages. A mention from before the
// user's join is not unread, so it does not hold the position back.
func (t *Tracker) KeepUnread(place string, message id.Event) {
	if place == t.place && message.After(t.position(place)) {
		t.AddUnlisted(place, message.Previous(), message)
	}
}

// HasUnlisted reports whether SearchUnlisted has more to search.
func (t *Tracker) HasUnlisted() bool { return len(t.unlisted) > 0 }

// ForgetUnlisted ends the search. The next login or resume finds the messages again.
func (t *Tracker) ForgetUnlisted() { t.unlisted = nil }

// SearchUnlisted does a bounded search for the oldest unlisted messages, and passes at most limit of them to list,
// which must print them and call AwaitKey.
func (t *Tracker) SearchUnlisted(limit int, list func([]archival.Row)) chathistory.Missing {
	t.prune()
	cursor := t.config.User.Client().HistoryReader().Open(t.unlistedQuery())
	found, missing := cursor.Next(chathistory.Budget{Rows: limit})
	searched := cursor.ProgressEventID()
	for i := range t.unlisted {
		t.unlisted[i].after = t.unlisted[i].after.Max(searched)
	}
	t.unlisted.drop()
	list(slices.DeleteFunc(found, func(m archival.Row) bool { return m.ID.After(searched) }))
	t.advance()
	return missing
}

// unlistedQuery returns the query for unread messages addressed to the user within the unlisted ranges.
func (t *Tracker) unlistedQuery() chathistory.Query {
	var places []mention.Place
	var end id.Event
	through := map[string]id.Event{}
	for _, r := range t.unlisted {
		places = append(places, mention.Place{Name: r.place, After: r.after.Max(t.position(r.place))})
		through[r.place] = r.through
		end = end.Max(r.through)
	}
	rule := t.config.Rule()
	q := rule.Query(places)
	q.Before = end.Next()
	q.Match = func(m *archival.Row) bool { return !m.ID.After(through[m.Place]) }
	return q
}

// trimUnlisted advances the start of the current place's range past the messages that the user has seen.
func (t *Tracker) trimUnlisted(seen map[id.Event]bool) {
	r := t.unlisted.find(t.place)
	if r == nil {
		return
	}
	for at := range seen {
		if at.After(r.after) && !at.After(r.through) {
			rule := t.config.Rule()
			r.after = t.lastEventBeforeMatch(*r, func(m *history.Message) bool { return !seen[m.ID] && rule.Classify(r.place, m) == mention.ForUser })
			t.unlisted.drop()
			return
		}
	}
}

// lastEventBeforeMatch scans r and returns the event just before the first matching message. The scan is bounded. If
// it finds no match, it returns the last event that it reached.
func (t *Tracker) lastEventBeforeMatch(r messageRange, match func(*history.Message) bool) id.Event {
	cursor := t.config.User.Client().HistoryReader().Open(chathistory.Query{
		Places: chathistory.FullHistorySpans(r.place), After: r.after, Before: r.through.Next(), Forward: true,
		Filter: func(m *archival.Row) bool { return match(&m.Message) },
	})
	found, _ := cursor.Next(chathistory.Budget{Rows: 1})
	if len(found) > 0 && !found[0].ID.After(cursor.ProgressEventID()) {
		return found[0].ID.Previous()
	}
	return cursor.ProgressEventID()
}
