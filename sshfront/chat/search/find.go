package search

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/words"
)

// Finder searches the history on behalf of one user. Its methods take the state's lock, so the caller must not hold
// it.
type Finder struct{ chathistory.Reader }

// Find returns up to limit messages that match any of the queries and are older than the given event. A zero event
// starts at the newest message. The time and work are bounded. Page.Reach, which says how far back the search went,
// is based on the first query.
func (f Finder) Find(queries []Query, before id.Event, limit int) (page Page) {
	// Run each query separately, because the index can only filter on criteria that all hits share.
	var rows []archival.Row
	for i, q := range slices.CompactFunc(slices.Clone(queries), Query.equal) {
		query := f.historyQuery(q)
		query.Before = before
		if page.More() {
			query.After = page.Next.Previous()
		}
		cursor := f.Open(query)
		found, missing := cursor.Next(chathistory.Budget{Rows: limit + 1, Bytes: PageBytes})
		rows = append(rows, found...)
		if i > 0 {
			missing.Gaps = nil
		}
		page.Missing.Add(missing)
		if !cursor.Done() {
			page.Next, page.Reach = cursor.Position(), cursor.Time()
		}
	}
	slices.SortFunc(rows, func(a, b archival.Row) int { return b.ID.Compare(a.ID) })
	rows = slices.CompactFunc(rows, func(a, b archival.Row) bool { return a.ID == b.ID })
	for i, bytes := 0, 0; i < len(rows) && !page.Next.After(rows[i].ID); i++ {
		bytes += len(rows[i].Text)
		if i == limit || bytes > PageBytes {
			page.Next, page.Reach = rows[i-1].ID, rows[i-1].Wall
			break
		}
		page.Hits = append(page.Hits, chathistory.Ref{Place: rows[i].Place, ID: rows[i].ID})
	}
	q := &queries[0]
	if q.Places != nil {
		page.Missing = page.Missing.RestrictTo(chathistory.FullHistorySpans(q.Places...)...)
	}
	if page.More() {
		page.Missing = page.Missing.WithoutExpired()
	} else {
		page.Reach = f.oldestMessageTime(q)
	}
	if page.Reach != 0 {
		page.Reach = max(page.Reach, q.Period.Since)
	}
	return page
}

// historyQuery converts a search query into a query for a history cursor.
func (f Finder) historyQuery(q Query) chathistory.Query {
	query := q.unfilteredQuery()
	query.Since = q.Period.Since
	query.Until = q.Period.Until
	by := f.newAuthorFilter(q.From)
	for _, n := range q.From {
		query.Nicks = append(query.Nicks, match.Searchable(n.Display))
	}
	query.Authors = by.owners
	query.Terms = strings.FieldsFunc(strings.Join(q.Terms, " "), words.IsSpace)
	query.Match = func(r *archival.Row) bool { return by.matches(&r.Message) && q.matches(&r.Message) }
	return query
}

// unfilteredQuery returns a history query for all messages in q.Places.
func (q *Query) unfilteredQuery() chathistory.Query {
	return chathistory.Query{Places: chathistory.FullHistorySpans(q.Places...), Everywhere: q.Places == nil}
}

// oldestMessageTime returns the time of the oldest message in the places of a query, or zero if there is none.
func (f Finder) oldestMessageTime(q *Query) id.Wall {
	query := q.unfilteredQuery()
	query.Forward, f.Ignored = true, true
	row, _ := f.First(query)
	return row.Wall
}

// Read returns the current messages for the hits, in the same order. It omits messages that are deleted or expired,
// are from an ignored user, or are in a place that the user may no longer read. A hit without a place is looked up in
// all of the user's places.
func (f Finder) Read(hits []chathistory.Ref) ([]chathistory.Said, chathistory.Missing) {
	rows, missing := f.Get(hits...)
	return chathistory.MessagesWithPlaces(slices.DeleteFunc(rows, archival.Row.Deleted)), missing
}

// ReadBatch returns the current messages for the first hits in the list, and the number of hits that it consumed. The
// hits must come from q and be sorted oldest first. If there are many hits, it runs q again, which is faster than
// looking up each hit. Running q again omits messages that were edited and no longer match.
func (f Finder) ReadBatch(q Query, hits []chathistory.Ref) (all []chathistory.Said, done int, missing chathistory.Missing) {
	const fewHits, pageHits, pageBytes = 16, 500, 64 << 10
	if len(hits) <= PageHits {
		done = min(len(hits), fewHits)
		all, missing = f.Read(hits[:done])
		return all, done, missing
	}
	hits = hits[:min(len(hits), pageHits)]
	find := func(at id.Event) (int, bool) {
		return slices.BinarySearchFunc(hits, at, func(h chathistory.Ref, at id.Event) int { return h.ID.Compare(at) })
	}
	query := f.historyQuery(q)
	query.After, query.Before = hits[0].ID.Previous(), hits[len(hits)-1].ID.Next()
	query.Forward = true
	query.Filter = func(row *archival.Row) bool {
		_, is := find(row.ID)
		return is
	}
	cursor := f.Open(query)
	rows, missing := cursor.Next(chathistory.Budget{Rows: len(hits), Bytes: pageBytes, Pages: 1})
	done = len(hits)
	if !cursor.Done() {
		done, _ = find(cursor.Position().Next())
	}
	return chathistory.MessagesWithPlaces(rows), done, chathistory.Missing{Unavailable: missing.Unavailable}
}

// SurroundingMessages returns the given message and up to n messages on each side of it, oldest first. It returns
// nothing if the given message is deleted, expired or hidden from the user. The Missing result explains why there are
// fewer than n earlier messages, or reports lost messages in the range.
func (f Finder) SurroundingMessages(at id.Event, n int) (all []chathistory.Said, missing chathistory.Missing) {
	hit, missing := f.Read([]chathistory.Ref{{ID: at}})
	if len(hit) == 0 {
		return nil, missing
	}
	place := chathistory.FullHistorySpans(hit[0].Place)
	earlier, before := f.Open(chathistory.Query{Places: place, Before: at, Match: chathistory.IsNotDeleted}).Next(chathistory.Budget{Rows: n})
	later, after := f.Open(chathistory.Query{Places: place, After: at.Previous(), Match: chathistory.IsNotDeleted, Forward: true}).Next(chathistory.Budget{Rows: n + 1})
	if len(later) == 0 || later[0].ID != at { // the message disappeared since the first read
		return nil, chathistory.Missing{Unavailable: after.Unavailable}
	}
	if len(earlier) == n {
		before = chathistory.Missing{Gaps: before.WithoutExpired().Gaps}
	}
	before.Add(chathistory.Missing{Gaps: after.WithoutExpired().Gaps})
	slices.Reverse(earlier)
	return chathistory.MessagesWithPlaces(append(earlier, later...)), before.RestrictTo(place...)
}

// PlaceTitle returns the display name of a place, such as "#ops" or "@bob".
func (f Finder) PlaceTitle(place string) string {
	one, other, private := room.Partners(place)
	if !private {
		return place
	}
	if other == f.Who {
		other = one
	}
	f.View(func(st *fsm.State) {
		p, _ := st.Users().Get(other)
		place = "@" + p.Nick
	})
	return place
}
