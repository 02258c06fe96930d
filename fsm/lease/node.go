package lease

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// Begin adds a live incarnation for a node, with a lease that expires after ttl. inc must be new.
func (t *Table) Begin(tn *turn.Turn, inc id.Incarnation, node id.Node, ttl id.Duration) {
	t.putIncarnation(tn, Incarnation{ID: inc, Node: node, Began: tn.Now, Renewed: tn.Now, Deadline: tn.Now.Add(ttl)})
	tn.Emit(turn.Event{Kind: turn.NodeUp, Node: node, Session: id.Session{Incarnation: inc}})
}

// Renew extends a live incarnation's lease until ttl from now, which also renews the nicknames of its sessions.
// counter must exceed the counter of the previous renewal. Otherwise the request is a delayed duplicate, and Renew
// changes nothing and returns false.
func (t *Table) Renew(tn *turn.Turn, inc id.Incarnation, counter uint64, ttl id.Duration) bool {
	i, _ := t.incarnations.Get(inc)
	if counter <= i.Counter {
		return false
	}
	i.Counter = counter
	t.renewLease(tn, i, ttl)
	return true
}

// Heard renews an incarnation's lease after a command from its stream was executed. Unlike Renew, it needs no counter
// to detect delayed duplicates, because a stream never executes a duplicate.
func (t *Table) Heard(tn *turn.Turn, inc id.Incarnation, ttl id.Duration) {
	i, _ := t.incarnations.Get(inc)
	if i.Renewed == tn.Now && !i.Extended && i.Deadline >= tn.Now.Add(ttl) {
		return // another command in this log entry already renewed the lease
	}
	t.renewLease(tn, i, ttl)
}

// renewLease renews the lease until ttl from now. It never moves the deadline earlier, even if the TTL setting was
// lowered, because a partitioned node may not know the new TTL and relies on the old deadline.
func (t *Table) renewLease(tn *turn.Turn, i Incarnation, ttl id.Duration) {
	i.Renewed, i.Extended = tn.Now, false
	i.Deadline = max(i.Deadline, tn.Now.Add(ttl))
	t.putIncarnation(tn, i)
}

// Extend extends the lease of every live incarnation to ttl from now, because renewals may have been lost with the
// previous leader. A lease is extended at most once per renewal, so that frequent elections cannot prevent a dead
// node's nicknames from expiring.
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

// End permanently ends an incarnation. Its sessions no longer hold their nicknames, and its commands are refused. The
// grace periods of those nicknames start immediately, even though a later Tick removes the sessions. Guests get no
// grace period, so their sessions end and their nicknames are released at once.
func (t *Table) End(tn *turn.Turn, inc id.Incarnation, grace id.Duration, reason turn.Cause) {
	i, ok := t.incarnations.Get(inc)
	if !ok || i.Ended {
		return
	}
	for _, sid := range t.ix.guestSessions(inc) {
		s, _ := t.sessions.Get(sid)
		t.Release(tn, s, Keep{}, reason)
	}
	i.Ended = true
	i.EndedAt = tn.Now
	i.Grace = grace
	i.Cause = reason
	tn.Emit(turn.Event{Kind: turn.NodeDown, Node: i.Node, Cause: reason, Session: id.Session{Incarnation: inc}})
	if t.Carried(inc) == 0 {
		t.deleteIncarnation(tn, inc)
		return
	}
	t.putIncarnation(tn, i)
	t.ix.addEndedIncarnation(i)
}

// deleteIncarnation removes an ended incarnation without sessions.
func (t *Table) deleteIncarnation(tn *turn.Turn, inc id.Incarnation) {
	i, _ := t.incarnations.Get(inc)
	t.incarnations.Delete(inc)
	tn.Journal.Delete(table.Incarnations, string(i.Node))
}
