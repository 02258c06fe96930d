package lease

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// Due returns the earliest time at which Tick has something to do, or false if nothing
// will expire.
func (t *Table) Due() (id.Time, bool) {
	if len(t.ix.ended) > 0 {
		return 0, true
	}
	var due id.Time
	found := false
	t.incarnations.Any(func(i Incarnation) bool {
		if !found || i.Deadline < due {
			due, found = i.Deadline, true
		}
		return false
	})
	if _, until, ok := t.ix.expiries.First(); ok && (!found || until < due) {
		due, found = until, true
	}
	return due, found
}

// Tick expires leases, grace periods and reservations. It first ends all incarnations whose deadline has passed. It
// then removes the sessions of ended incarnations, and finally expires nicknames in (deadline, key) order. Each
// session and each nickname costs one unit of budget. Tick returns the remaining budget.
func (t *Table) Tick(tn *turn.Turn, keep Keep, budget int) int {
	for _, i := range t.incarnations.Sorted() {
		if !i.Ended && i.Deadline <= tn.Now {
			t.End(tn, i.ID, keep.Grace, turn.NodeExpired)
		}
	}
	budget = t.sweepEndedSessions(tn, budget)
	return t.expireNicks(tn, keep, budget)
}

// sweepEndedSessions removes the sessions of ended incarnations, releases their claims, and returns the remaining
// budget.
func (t *Table) sweepEndedSessions(tn *turn.Turn, budget int) int {
	for len(t.ix.ended) > 0 {
		e := &t.ix.ended[0]
		inc, _ := t.incarnations.Get(e.inc)
		for ; len(e.queue) > 0; e.queue = e.queue[1:] {
			s, ok := t.sessions.Get(id.Session{Incarnation: e.inc, Number: e.queue[0]})
			if !ok {
				continue // the session was removed when its owner reconnected. It costs no budget, because a replica restored from a snapshot does not have it in the queue.
			}
			if budget == 0 {
				return 0
			}
			t.deleteSession(tn, s)
			t.releaseClaim(tn, s, releaseOptions{periods: Keep{Grace: inc.Grace}, graceStart: inc.EndedAt, reason: inc.Cause})
			budget--
		}
		t.deleteIncarnation(tn, e.inc)
		t.ix.ended = t.ix.ended[1:]
	}
	return budget
}

// expireNicks frees the nicknames whose grace period or reservation has expired, and returns the remaining budget. A
// registered nickname whose grace period expires becomes reserved instead.
func (t *Table) expireNicks(tn *turn.Turn, keep Keep, budget int) int {
	for ; budget > 0; budget-- {
		key, until, ok := t.ix.expiries.First()
		if !ok || until > tn.Now {
			break
		}
		r, _ := t.names.Get(key)
		e := turn.Event{Kind: turn.Freed, Cause: turn.GraceOver, Identity: r.Owner, Key: key, Nick: r.Display, Token: r.Token}
		if r.ReservedUntil > 0 {
			e.Cause = turn.Unused
		}
		if n := r.Ownership; n.Registered && n.ReservedUntil == 0 {
			e.Kind = turn.Reserved
			n.ReservedUntil = tn.Now.Add(keep.Reserved)
			t.putName(tn, n)
		} else {
			t.deleteName(tn, n)
		}
		tn.Emit(e)
	}
	return budget
}
