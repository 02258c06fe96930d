package lease

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// Register registers or unregisters a nickname. Unregistering a reserved nickname releases it. The last argument is
// the acting operator, or empty if the owner acted. Register returns false if the nickname is free.
func (t *Table) Register(tn *turn.Turn, key string, on bool, by id.Identity) (id.Event, bool) {
	r, ok := t.names.Get(key)
	n := r.Ownership
	if !ok || n.Registered == on {
		return id.Event{}, ok
	}
	e := turn.Event{Kind: turn.Registered, Identity: n.Owner, Key: key, Nick: n.Display, Token: n.Token, By: by}
	n.Registered = on
	switch {
	case on:
		t.putName(tn, n)
	case n.ReservedUntil > 0:
		e.Kind, e.Cause = turn.Freed, turn.Unregistered
		t.deleteName(tn, n)
	default:
		e.Kind = turn.NotRegistered
		t.putName(tn, n)
	}
	return tn.Emit(e), true
}

// Reserve registers and reserves a free nickname for an identity, with a new fencing token. The identity need not be
// online.
func (t *Table) Reserve(tn *turn.Turn, n Nick, owner id.Identity, keep Keep, by id.Identity) id.Event {
	row := t.grantFencingToken(tn, Ownership{Nick: n, Owner: owner, Registered: true})
	row.GraceUntil, row.ReservedUntil = tn.Now, tn.Now.Add(keep.Reserved)
	t.putName(tn, row)
	return tn.Emit(turn.Event{
		Kind: turn.Reserved, Cause: turn.ByOperator, Identity: owner, Key: n.Key, Nick: n.Display, Token: row.Token, By: by,
	})
}

// SetTeam sets or clears the Team flag of a registered nickname. If the nickname is reserved, its reservation period
// restarts.
func (t *Table) SetTeam(tn *turn.Turn, key string, on bool, keep Keep) {
	r, _ := t.names.Get(key)
	r.Team = on
	if r.ReservedUntil > 0 {
		r.ReservedUntil = tn.Now.Add(keep.Reserved)
	}
	t.putName(tn, r.Ownership)
	r.serializeTeamFlag(tn.Journal.Put(table.TeamNicks))
}

// Team returns the nicknames that have the Team flag, sorted by key. It scans all nicknames.
func (t *Table) Team() (all []Ownership) {
	for _, r := range t.names.Where(func(r nameRow) bool { return r.Team }) {
		all = append(all, r.Ownership)
	}
	return all
}
