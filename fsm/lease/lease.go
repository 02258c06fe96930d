package lease

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// Table holds node leases, sessions and names. It is not safe for concurrent use.
type Table struct {
	incarnations incarnationMap
	sessions     sessionMap
	names        nameMap
	last         id.Token // the newest token granted
	ix           index
}

type (
	incarnationMap table.Map[id.Incarnation, Incarnation]
	sessionMap     table.Map[id.Session, Session]
	nameMap        table.Map[string, row]
)

// New returns an empty table that grants tokens above last.
func New(last id.Token) *Table {
	t := &Table{
		incarnations: table.NewMap[id.Incarnation, Incarnation](
			func(k id.Incarnation) uint32 { return uint32(k) }, cmp.Compare[id.Incarnation], nil),
		sessions: table.NewMap[id.Session, Session](
			func(k id.Session) uint32 { return uint32(k.Number) }, id.Session.Compare, Session.cost),
		names: table.NewTextMap[string, row](row.cost),
		last:  last,
	}
	t.ix = newIndex()
	return t
}

// Bytes returns about how much memory names and sessions take.
func (t *Table) Bytes() int { return t.names.Bytes() + t.sessions.Bytes() }

// Last returns the newest token granted.
func (t *Table) Last() id.Token { return t.last }

// Live reports whether inc is registered and has not ended.
func (t *Table) Live(inc id.Incarnation) bool {
	i, ok := t.incarnations.Get(inc)
	return ok && !i.Ended
}

// Incarnation returns an incarnation that is live or not yet cleaned up.
func (t *Table) Incarnation(inc id.Incarnation) (Incarnation, bool) { return t.incarnations.Get(inc) }

// Incarnations returns all incarnations that are live or not yet cleaned up.
func (t *Table) Incarnations() []Incarnation { return t.incarnations.Sorted() }

// AnyIncarnation reports whether f holds for an incarnation that is live or not yet cleaned
// up.
func (t *Table) AnyIncarnation(f func(Incarnation) bool) bool { return t.incarnations.Any(f) }

// Session returns a session that is live or not yet cleaned up.
func (t *Table) Session(s id.Session) (Session, bool) { return t.sessions.Get(s) }

// Sessions returns the sessions under live incarnations, in order.
func (t *Table) Sessions() []Session {
	all := t.sessions.Sorted()
	live := all[:0]
	for _, s := range all {
		if t.Live(s.ID.Incarnation) {
			live = append(live, s)
		}
	}
	return live
}

// SessionsOn returns the sessions under an incarnation, in order.
func (t *Table) SessionsOn(inc id.Incarnation) []id.Session {
	all := make([]id.Session, 0, t.Carried(inc))
	for n := range t.ix.sessionsOn[inc] {
		all = append(all, id.Session{Incarnation: inc, Number: n})
	}
	slices.SortFunc(all, id.Session.Compare)
	return all
}

// Carried returns the number of sessions under an incarnation.
func (t *Table) Carried(inc id.Incarnation) int { return len(t.ix.sessionsOn[inc]) }

// Guests returns the number of guests' sessions.
func (t *Table) Guests() int { return len(t.ix.guests) }

// Of returns the live sessions of an identity, in order.
func (t *Table) Of(who id.Identity) []id.Session {
	var live []id.Session
	for _, s := range t.ix.sessionsOf[who] {
		if t.Live(s.Incarnation) {
			live = append(live, s)
		}
	}
	return live
}

// AllOf returns the sessions of an identity in order, including those of ended incarnations that Tick has not removed yet.
func (t *Table) AllOf(who id.Identity) []id.Session { return t.ix.sessionsOf[who] }

// Owned returns the keys of an identity's names in any state, in byte order.
func (t *Table) Owned(who id.Identity) []string { return t.ix.namesOf[who] }

// Counts returns the numbers of names and sessions.
func (t *Table) Counts() (names, sessions int) { return t.names.Len(), t.sessions.Len() }

// State is the state of a name.
type State byte

// States of a name.
const (
	Free     State = iota // anybody may take it; it has no row
	Held                  // it has a live session
	Grace                 // it has none, and only its owner may take it
	Reserved              // like Grace, for much longer, because it is registered
)

