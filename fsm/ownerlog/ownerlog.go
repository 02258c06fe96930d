// Package ownerlog is the log of changes of ownership: who had a name, from when, why and
// under which token. It is bounded for each name and in all. Nothing is decided by it.
package ownerlog

import (
	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

const maxName = 128

// Entry is one change. Fields that do not belong to its kind are zero.
type Entry struct {
	ID       id.Event
	Kind     turn.Kind
	Why      turn.Why
	At       id.Time // cluster time
	Wall     id.Wall // At, for display
	Token    id.Token
	Identity id.Identity // the old or new owner
	Session  id.Session
	Node     string // the name of the session's node
	By       id.Identity
	Nick     string // the name, as its owner wrote it
}

// Event implements boundedlog.Entry.
func (en Entry) Event() id.Event { return en.ID }

// Cost implements boundedlog.Entry; entries are bounded by their number.
func (en Entry) Cost() int { return 1 }

func (en *Entry) code(x *wire.Coder) {
	en.ID.Code(x)
	wire.Byte(x, &en.Kind)
	wire.Byte(x, &en.Why)
	wire.Int(x, &en.At)
	wire.Int(x, &en.Wall)
	wire.Uint(x, &en.Token)
	en.Session.Code(x)
	wire.String(x, &en.Identity, maxName)
	wire.String(x, &en.Node, maxName)
	wire.String(x, &en.By, maxName)
	wire.String(x, &en.Nick, maxName)
}

// Table holds the log of every name.
type Table struct{ boundedlog.Log[Entry] }

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.OwnerLog, func(x *wire.Coder, en *Entry) { en.code(x) })}
}

// Add adds a change of a name and drops the oldest ones over the limits.
func (t *Table) Add(tn *turn.Turn, key string, en Entry, lim boundedlog.Limits) {
	t.Append(tn, key, en, lim)
}

// Of returns the log of a name, oldest first. Callers must not modify the slice.
func (t *Table) Of(key string) []Entry { return t.After(key, id.Event{}) }

// Forget removes the changes of all names that an identity has had.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	theirs := func(en *Entry) bool { return en.Identity == who }
	for _, key := range t.KeysWith(theirs) {
		t.Remove(tn, key, theirs)
	}
}
