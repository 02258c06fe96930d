package lease

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// Table holds node leases, sessions and nicknames. It is not safe for concurrent use.
type Table struct {
	incarnations incarnationMap
	sessions     sessionMap
	names        nameMap
	lastToken    id.Token // the most recently granted fencing token
	ix           index
}

type (
	incarnationMap table.Map[id.Incarnation, Incarnation]
	sessionMap     table.Map[id.Session, Session]
	nameMap        table.Map[string, nameRow]
)

// New returns an empty table that grants fencing tokens greater than the given token.
func New(last id.Token) *Table {
	t := &Table{
		incarnations: table.NewMap[id.Incarnation, Incarnation](
			func(k id.Incarnation) uint32 { return uint32(k) }, cmp.Compare[id.Incarnation], nil),
		sessions: table.NewMap[id.Session, Session](
			func(k id.Session) uint32 { return uint32(k.Number) }, id.Session.Compare, Session.cost),
		names:     table.NewTextMap[string, nameRow](nameRow.cost),
		lastToken: last,
	}
	t.ix = newIndex()
	return t
}

// Bytes returns the approximate memory use of nicknames and sessions.
func (t *Table) Bytes() int { return t.names.Bytes() + t.sessions.Bytes() }

// Last returns the most recently granted fencing token.
func (t *Table) Last() id.Token { return t.lastToken }

// Live reports whether inc is registered and has not ended.
func (t *Table) Live(inc id.Incarnation) bool {
	i, ok := t.incarnations.Get(inc)
	return ok && !i.Ended
}

// Incarnation returns an incarnation that is live or not yet cleaned up.
func (t *Table) Incarnation(inc id.Incarnation) (Incarnation, bool) { return t.incarnations.Get(inc) }

// Incarnations returns all incarnations that are live or not yet cleaned up.
func (t *Table) Incarnations() []Incarnation { return t.incarnations.Sorted() }

// AnyIncarnation reports whether f returns true for any incarnation that is live or not yet cleaned up.
func (t *Table) AnyIncarnation(f func(Incarnation) bool) bool { return t.incarnations.Any(f) }

// Session returns a session that is live or not yet cleaned up.
func (t *Table) Session(s id.Session) (Session, bool) { return t.sessions.Get(s) }

// Sessions returns the sessions of all live incarnations, sorted by ID.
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

// SessionsOn returns the sorted IDs of an incarnation's sessions.
func (t *Table) SessionsOn(inc id.Incarnation) []id.Session {
	all := make([]id.Session, 0, t.Carried(inc))
	for n := range t.ix.sessionsByIncarnation[inc] {
		all = append(all, id.Session{Incarnation: inc, Number: n})
	}
	slices.SortFunc(all, id.Session.Compare)
	return all
}

// Carried returns the number of sessions that an incarnation has.
func (t *Table) Carried(inc id.Incarnation) int { return len(t.ix.sessionsByIncarnation[inc]) }

// Guests returns the number of guest sessions.
func (t *Table) Guests() int { return len(t.ix.guests) }

// SessionsOf returns the live sessions of an identity, in order.
func (t *Table) SessionsOf(who id.Identity) []id.Session {
	var live []id.Session
	for _, s := range t.ix.sessionsByIdentity[who] {
		if t.Live(s.Incarnation) {
			live = append(live, s)
		}
	}
	return live
}

// AllSessionsOf returns the sessions of an identity in order, including those of ended incarnations that Tick has not
// removed yet.
func (t *Table) AllSessionsOf(who id.Identity) []id.Session { return t.ix.sessionsByIdentity[who] }

// Owned returns the keys of all nicknames that an identity owns, in any state, in byte order.
func (t *Table) Owned(who id.Identity) []string { return t.ix.namesByOwner[who] }

// Counts returns the number of nicknames and the number of sessions.
func (t *Table) Counts() (names, sessions int) { return t.names.Len(), t.sessions.Len() }

// State is the ownership state of a nickname.
type State byte

