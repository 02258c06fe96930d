package archive

import (
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// scope is the Place and Who of erasures.
type scope struct {
	place string
	who   id.Identity
}

// erasures returns the erasures of a scope, and perhaps others.
func (v *view) erasures(s scope) []archival.Erasure {
	found, known := v.scopes[s]
	if !known {
		found = v.findErasures("erasures_place WHERE place = ? AND who = ?", hash(s.place), hash(s.who))
		if v.scopes == nil {
			v.scopes = map[scope][]archival.Erasure{}
		}
		v.scopes[s] = found
	}
	return found
}

func (v *view) findErasures(where string, args ...any) (found []archival.Erasure) {
	for r := range v.each("SELECT data FROM erasures INDEXED BY "+where, args...) {
		if e := (archival.Erasure{}); v.decode(r.blob(0), &e) {
			found = append(found, e)
		}
	}
	return found
}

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
	if v.clean || r.ID.After(v.meta.erased) {
		return true
	}
	scopes := []scope{{}, {place: r.Place}, {r.Place, r.From}}
	for _, who := range people(r) {
		scopes = append(scopes, scope{who: who})
	}
	for _, s := range scopes {
		if slices.ContainsFunc(v.erasures(s), func(e archival.Erasure) bool { return !e.Apply(r) }) {
			return false
		}
	}
	return true
}

// floors returns the floors of a query. It also narrows the query to what lies above them, so that a page does not spend its
// work on rows that wait to be purged.
func (v *view) floors(q *archival.Query) (floors []archival.Floor) {
	var all []archival.Erasure
	if q.Everywhere {
		all = v.findErasures("erasures_through WHERE through > ? AND who = 0", key(q.After))
	} else {
		all = slices.Clone(v.erasures(scope{}))
		for _, s := range q.Spans {
			all = append(all, v.erasures(scope{place: s.Place})...)
		}
		if q.Partner != "" {
			all = append(all, v.findErasures("erasures_one WHERE one = ?", hash(q.Partner))...)
			all = append(all, v.findErasures("erasures_other WHERE other = ?", hash(q.Partner))...)
		}
	}
	seen, above := map[archival.Erasure]bool{}, map[string]id.Event{}
	for _, e := range all {
		if floor, misses := q.Misses(e); misses && !seen[e] {
			floors, seen[e] = append(floors, floor), true
			if e.After == (id.Event{}) {
				above[e.Place] = later(above[e.Place], e.Through)
			}
		}
	}
	q.After, q.Spans = later(q.After, above[""]), slices.Clone(q.Spans)
	for i, s := range q.Spans {
		q.Spans[i].After = later(s.After, above[s.Place])
	}
	return floors
}

// purging reports whether an erasure waits to be purged.
func (v *view) purging() bool {
	return v.one("SELECT 1 FROM erasures INDEXED BY erasures_pending WHERE purged IS NOT NULL") != nil
}

// erase stores an erasure unless another one includes it, and drops those that it includes.
func (c *change) erase(e archival.Erasure) {
	for _, s := range []scope{{}, {place: e.Place}, {who: e.Who}, {e.Place, e.Who}} {
		if slices.ContainsFunc(c.erasures(s), func(o archival.Erasure) bool { return o.Includes(e) }) {
			return
		}
	}
	where, args := "erasures_through WHERE through <= ?", []any{key(e.Through)}
	switch {
	case e.Place != "" && e.Who != "":
		where, args = "erasures_place WHERE place = ? AND who = ?", []any{hash(e.Place), hash(e.Who)}
	case e.Place != "":
		where, args = "erasures_place WHERE place = ?", []any{hash(e.Place)}
	case e.Who != "":
		where, args = "erasures_who WHERE who = ?", []any{hash(e.Who)}
	}
	var needless []int64
	for r := range c.each("SELECT rowid, data FROM erasures INDEXED BY "+where, args...) {
		if o := (archival.Erasure{}); c.decode(r.blob(1), &o) && e.Includes(o) {
			needless = append(needless, r.int(0))
			c.addSums(o.Version, sumsOfErasure(o).negated())
		}
	}
	for _, n := range needless {
		c.exec("DELETE FROM erasures WHERE rowid = ?", n)
	}
	one, other := partners(e.Place)
	c.exec("INSERT INTO erasures VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
		key(e.Version), key(e.Through), hash(e.Place), hash(e.Who), one, other, key(id.Event{}), c.encode(&e))
	c.addSums(e.Version, sumsOfErasure(e))
	c.meta.erased, c.scopes = later(c.meta.erased, later(e.Version, e.Through)), nil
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
			if at != (id.Event{}) {
				purged = key(at)
			}
			c.exec("UPDATE erasures SET purged = ? WHERE rowid = ?", purged, r.int(0))
		}
	})
}

// purge applies an erasure to the rows after an event. It returns where to continue, or zero, and the rest of the budget.
func (c *change) purge(e archival.Erasure, after id.Event, budget int) (id.Event, int) {
	q := archival.Query{Everywhere: e.Place == "", Spans: []archival.Span{{Place: e.Place}}, Forward: true}
	w := &walk{view: &c.view, q: &q, after: later(after, e.After), through: e.Through, budget: budget}
	if e.OfPerson() {
		w.after, w.through = after, later(e.Version, e.Through)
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
