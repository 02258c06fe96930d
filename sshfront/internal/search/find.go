package search

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/render"
)

// Finder searches for one user. Its methods take the state's lock, so the caller must not hold it.
type Finder struct{ past.Reader }

// Find returns up to limit messages that match one of the queries and are older than an event, or the
// newest ones if that is zero. Its time and work are bounded. The first query decides how far back the page
// says that it has looked.
func (f Finder) Find(queries []Query, before id.Event, limit int) (page Page) {
	// Each query is asked alone, because the index can serve only what all hits have in common.
	var rows []archival.Row
	for i, q := range slices.CompactFunc(slices.Clone(queries), Query.same) {
		ask := f.asking(q)
		ask.Before = before
		if page.More() {
			ask.After = page.Next.Previous()
		}
		cursor := f.Open(ask)
		found, missing := cursor.Next(past.Budget{Rows: limit + 1, Bytes: PageBytes})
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
		page.Hits = append(page.Hits, past.Ref{Place: rows[i].Place, ID: rows[i].ID})
	}
	q := &queries[0]
	if q.Places != nil {
		page.Missing = page.Missing.In(past.In(q.Places...)...)
	}
	if page.More() {
		page.Missing = page.Missing.WithoutExpired()
	} else {
		page.Reach = f.oldest(q)
	}
	if page.Reach != 0 {
		page.Reach = max(page.Reach, q.Period.Since)
	}
	return page
}

// asking returns a query for a cursor.
func (f Finder) asking(q Query) past.Query {
	ask := q.everything()
	ask.Since = q.Period.Since
	ask.Until = q.Period.Until
	by := f.authors(q.From)
	searchable := render.NewSearchable()
	for _, n := range q.From {
		ask.Names = append(ask.Names, searchable(n.Display))
	}
	ask.Authors = by.owners
	ask.Terms = strings.FieldsFunc(strings.Join(q.Terms, " "), words.IsBlank)
	ask.Match = func(r *archival.Row) bool { return by.wrote(&r.Message) && q.matches(&r.Message, searchable) }
	return ask
}

// everything returns the query for all messages of the places of q.
func (q *Query) everything() past.Query {
	return past.Query{Places: past.In(q.Places...), Everywhere: q.Places == nil}
}

// oldest returns the time of the oldest message in the places of a query, or zero if there is none.
func (f Finder) oldest(q *Query) id.Wall {
	ask := q.everything()
	ask.Forward, f.Ignored = true, true
	row, _ := f.First(ask)
	return row.Wall
}

// Read returns the messages of hits as they are now, in the same order. It leaves out those that are deleted
// or expired, of an ignored user, or in a place that the user may not read any more. A hit without a place is
// looked for in all of the user's.
func (f Finder) Read(hits []past.Ref) ([]past.Said, past.Missing) {
	rows, missing := f.Get(hits...)
	return past.SaidOf(slices.DeleteFunc(rows, archival.Row.Deleted)), missing
}

// ReadFirst is Read for the first of the hits of q, which are in the order oldest first. done is how many of them it
// has dealt with. Of many hits it reads a page by asking q again, which is faster than a query for each.
// A message that was edited and no longer matches is left out then.
func (f Finder) ReadFirst(q Query, hits []past.Ref) (all []past.Said, done int, missing past.Missing) {
	const fewHits, pageHits, pageBytes = 16, 500, 64 << 10
	if len(hits) <= PageHits {
		done = min(len(hits), fewHits)
		all, missing = f.Read(hits[:done])
		return all, done, missing
	}
	hits = hits[:min(len(hits), pageHits)]
	find := func(at id.Event) (int, bool) {
		return slices.BinarySearchFunc(hits, at, func(h past.Ref, at id.Event) int { return h.ID.Compare(at) })
	}
	ask := f.asking(q)
	ask.After, ask.Before = hits[0].ID.Previous(), hits[len(hits)-1].ID.Next()
	ask.Forward = true
	ask.Filter = func(row *archival.Row) bool {
		_, is := find(row.ID)
		return is
	}
	cursor := f.Open(ask)
	rows, missing := cursor.Next(past.Budget{Rows: len(hits), Bytes: pageBytes, Pages: 1})
	done = len(hits)
	if !cursor.Done() {
		done, _ = find(cursor.Position().Next())
	}
	return past.SaidOf(rows), done, past.Missing{Unavailable: missing.Unavailable}
}

// Around returns a message with up to n before it and n after it, oldest first. It returns none if Read
// would leave that message out. missing says why there are fewer before it, or that some among them are lost.
func (f Finder) Around(at id.Event, n int) (all []past.Said, missing past.Missing) {
	hit, missing := f.Read([]past.Ref{{ID: at}})
	if len(hit) == 0 {
		return nil, missing
	}
	place := past.In(hit[0].Place)
	earlier, before := f.Open(past.Query{Places: place, Before: at, Match: past.Undeleted}).Next(past.Budget{Rows: n})
	later, after := f.Open(past.Query{Places: place, After: at.Previous(), Match: past.Undeleted, Forward: true}).Next(past.Budget{Rows: n + 1})
	if len(later) == 0 || later[0].ID != at { // it has just gone
		return nil, past.Missing{Unavailable: after.Unavailable}
	}
	if len(earlier) == n {
		before = past.Missing{Gaps: before.WithoutExpired().Gaps}
	}
	before.Add(past.Missing{Gaps: after.WithoutExpired().Gaps})
	slices.Reverse(earlier)
	return past.SaidOf(append(earlier, later...)), before.In(place...)
}

// Title returns a place as the user names it: #ops, or @bob.
func (f Finder) Title(place string) string {
	one, other, private := room.Partners(place)
	if !private {
		return place
	}
	if other == f.Who {
		other = one
	}
	f.View(func(st *fsm.State) {
		p, _ := st.People().Get(other)
		place = "@" + p.Nick
	})
	return place
}
