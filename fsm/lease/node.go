package lease

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// Begin adds a live incarnation of node with a lease of ttl. inc must be new.
func (t *Table) Begin(tn *turn.Turn, inc id.Incarnation, node id.Node, ttl id.Duration) {
	t.putIncarnation(tn, Incarnation{ID: inc, Node: node, Began: tn.Now, Renewed: tn.Now, Deadline: tn.Now.Add(ttl)})
	tn.Emit(turn.Event{Kind: turn.NodeUp, Node: node, Session: id.Session{Incarnation: inc}})
}

// Renew extends a live incarnation's lease to ttl from now. It reports false, and changes
// nothing, if counter is not newer than the last one, because the renewal is a delayed
// copy then.
func (t *Table) Renew(tn *turn.Turn, inc id.Incarnation, counter uint64, ttl id.Duration) bool {
	i, _ := t.incarnations.Get(inc)
	if counter <= i.Counter {
		return false
	}
	i.Counter = counter
	t.renew(tn, i, ttl)
	return true
}

// Heard renews an incarnation because a command of its stream was executed. Such a command
// cannot be a delayed copy.
func (t *Table) Heard(tn *turn.Turn, inc id.Incarnation, ttl id.Duration) {
	i, _ := t.incarnations.Get(inc)
	if i.Renewed == tn.Now && !i.Extended && i.Deadline >= tn.Now.Add(ttl) {
		return // another command of this entry has renewed it
	}
	t.renew(tn, i, ttl)
}

// renew never moves a deadline back, even if the ttl is shorter now. A node that was cut
// off may not know the new ttl, and relies on the old deadline.
func (t *Table) renew(tn *turn.Turn, i Incarnation, ttl id.Duration) {
	i.Renewed, i.Extended = tn.Now, false
	i.Deadline = max(i.Deadline, tn.Now.Add(ttl))
	t.putIncarnation(tn, i)
}

// Extend extends the lease of every live incarnation to ttl from now, because renewals may
// have been lost with the last leader. A lease is extended once per renewal, so frequent
// elections cannot keep the names of a dead node.
func (t *Table) Extend(tn *turn.Turn, ttl id.Duration) {
	for _, i := range t.incarnations.Sorted() {
		if i.Ended || i.Extended {
			continue
		}
		i.Extended = true
		i.Deadline = max(i.Deadline, tn.Now.Add(ttl))
		t.putIncarnation(tn, i)
	}
}

// End ends an incarnation for good. Its sessions hold nothing and its commands are refused
// from now on. Its names are in grace from this moment, whenever Tick cleans up. Guests
// have no grace: their sessions end and their names are free at once.
func (t *Table) End(tn *turn.Turn, inc id.Incarnation, grace id.Duration, why turn.Why) {
	i, ok := t.incarnations.Get(inc)
	if !ok || i.Ended {
		return
	}
	for _, sid := range t.ix.guestsAt(inc) {
		s, _ := t.sessions.Get(sid)
		t.Release(tn, s, Keep{}, why)
	}
	i.Ended = true
	i.EndedAt = tn.Now
	i.Grace = grace
	i.Why = why
	tn.Emit(turn.Event{Kind: turn.NodeDown, Node: i.Node, Why: why, Session: id.Session{Incarnation: inc}})
	if t.Carried(inc) == 0 {
		t.forget(tn, inc)
		return
	}
	t.putIncarnation(tn, i)
	t.ix.addEnding(i)
}

// forget removes an ended incarnation without sessions.
func (t *Table) forget(tn *turn.Turn, inc id.Incarnation) {
	i, _ := t.incarnations.Get(inc)
	t.incarnations.Delete(inc)
	tn.Journal.Delete(table.Incarnations, string(i.Node))
}
