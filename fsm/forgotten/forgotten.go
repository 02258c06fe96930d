// Package forgotten records which users were erased most recently. A node that missed an erasure consults this table
// so that it does not reattach the erased user's sessions. Reattaching a session would recreate the user.
package forgotten

import (
	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxErasures is how many erasures are recorded. The oldest are dropped first.
const MaxErasures = 1_000

// AnyUser is the table key that records the most recent self-erasure, regardless of which user requested it.
const AnyUser id.Identity = ""

// Entry records the erasure of a user.
type Entry struct {
	ID    id.Event
	At    id.Time
	Token id.Token // the last fencing token granted before the erasure
}

// Event implements boundedlog.Entry.
func (e Entry) Event() id.Event { return e.ID }

// Cost implements boundedlog.Entry. It is constant because the log is limited by entry count.
func (Entry) Cost() int { return 1 }

// Table holds the last erasure of each identity.
type Table struct{ entryLog }

type entryLog boundedlog.Methods[Entry]

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.Forgotten, func(x *wire.Coder, e *Entry) {
		e.ID.Serialize(x)
		wire.Int(x, &e.At)
		wire.Uint(x, &e.Token)
	})}
}

// Record stores an erasure, replacing any earlier erasure of the same identity.
func (t *Table) Record(tn *turn.Turn, who id.Identity, e Entry) {
	t.Append(tn, string(who), e, boundedlog.Limits{PerKey: 1, All: MaxErasures})
}

// LastErasure returns the last erasure of an identity.
func (t *Table) LastErasure(who id.Identity) (e Entry, ok bool) {
	if last := t.Last(string(who), 1); len(last) > 0 {
		return last[0], true
	}
	return e, false
}

// RemainingCooldown returns how much of a cooldown is left. The cooldown starts at the identity's last erasure and
// lasts for interval. The result is zero or negative if there is no need to wait.
func (t *Table) RemainingCooldown(who id.Identity, interval id.Duration, now id.Time) id.Duration {
	if e, ok := t.LastErasure(who); ok {
		return e.At.Add(interval).Sub(now)
	}
	return 0
}