// States of a nickname.
const (
	Free     State = iota // the nickname has no row; any user may claim it
	Held                  // the nickname has a live session
	Grace                 // no live session; only the owner may claim it until the grace period expires
	Reserved              // registered and not in use; only the owner may claim it until the reservation expires
)

// Status is a nickname's record together with its current state.
type Status struct {
	Ownership
	State State
	Until id.Time      // earliest time at which the lease, grace period or reservation expires
	Live  []id.Session // the live sessions
}

// Nick returns the status of the nickname with the given key. The State is Free if the nickname has no row.
func (t *Table) Nick(key string) Status {
	r, ok := t.names.Get(key)
	if !ok {
		return Status{}
	}
	return t.status(r.Ownership)
}

// Row returns the stored record of a nickname, or the zero value if there is none. It is faster than Nick.
func (t *Table) Row(key string) Ownership {
	r, _ := t.names.Get(key)
	return r.Ownership
}

// Groups is the number of shards into which nicknames and sessions are divided. Listing all of them in order is slow,
// so readers copy one shard at a time under the state's lock and sort the result after unlocking.
const Groups = table.Shards

// NicksIn returns the nicknames in one shard (see Groups), in no particular order.
func (t *Table) NicksIn(group int) (all []Status) {
	for r := range t.names.Shard(group) {
		if all == nil {
			all = make([]Status, 0, t.names.Len()/Groups*9/8) // few shards are an eighth above the average
		}
		all = append(all, t.status(r.Ownership))
	}
	return all
}

// SessionsIn returns the live sessions in one shard (see Groups), in no particular order.
func (t *Table) SessionsIn(group int) (all []Session) {
	for s := range t.sessions.Shard(group) {
		if t.Live(s.ID.Incarnation) {
			all = append(all, s)
		}
	}
	return all
}

// Nicks returns all nicknames, sorted by key.
func (t *Table) Nicks() []Status {
	rows := t.names.Sorted()
	all := make([]Status, len(rows))
	for i, r := range rows {
		all[i] = t.status(r.Ownership)
	}
	return all
}

func (t *Table) status(n Ownership) Status {
	s := Status{Ownership: n, State: Grace, Until: n.GraceUntil}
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

// Conflict returns the existing nickname, if any, that prevents an identity from claiming n. Such a nickname belongs to
// another identity, and has the same key as n or shares a skeleton with n. If there are several, Conflict returns the
// first in byte order.
func (t *Table) Conflict(n Nick, who id.Identity) (Status, bool) {
	var found string
	consider := func(key string) {
		if r, ok := t.names.Get(key); ok && r.Owner != who && (found == "" || key < found) {
			found = key
		}
	}
	consider(n.Key)
	for _, sk := range n.Skeletons {
		for _, key := range t.ix.bySkeleton[sk] {
			consider(key)
		}
	}
	if found == "" {
		return Status{}, false
	}
	return t.Nick(found), true
}

func (t *Table) putIncarnation(tn *turn.Turn, i Incarnation) {
	t.incarnations.Put(i)
	i.Serialize(tn.Journal.Put(table.Incarnations))
}

func (t *Table) putSession(tn *turn.Turn, s Session) {
	if !t.sessions.Has(s.ID) {
		t.ix.addSession(s)
	}
	t.sessions.Put(s)
	s.Serialize(tn.Journal.Put(table.Sessions))
}

func (t *Table) deleteSession(tn *turn.Turn, s Session) {
	t.ix.removeSession(s)
	t.sessions.Delete(s.ID)
	tn.Journal.Delete(table.Sessions, s.ID.Short())
}

func (t *Table) putName(tn *turn.Turn, n Ownership) {
	if !t.names.Has(n.Nick.Key) {
		t.ix.addName(n)
	}
	t.names.Put(nameRow{n})
	t.ix.updateExpiry(n)
	n.Serialize(tn.Journal.Put(table.Nicks))
}

func (t *Table) deleteName(tn *turn.Turn, n Ownership) {
	t.ix.removeName(n)
	t.names.Delete(n.Nick.Key)
	t.ix.expiries.Delete(n.Nick.Key)
	tn.Journal.Delete(table.Nicks, n.Nick.Key)
}
