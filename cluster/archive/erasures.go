package archive

import (
	"maps"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// involvedUsers returns the identities whose erasure removes or changes a row.
func involvedUsers(r *archival.Row) []id.Identity {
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

// applyErasures applies the stored erasures to r, and reports whether the row survives.
func (v *readTx) applyErasures(r *archival.Row) bool {
	if r.ID.After(v.meta.maxErasureVersion) {
		return true
	}
	for _, s := range []erasureScope{{}, {place: r.Place}, {r.Place, r.From}} {
		if v.isErased(s, r.ID) {
			return false
		}
	}
	for _, who := range involvedUsers(r) {
		for _, e := range v.userErasures(who) {
			if !e.Apply(r) {
				return false
			}
		}
	}
	return true
}

// applyLowWatermarks returns the retention low watermarks that affect the query q. It also narrows q to the messages
// above those watermarks, so that the query wastes no work on expired rows that have not been purged yet.
func (v *readTx) applyLowWatermarks(q *archival.Query) []archival.Watermark {
	original := *q
	var found []archival.Erasure
	above := func(place string, after id.Event) id.Event {
		var e archival.Erasure
		for e = range v.erasuresInScope(erasureScope{place: place}, descendingBefore, maxEvent()) {
			if !e.OfRecovery() { // an erasure created by disaster recovery sets no low watermark, and must not hide the watermark set by retention
				break
			}
		}
		if e.Through.After(original.After) {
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
			for _, e := range v.findErasures(index+" AND through > ? AND "+excludeGuestCleanup, hashName(q.Partner), eventKey(original.After)) {
				found = append(found, e)
			}
		}
	}
	return original.Watermarks(found)
}

// hasPendingPurge reports whether any erasure has not been fully purged yet.
func (v *readTx) hasPendingPurge() bool {
	return v.queryRow("SELECT 1 FROM erasures INDEXED BY erasures_pending WHERE purged IS NOT NULL") != nil
}

// addErasure stores e and deletes the erasures that e subsumes. It does nothing if e is invalid or a stored erasure
// already subsumes e.
func (c *writeTx) addErasure(e archival.Erasure) {
	if !e.Valid() || c.isRedundantErasure(e) {
		return
	}
	subsumed := c.findSubsumedErasures(e)
	for _, n := range slices.Sorted(maps.Keys(subsumed)) {
		c.deleteErasure(n, subsumed[n])
	}
	c.insertErasure(e)
}

// isRedundantErasure reports whether a stored erasure subsumes e.
func (v *readTx) isRedundantErasure(e archival.Erasure) bool {
	scopes := []erasureScope{{}, {e.Place, e.Who}}
	if e.Place != "" && e.Who != "" {
		scopes = append(scopes, erasureScope{place: e.Place}, erasureScope{who: e.Who})
	}
	for _, s := range scopes {
		for o := range v.erasuresNearRange(s, e.After, e.Through) {
			if o.Includes(e) {
				return true
			}
		}
	}
	return false
}

// findSubsumedErasures returns the stored erasures that e makes redundant, keyed by rowid.
func (v *readTx) findSubsumedErasures(e archival.Erasure) map[int64]archival.Erasure {
	where, args := "erasures_through WHERE", []any{}
	switch {
	case e.Place != "" && e.Who != "":
		where, args = "erasures_scope WHERE place = ? AND who = ? AND", []any{hashName(e.Place), hashName(e.Who)}
	case e.Place != "":
		where, args = "erasures_place_through WHERE place = ? AND", []any{hashName(e.Place)}
	case e.Who != "":
		where, args = "erasures_who WHERE who = ? AND", []any{hashName(e.Who)}
	}
	included := map[int64]archival.Erasure{}
	for n, o := range v.findErasures(where+" through BETWEEN ? AND ?", append(args, eventKey(e.After), eventKey(e.Through))...) {
		if e.Includes(o) {
			included[n] = o
		}
	}
	return included
}

// insertErasure inserts a record for e and marks it as waiting to be purged.
func (c *writeTx) insertErasure(e archival.Erasure) {
	one, other := hashConversationUsers(e.Place)
	c.exec("INSERT INTO erasures VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
		eventKey(e.Version), eventKey(e.Through), hashName(e.Place), hashName(e.Who), one, other, eventKey(id.Event{}), c.encode(&e))
	c.addSums(e.Version, sumsOfErasure(e))
	c.scopes.add(hashName(e.Place), hashName(e.Who))
	c.meta.maxErasureVersion = c.meta.maxErasureVersion.Max(e.Version.Max(e.Through))
	c.cached = erasureCache{}
}

// deleteErasure deletes the erasure e, which is stored under rowid n.
func (c *writeTx) deleteErasure(n int64, e archival.Erasure) {
	c.exec("DELETE FROM erasures WHERE rowid = ?", n)
	c.addSums(e.Version, sumsOfErasure(e).negated())
	c.cached = erasureCache{}
}

// purgeStep removes some erased rows, and reports whether there were any erasures to work on.
func (f *file) purgeStep() (bool, error) {
	next := func() resultRow {
		r := f.queryRow("SELECT rowid, purged, data, place = 0 AND who != 0 FROM erasures INDEXED BY erasures_pending WHERE purged IS NOT NULL ORDER BY who")
		if r.int(3) != 0 && f.meta.unindexed > 16*f.segmentRows && !f.indexingPaused {
			return nil // finding a user's rows needs the index, and building it once is faster than one scan per user
		}
		return r
	}
	if next() == nil {
		return false, f.takeErr()
	}
	return true, f.update(func(c *writeTx) {
		for budget := f.stepWork; budget > 0; {
			r, e := next(), archival.Erasure{}
			if r == nil || !c.decode(r.blob(2), &e) {
				return
			}
			var purged any
			at, left := c.purgeRows(e, r.event(1), budget)
			budget = left - 4*purgeCost
			if !at.IsZero() {
				purged = eventKey(at)
			}
			c.exec("UPDATE erasures SET purged = ? WHERE rowid = ?", purged, r.int(0))
		}
	})
}

// purgeRows applies e to the stored rows that follow the given event. It returns the position to resume from, which
// is zero when it has finished, and the remaining budget.
func (c *writeTx) purgeRows(e archival.Erasure, after id.Event, budget int) (id.Event, int) {
	q := archival.Query{Everywhere: e.Place == "", Spans: []archival.Span{{Place: e.Place}}, Forward: true}
	w := &rowWalker{readTx: &c.readTx, q: &q, after: after.Max(e.After), through: e.Through, budget: budget}
	if e.OfUser() {
		w.after, w.through = after, e.Version.Max(e.Through)
		w.clauses = []clause{{tokens: []token{nameToken(tokenKindUser, e.Who)}}}
	} else if e.Who != "" {
		q.Authors = []id.Identity{e.Who}
		w.clauses = queryClauses(&q)
	}
	w.visit = func(r *archival.Row) {
		if old := *r; !e.Apply(r) {
			c.deleteRow(&old)
			w.budget -= purgeCost
		} else if r.Cost() != old.Cost() || r.Answers != old.Answers {
			c.replaceRow(&old, r)
			w.budget -= purgeCost
		}
	}
	return w.run(), w.budget
}
