package lease

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// EndAll ends all incarnations as if their nodes had been removed, and ensures that future fencing tokens are larger
// than the given token. Call Sweep afterwards to remove the sessions.
func (t *Table) EndAll(tn *turn.Turn, grace id.Duration, last id.Token) {
	for _, i := range t.incarnations.Sorted() {
		t.End(tn, i.ID, grace, turn.NodeRemoved)
	}
	t.lastToken = max(t.lastToken, last)
}

// Sweep removes at most limit sessions of ended incarnations, and reports whether more remain.
func (t *Table) Sweep(tn *turn.Turn, limit int) (more bool) {
	t.sweepEndedSessions(tn, limit)
	return len(t.ix.ended) > 0
}

// Regrant assigns new fencing tokens to the given nicknames, so that their old tokens become invalid. The nicknames
// must have no sessions. A reserved nickname gets its new token only when its owner next claims it. Regrant also
// restarts the grace periods and reservations.
func (t *Table) Regrant(tn *turn.Turn, names []Status, keep Keep) {
	for _, n := range names {
		if n.ReservedUntil > 0 {
			n.ReservedUntil = max(n.ReservedUntil, tn.Now.Add(keep.Reserved))
		} else {
			n.Ownership = t.grantFencingToken(tn, n.Ownership)
			n.GraceUntil = max(n.GraceUntil, tn.Now.Add(keep.Grace))
		}
		t.putName(tn, n.Ownership)
	}
}
