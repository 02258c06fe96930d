package lease

import (
	"fmt"
	"iter"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/scan"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	updateExpiry := func(r nameRow) { t.ix.updateExpiry(r.Ownership) }
	incarnations := table.RowsPart(table.Incarnations, t.incarnations, nil)
	names := table.RowsPart(table.Nicks, t.names, updateExpiry)
	return []table.Part{
		{
			Section: table.Incarnations,
			Code: func(x *wire.Coder) {
				wire.Uint(x, &t.lastToken)
				incarnations.Code(x)
			},
			Clone: func() func(*wire.Coder) {
				last, rows := t.lastToken, incarnations.Clone()
				return func(x *wire.Coder) {
					wire.Uint(x, &last)
					rows(x)
				}
			},
			Watch: incarnations.Watch,
		},
		table.RowsPart(table.Sessions, t.sessions, nil),
		{
			Section: table.Nicks, Clone: names.Clone, Watch: names.Watch,
			Code: func(x *wire.Coder) { // this section is decoded after the incarnations and sessions, so the index can be rebuilt here
				names.Code(x)
				if x.Reading() && x.Err() == nil {
					t.rebuildIndex()
				}
			},
		},
		table.ColumnPart(table.Purposes, t.sessions, (*Session).serializePurpose, nil),
		table.ColumnPart(table.SessionsBegan, t.sessions, (*Session).serializeAttachIndex, nil),
		table.ColumnPart(table.TeamNicks, t.names, (*nameRow).serializeTeamFlag, updateExpiry),
	}
}

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error {
	if err := scan.Check(t.names.Shard, t.names.Sorted, t.checkNames); err != nil {
		return err
	}
	if err := scan.Check(t.sessions.Shard, t.sessions.Sorted, t.checkSessions); err != nil {
		return err
	}
	return t.checkIncarnations()
}

func (t *Table) checkSessions(sessions iter.Seq[Session]) error {
	for s := range sessions {
		if _, ok := t.incarnations.Get(s.ID.Incarnation); !ok {
			return fmt.Errorf("lease: session %v is under no incarnation", s.ID)
		}
		if s.For > ForPipe {
			return fmt.Errorf("lease: session %v has the unknown purpose %d", s.ID, s.For)
		}
		if s.Identity.Guest() && !t.Live(s.ID.Incarnation) {
			return fmt.Errorf("lease: session %v of %s, a guest, is under an incarnation that has ended", s.ID, s.Identity)
		}
		n, ok := t.names.Get(s.Nick)
		if !ok || n.Owner != s.Identity || !slices.Contains(n.Sessions, s.ID) {
			return fmt.Errorf("lease: session %v of %s is not on %q, which is %s's", s.ID, s.Identity, s.Nick, n.Owner)
		}
	}
	return nil
}

func (t *Table) checkNames(names iter.Seq[nameRow]) error {
	tokens := make(map[id.Token]string, t.names.Len())
	ownerBySkeleton := make(map[string]id.Identity, t.names.Len())
	sessionCount := 0
	for n := range names {
		if other, taken := tokens[n.Token]; taken || n.Token > t.lastToken || n.Token == 0 {
			return fmt.Errorf("lease: %q has token %d (also %q; newest is %d)", n.Key(), n.Token, other, t.lastToken)
		}
		tokens[n.Token] = n.Key()
		if !n.Valid() || n.Owner == "" {
			return fmt.Errorf("lease: %q of %q is not whole", n.Key(), n.Owner)
		}
		if n.Owner.Guest() && (n.Registered || len(n.Sessions) == 0) {
			return fmt.Errorf("lease: %q is kept for %s, a guest: registered %v, with %d sessions", n.Key(), n.Owner, n.Registered, len(n.Sessions))
		}
		for _, sk := range n.Skeletons {
			if owner, ok := ownerBySkeleton[sk]; ok && owner != n.Owner {
				return fmt.Errorf("lease: %q looks like a name of %s and is %s's", n.Key(), owner, n.Owner)
			}
			ownerBySkeleton[sk] = n.Owner
		}
		if n.ReservedUntil > 0 && (!n.Registered || len(n.Sessions) > 0) {
			return fmt.Errorf("lease: %q is reserved until %d: registered %v, with %d sessions", n.Key(), n.ReservedUntil, n.Registered, len(n.Sessions))
		}
		if n.Team && !n.Registered {
			return fmt.Errorf("lease: %q is a name of the team and not registered", n.Key())
		}
		if !slices.IsSortedFunc(n.Sessions, id.Session.Compare) {
			return fmt.Errorf("lease: %q has its sessions out of order: %v", n.Key(), n.Sessions)
		}
		sessionCount += len(n.Sessions)
	}
	if sessionCount != t.sessions.Len() {
		return fmt.Errorf("lease: names count %d sessions, there are %d", sessionCount, t.sessions.Len())
	}
	return nil
}

func (t *Table) checkIncarnations() error {
	live := map[id.Node]id.Incarnation{}
	for _, i := range t.incarnations.Sorted() {
		if i.ID == 0 || i.Ended != (i.Cause != 0) || i.Cause > turn.Moved {
			return fmt.Errorf("lease: incarnation %x of %s: ended %v for reason %d", i.ID, i.Node, i.Ended, i.Cause)
		}
		if i.Ended {
			continue
		}
		if other, ok := live[i.Node]; ok {
			return fmt.Errorf("lease: %s has two live incarnations, %x and %x", i.Node, other, i.ID)
		}
		live[i.Node] = i.ID
	}
	return nil
}
