package archive

import (
	"maps"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// people returns the identities whose erasure removes or changes a row.
func people(r *archival.Row) []id.Identity {
	all := append(make([]id.Identity, 0, 4), r.From)
	if one, other, private := room.Partners(r.Place); private {
		all = append(all, one, other)
	}
	if r.Answers != "" {
		all = append(all, r.Answers)
	}
	for _, reaction := range r.Reactions {
		all = append(all, reaction.Who...)
	}
	return all
}

// stays applies the erasures to a row, and reports whether it stays.
func (v *view) stays(r *archival.Row) bool {
	if r.ID.After(v.meta.erased) {
		return true
	}
	for _, s := range []scope{{}, {place: r.Place}, {r.Place, r.From}} {
		if v.covers(s, r.ID) {
			return false
		}
	}
	for _, who := range people(r) {
		for _, e := range v.ofPerson(who) {
			if !e.Apply(r) {
				return false
			}
		}
	}
	return true
}

// floors returns the floors of a query. It also narrows the query to what lies above them, so that a page does not spend its
// work on rows that wait to be purged.
func (v *view) floors(q *archival.Query) []archival.Floor {
	asked := *q
	var found []archival.Erasure
	above := func(place string, after id.Event) id.Event {
		var e archival.Erasure
		for e = range v.inScope(scope{place: place}, below, end()) {
			if !e.OfRecovery() { // which leaves no floor, and must not hide that of retention
				break
			}
		}
		if e.Through.After(asked.After) {
			found = append(found, e)
		}
		if e.After.After(after) {
			return after
		}
		return after.Max(e.Through)
	}
	q.After = above("", q.After)
	q.Spans = slices.Clone(q.Spans)
	for i, s := range q.Spans {
		q.Spans[i].After = above(s.Place, s.After.Max(q.After))
	}
	if q.Partner != "" {
		for _, index := range []string{"erasures_floor_one WHERE one = ?", "erasures_floor_other WHERE other = ?"} {
			for _, e := range v.findErasures(index+" AND through > ? AND "+notEndOfGuest, hash(q.Partner), key(asked.After)) {
				found = append(found, e)
			}
		}
	}
	return asked.Floors(found)
}

// purging reports whether an erasure waits to be purged.
func (v *view) purging() bool {
	return v.one("SELECT 1 FROM erasures INDEXED BY erasures_pending WHERE purged IS NOT NULL") != nil
}

// erase stores an erasure unless another one includes it, and drops those that it includes.
func (c *change) erase(e archival.Erasure) {
	if !e.Valid() || c.includes(e) {
		return
	}
	needless := c.includedBy(e)
	for _, n := range slices.Sorted(maps.Keys(needless)) {
		c.deleteErasure(n, needless[n])
	}
	c.insertErasure(e)
}

// includes reports whether a stored erasure includes e.
func (v *view) includes(e archival.Erasure) bool {
	scopes := []scope{{}, {e.Place, e.Who}}
	if e.Place != "" && e.Who != "" {
		scopes = append(scopes, scope{place: e.Place}, scope{who: e.Who})
	}
	for _, s := range scopes {
		for o := range v.around(s, e.After, e.Through) {
			if o.Includes(e) {
				return true
			}
		}
	}
	return false
}

// includedBy returns the stored erasures that e includes, by the numbers of their records.
func (v *view) includedBy(e archival.Erasure) map[int64]archival.Erasure {
	where, args := "erasures_through WHERE", []any{}
	switch {
	case e.Place != "" && e.Who != "":
		where, args = "erasures_scope WHERE place = ? AND who = ? AND", []any{hash(e.Place), hash(e.Who)}
	case e.Place != "":
		where, args = "erasures_place_through WHERE place = ? AND", []any{hash(e.Place)}
	case e.Who != "":
		where, args = "erasures_who WHERE who = ? AND", []any{hash(e.Who)}
	}
	included := map[int64]archival.Erasure{}
	for n, o := range v.findErasures(where+" through BETWEEN ? AND ?", append(args, key(e.After), key(e.Through))...) {
		if e.Includes(o) {
			included[n] = o
		}
	}
	return included
}

// insertErasure adds the record of an erasure, which then waits to be purged.
func (c *change) insertErasure(e archival.Erasure) {
	one, other := partners(e.Place)
	c.exec("INSERT INTO erasures VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
		key(e.Version), key(e.Through), hash(e.Place), hash(e.Who), one, other, key(id.Event{}), c.encode(&e))
	c.addSums(e.Version, sumsOfErasure(e))
	c.scopes.add(hash(e.Place), hash(e.Who))
	c.meta.erased = c.meta.erased.Max(e.Version.Max(e.Through))
	c.cached = lookups{}
}

// deleteErasure deletes record n, which has the erasure e.
func (c *change) deleteErasure(n int64, e archival.Erasure) {
	c.exec("DELETE FROM erasures WHERE rowid = ?", n)
	c.addSums(e.Version, sumsOfErasure(e).negated())
	c.cached = lookups{}
}

// purge removes some erased rows, and reports whether there were any erasures to work on.
func (f *file) purge() (bool, error) {
	next := func() record {
		r := f.one("SELECT rowid, purged, data, place = 0 AND who != 0 FROM erasures INDEXED BY erasures_pending WHERE purged IS NOT NULL ORDER BY who")
		if r.int(3) != 0 && f.meta.unindexed > 16*f.segmentRows && !f.short {
			return nil // only the index finds a person's rows, and building it once is faster than a scan for each person
		}
		return r
	}
	if next() == nil {
		return false, f.done()
	}
	return true, f.update(func(c *change) {
		for budget := f.stepWork; budget > 0; {
			r, e := next(), archival.Erasure{}
			if r == nil || !c.decode(r.blob(2), &e) {
				return
			}
			var purged any
			at, left := c.purge(e, r.event(1), budget)
			budget = left - 4*changeCost
			if !at.IsZero() {
				purged = key(at)
			}
			c.exec("UPDATE erasures SET purged = ? WHERE rowid = ?", purged, r.int(0))
		}
	})
}

// purge applies an erasure to the rows after an event. It returns where to continue, or zero, and the rest of the budget.
func (c *change) purge(e archival.Erasure, after id.Event, budget int) (id.Event, int) {
	q := archival.Query{Everywhere: e.Place == "", Spans: []archival.Span{{Place: e.Place}}, Forward: true}
	w := &walk{view: &c.view, q: &q, after: after.Max(e.After), through: e.Through, budget: budget}
	if e.OfPerson() {
		w.after, w.through = after, e.Version.Max(e.Through)
		w.clauses = []clause{{tokens: []token{nameToken(ofPerson, e.Who)}}}
	} else if e.Who != "" {
		q.Authors = []id.Identity{e.Who}
		w.clauses = clausesOf(&q)
	}
	w.visit = func(r *archival.Row) {
		if old := *r; !e.Apply(r) {
			c.remove(&old)
			w.budget -= changeCost
		} else if r.Cost() != old.Cost() || r.Answers != old.Answers {
			c.revise(&old, r)
			w.budget -= changeCost
		}
	}
	return w.run(), w.budget
}
