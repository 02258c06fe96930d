// Package forgotten records the latest erasures of people. A node that has missed one learns from it that it
// must not attach the person's sessions again, because that would make the person again.
package forgotten

import (
	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Max is how many erasures are recorded. The oldest are dropped first.
const Max = 1_000

// AnyUser is the key of the last erasure that a user has asked for.
const AnyUser id.Identity = ""

// Entry is an erasure.
type Entry struct {
	ID    id.Event
	At    id.Time
	Token id.Token // the newest token that was granted before it
}

// Event implements boundedlog.Entry.
func (e Entry) Event() id.Event { return e.ID }

// Cost implements boundedlog.Entry; entries are bounded by their number.
func (Entry) Cost() int { return 1 }

// Table holds the last erasure of each identity.
type Table struct{ entryLog }

type entryLog boundedlog.Methods[Entry]

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.Forgotten, func(x *wire.Coder, e *Entry) {
		e.ID.Code(x)
		wire.Int(x, &e.At)
		wire.Uint(x, &e.Token)
	})}
}

// Record records an erasure in place of an earlier one of the identity.
func (t *Table) Record(tn *turn.Turn, who id.Identity, e Entry) {
	t.Append(tn, string(who), e, boundedlog.Limits{PerKey: 1, All: Max})
}

// Of returns the last erasure of an identity.
func (t *Table) Of(who id.Identity) (e Entry, ok bool) {
	if last := t.Last(string(who), 1); len(last) > 0 {
		return last[0], true
	}
	return e, false
}

// Wait returns how much of an interval is left since the last erasure of an identity. It is not above zero if
// nothing is.
func (t *Table) Wait(who id.Identity, interval id.Duration, now id.Time) id.Duration {
	if e, ok := t.Of(who); ok {
		return e.At.Add(interval).Sub(now)
	}
	return 0
}
