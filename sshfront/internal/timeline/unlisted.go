package timeline

import (
	"slices"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
)

// retrySearch is how long the search waits for an archive that cannot be read.
const retrySearch = 10 * time.Second

// span is the messages of a place after one event, up to and including another.
type span struct {
	place          string
	after, through id.Event
}

// unlisted has the spans that may hold messages for the user which the terminal has not printed: they were too many, or
// the archive could not give them. A search lists them while the user chats, oldest first.
type unlisted struct {
	spans []span    // at most one for each place
	due   time.Time // of the next step of the search; zero if there is none
	quota int       // how many more messages the search may list
}

// of returns the span of a place, or nil.
func (u *unlisted) of(place string) *span {
	for i := range u.spans {
		if u.spans[i].place == place {
			return &u.spans[i]
		}
	}
	return nil
}

// add adds a span, or widens that of its place.
func (u *unlisted) add(s span) {
	was := u.of(s.place)
	if was == nil {
		u.spans = append(u.spans, s)
		return
	}
	if was.after.After(s.after) {
		was.after = s.after
	}
	was.through = was.through.Max(s.through)
}

// drop removes the spans of some places, and those that have become empty.
func (u *unlisted) drop(places ...string) {
	u.spans = slices.DeleteFunc(u.spans, func(s span) bool { return !s.through.After(s.after) || slices.Contains(places, s.place) })
}

// leaveUnlisted keeps a message for the user unread that they have not seen. Another place needs no span for that,
// because its position moves only over seen messages.
func (t *Timeline) leaveUnlisted(place string, message id.Event) {
	if place == t.Place {
		t.reading.unlisted.add(span{place, message.Previous(), message})
	}
}

// searchRest has those messages after an event searched that mention.Extend has not reached, in the user's place
// and in conversations. Other rooms wait until the user goes there, because each login would search them again.
func (t *Timeline) searchRest(places []mention.Place, after id.Event) {
	rule := t.rule()
	for _, p := range places {
		if p.Open() && p.Rest.After(after.Next()) && rule.Wants(p.Name) && (p.Name == t.Place || p.Private()) {
			t.reading.unlisted.add(span{p.Name, p.After.Max(after), p.Rest.Previous()})
			t.startSearch()
		}
	}
}

// startSearch lets the search list the next messages, if there are spans.
func (t *Timeline) startSearch() {
	t.reading.unlisted.quota = maxPrinted
	if len(t.reading.unlisted.spans) > 0 && t.reading.unlisted.due.IsZero() {
		t.reading.unlisted.due = t.host.Scheduler.NextScan()
	}
}

// searchStep does a bounded part of the search.
func (t *Timeline) searchStep() {
	u := &t.reading.unlisted
	u.due = time.Time{}
	t.forgetRead()
	cursor := t.user.Client().Past().Open(t.unlistedQuery())
	rows, missing := cursor.Next(past.Budget{Rows: u.quota})
	var found []post
	for _, row := range rows {
		if !row.ID.After(cursor.Reached()) {
			found = append(found, post{place: row.Place, Message: row.Message, missed: true})
		}
	}
	for i := range u.spans {
		u.spans[i].after = u.spans[i].after.Max(cursor.Reached())
	}
	u.drop()
	u.quota -= len(found)
	t.showForUser(found, 0)
	t.afterPrinting(found, ByItself)
	t.readHere(id.Event{})
	switch {
	case len(u.spans) == 0:
	case u.quota == 0 || t.reading.overflowed:
		t.hintAtMore()
	case missing.Unavailable != nil:
		u.due = t.host.Scheduler.NextScan().Add(retrySearch)
	default:
		u.due = t.host.Scheduler.NextScan()
	}
}

// unlistedQuery returns the query for the unread messages in the spans that are meant for the user.
func (t *Timeline) unlistedQuery() past.Query {
	var places []mention.Place
	var end id.Event
	through := map[string]id.Event{}
	for _, s := range t.reading.unlisted.spans {
		places = append(places, mention.Place{Name: s.place, After: s.after.Max(t.readAt(s.place))})
		through[s.place] = s.through
		end = end.Max(s.through)
	}
	rule := t.rule()
	q := rule.Query(places)
	q.Before = end.Next()
	q.Match = func(row *archival.Row) bool { return !row.ID.After(through[row.Place]) }
	return q
}

// skipListed moves the start of the span of the user's place over the messages that they have seen.
func (t *Timeline) skipListed(seen map[id.Event]bool) {
	s := t.reading.unlisted.of(t.Place)
	if s == nil {
		return
	}
	for at := range seen {
		if at.After(s.after) && !at.After(s.through) {
			rule := t.rule()
			s.after = t.before(*s, func(m *history.Message) bool { return !seen[m.ID] && rule.Weigh(s.place, m) == mention.ForUser })
			t.reading.unlisted.drop()
			return
		}
	}
}

// before returns the last event of a span up to which no message stops a reader, as far as bounded work can show that.
func (t *Timeline) before(s span, stops func(*history.Message) bool) id.Event {
	cursor := t.user.Client().Past().Open(past.Query{
		Places: past.In(s.place), After: s.after, Before: s.through.Next(), Forward: true,
		Filter: func(row *archival.Row) bool { return stops(&row.Message) },
	})
	rows, _ := cursor.Next(past.Budget{Rows: 1})
	if len(rows) > 0 && !rows[0].ID.After(cursor.Reached()) {
		return rows[0].ID.Previous()
	}
	return cursor.Reached()
}

func (t *Timeline) hintAtMore() {
	t.screen.Marker(t.screen.Text("more for you may be unread; /mentions"))
}