// Status is a name with its state.
type Status struct {
	Name
	State State
	Until id.Time      // the earliest end of the state: the deadline of the lease, grace or reservation
	Live  []id.Session // the live sessions
}

// Name returns a name by its key. Its State is Free if it has no row.
func (t *Table) Name(key string) Status {
	r, ok := t.names.Get(key)
	if !ok {
		return Status{}
	}
	return t.status(r.Name)
}

// Row returns what is stored of a name, or zero. It is faster than Name.
func (t *Table) Row(key string) Name {
	r, _ := t.names.Get(key)
	return r.Name
}

// Groups is the number of groups that names and sessions are in. To list all in order takes
// long, so readers look at one group at a time under the lock on the state, and sort what they
// found without it.
const Groups = table.Shards

// NamesIn returns the names of one group in no particular order.
func (t *Table) NamesIn(group int) (all []Status) {
	for r := range t.names.Shard(group) {
		all = append(all, t.status(r.Name))
	}
	return all
}

// SessionsIn returns the sessions of one group that are under live incarnations, in no
// particular order.
func (t *Table) SessionsIn(group int) (all []Session) {
	for s := range t.sessions.Shard(group) {
		if t.Live(s.ID.Incarnation) {
			all = append(all, s)
		}
	}
	return all
}

// Names returns all names in byte order of their keys.
func (t *Table) Names() []Status {
	rows := t.names.Sorted()
	all := make([]Status, len(rows))
	for i, r := range rows {
		all[i] = t.status(r.Name)
	}
	return all
}

func (t *Table) status(n Name) Status {
	s := Status{Name: n, State: Grace, Until: n.GraceUntil}
	if n.ReservedUntil > 0 {
		s.State, s.Until = Reserved, n.ReservedUntil
	}
	for _, sid := range n.Sessions {
		inc, _ := t.incarnations.Get(sid.Incarnation)
		if inc.Ended {
			if s.State == Grace {
				s.Until = max(s.Until, inc.EndedAt.Add(inc.Grace))
			}
			continue
		}
		if s.State == Grace {
			s.State, s.Until = Held, 0
		}
		s.Live = append(s.Live, sid)
		s.Until = max(s.Until, inc.Deadline)
	}
	return s
}

// Rival returns the name of another identity that keeps who from having n, because it has
// the same key or a skeleton in common. If there are several, it is the first in byte
// order.
func (t *Table) Rival(n Nick, who id.Identity) (Status, bool) {
	var found string
	look := func(key string) {
		if r, ok := t.names.Get(key); ok && r.Owner != who && (found == "" || key < found) {
			found = key
		}
	}
	look(n.Key)
	for _, sk := range n.Skeletons {
		for _, key := range t.ix.bySkeleton[sk] {
			look(key)
		}
	}
	if found == "" {
		return Status{}, false
	}
	return t.Name(found), true
}

func (t *Table) putIncarnation(tn *turn.Turn, i Incarnation) {
	t.incarnations.Put(i)
	i.Code(tn.Journal.Put(table.Incarnations))
}

func (t *Table) putSession(tn *turn.Turn, s Session) {
	if !t.sessions.Has(s.ID) {
		t.ix.addSession(s)
	}
	t.sessions.Put(s)
	s.Code(tn.Journal.Put(table.Sessions))
}

func (t *Table) deleteSession(tn *turn.Turn, s Session) {
	t.ix.removeSession(s)
	t.sessions.Delete(s.ID)
	tn.Journal.Delete(table.Sessions, s.ID.Short())
}

func (t *Table) putName(tn *turn.Turn, n Name) {
	if !t.names.Has(n.Nick.Key) {
		t.ix.addName(n)
	}
	t.names.Put(row{n})
	t.ix.noteGrace(n)
	n.Code(tn.Journal.Put(table.Names))
}

func (t *Table) deleteName(tn *turn.Turn, n Name) {
	t.ix.removeName(n)
	t.names.Delete(n.Nick.Key)
	t.ix.graces.Delete(n.Nick.Key)
	tn.Journal.Delete(table.Names, n.Nick.Key)
}
