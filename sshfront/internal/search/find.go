package search

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/nick"
)

// Finder searches for one user. Its methods take the state's lock, so the caller must not hold it.
type Finder struct{ past.Reader }

// Find returns up to limit messages that match one of the queries and are older than an event, or the
// newest ones if that is zero. Its time and work are bounded. The first query decides how far back the page
// says that it has looked.
func (f Finder) Find(queries []Query, before id.Event, limit int) (page Page) {
	// Each query is asked alone, because the index can serve only what all hits have in common.
	var rows []archival.Row
	var floors []archival.Floor
	for i, q := range slices.CompactFunc(slices.Clone(queries), Query.same) {
		ask := f.asking(q)
		ask.Before = before
		ask.Limit = limit + 1
		ask.Bytes = PageBytes + 1
		if page.More() {
			ask.After = archival.Previous(page.Next)
		}
		p := f.Collect(ask)
		rows, page.Why = append(rows, p.Rows...), cmp.Or(page.Why, p.Why)
		if p.More() {
			page.Next, page.Reach = p.Next, p.Reach
		} else if i == 0 {
			floors = p.Floors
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
		page.Hits = append(page.Hits, Hit{rows[i].Place, rows[i].ID})
	}
	q := &queries[0]
	if !page.More() {
		page.Reach, page.Cut = f.oldest(q), f.cut(q, floors)
	}
	if page.Reach != 0 {
		page.Reach = max(page.Reach, q.Period.Since)
	}
	return page
}

// asking returns a query in the words of the archive.
func (f Finder) asking(q Query) archival.Query {
	ask := q.everything()
	ask.Since = q.Period.Since
	ask.Until = q.Period.Until
	ask.Names = q.From
	ask.Authors = f.owners(q.From)
	ask.Terms = strings.FieldsFunc(strings.Join(q.Terms, " "), words.IsBlank)
	ask.Match = func(r *archival.Row) bool { return q.matches(&r.Message, ask.Authors) }
	return ask
}

// everything returns the query for all messages of the places of q.
func (q *Query) everything() archival.Query {
	return archival.Query{Spans: past.In(q.Places...), Everywhere: q.Places == nil, Limit: 1}
}

// owners returns the present owners of names.
func (f Finder) owners(names []string) (all []id.Identity) {
	for _, name := range names {
		n, _ := nick.Parse(name)
		f.View(func(st *fsm.State) {
			has, found := lookup.Owner(st, lease.Nick(n))
			if name == "me" && has.Key != n.Key {
				all = append(all, f.Who)
			} else if found {
				all = append(all, has.Owner)
			}
		})
	}
	return all
}

// oldest returns the time of the oldest message in the places of a query, or zero if there is none.
func (f Finder) oldest(q *Query) id.Wall {
	ask := q.everything()
	ask.Forward, f.Ignored = true, true
	if rows := f.Collect(ask).Rows; len(rows) > 0 {
		return rows[0].Wall
	}
	return 0
}

// cut returns the places of those floors that may hide messages of a query's period. A floor has no time, but
// it is older than the period if a later message is.
func (f Finder) cut(q *Query, floors []archival.Floor) (places []string) {
	var earlier id.Event
	if ask := q.everything(); len(floors) > 0 && q.Period.Since != 0 {
		ask.Until, f.Ignored = q.Period.Since, true
		if rows := f.Collect(ask).Rows; len(rows) > 0 {
			earlier = rows[0].ID
		}
	}
	for _, floor := range floors {
		switch {
		case earlier.After(floor.Through):
		case floor.Place != "":
			places = append(places, floor.Place)
		case q.Places != nil:
			return q.Places
		default:
			return []string{allPlaces}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(places)))
}

func undeleted(r *archival.Row) bool { return !r.Deleted() }

// Read returns the messages of hits as they are now, in the same order. It leaves out those that are deleted
// or expired, of an ignored user, or in a place that the user may not read any more. A hit without a place is
// looked for in all of the user's.
func (f Finder) Read(hits []Hit) (all []past.Said, missing Missing) {
	for _, h := range hits {
		p := f.Collect(archival.Query{
			Spans: past.In(h.Place), Everywhere: h.Place == allPlaces,
			After: archival.Previous(h.ID), Before: past.Next(h.ID), Match: undeleted, Limit: 1,
		})
		all = appendRows(all, p.Rows)
		if p.Partial() && len(p.Rows) == 0 {
			missing.Why, f.Archive = p.Why, nil // each further hit could wait for the archive again
		}
	}
	return all, missing
}

// ReadFirst is Read for the first of the hits of q, which are in the order oldest first. done is how many of them it
// has dealt with. Of many hits it reads a page by asking q again, which is faster than a query for each.
// A message that was edited and no longer matches is left out then.
func (f Finder) ReadFirst(q Query, hits []Hit) (all []past.Said, done int, missing Missing) {
	const fewHits, pageHits, pageBytes = 16, 500, 64 << 10
	if len(hits) <= PageHits {
		done = min(len(hits), fewHits)
		all, missing = f.Read(hits[:done])
		return all, done, missing
	}
	hits = hits[:min(len(hits), pageHits)]
	find := func(at id.Event) (int, bool) {
		return slices.BinarySearchFunc(hits, at, func(h Hit, at id.Event) int { return h.ID.Compare(at) })
	}
	ask := f.asking(q)
	ask.After, ask.Before = archival.Previous(hits[0].ID), past.Next(hits[len(hits)-1].ID)
	ask.Forward = true
	ask.Limit = len(hits)
	ask.Bytes = pageBytes
	p := f.Select(ask)
	done = len(hits)
	if p.More() {
		done, _ = find(past.Next(p.Next))
	}
	if p.Partial() {
		missing.Why = p.Why
	}
	return appendRows(nil, slices.DeleteFunc(p.Rows, func(r archival.Row) bool {
		_, is := find(r.ID)
		return !is
	})), done, missing
}

func appendRows(all []past.Said, rows []archival.Row) []past.Said {
	for _, r := range rows {
		all = append(all, past.Said{Place: r.Place, Message: r.Message})
	}
	return all
}

// Around returns a message with up to n before it and n after it, oldest first. It returns none if Read
// would leave that message out. missing says why there are fewer before it.
func (f Finder) Around(at id.Event, n int) (all []past.Said, missing Missing) {
	hit, missing := f.Read([]Hit{{allPlaces, at}})
	if len(hit) == 0 {
		return nil, missing
	}
	place := hit[0].Place
	earlier := f.Collect(archival.Query{Spans: past.In(place), Before: at, Match: undeleted, Limit: n})
	later := f.Collect(archival.Query{Spans: past.In(place), After: archival.Previous(at), Match: undeleted, Limit: n + 1, Forward: true})
	if len(later.Rows) == 0 || later.Rows[0].ID != at { // it has just gone
		return nil, Missing{Why: later.Why}
	}
	if len(earlier.Rows) < n {
		missing.Why = earlier.Why
		if _, cut := earlier.Floor(place); cut && !earlier.More() {
			missing.Cut = []string{place}
		}
	}
	slices.Reverse(earlier.Rows)
	return appendRows(appendRows(nil, earlier.Rows), later.Rows), missing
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
