// Package ownerlog records the ownership history of nicknames: who owned a nickname, since when, why, and with which
// fencing token. The log is bounded per nickname and in total. It is only informational, and the state machine bases
// no decision on it.
package ownerlog

import (
	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

const maxName = 128

// Entry is one change in the ownership of a nickname. Fields that do not apply to its Kind are zero.
type Entry struct {
	ID       id.Event
	Kind     turn.Kind
	Cause    turn.Cause
	At       id.Time // the cluster time of the change
	Wall     id.Wall // the wall-clock time of the change, for display
	Token    id.Token
	Identity id.Identity // the old or new owner
	Session  id.Session
	Node     string // the name of the session's node
	By       id.Identity
	Nick     string // the nickname as its owner spelled it
}

// Event implements boundedlog.Entry.
func (en Entry) Event() id.Event { return en.ID }

// Cost implements boundedlog.Entry. It is constant because the log is limited by entry count.
func (en Entry) Cost() int { return 1 }

func (en *Entry) serialize(x *wire.Coder) {
	en.ID.Serialize(x)
	wire.Byte(x, &en.Kind)
	wire.Byte(x, &en.Cause)
	wire.Int(x, &en.At)
	wire.Int(x, &en.Wall)
	wire.Uint(x, &en.Token)
	en.Session.Serialize(x)
	wire.String(x, &en.Identity, maxName)
	wire.String(x, &en.Node, maxName)
	wire.String(x, &en.By, maxName)
	wire.String(x, &en.Nick, maxName)
}

// Table holds the ownership log of every nickname.
type Table struct{ boundedlog.Log[Entry] }

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.OwnerLog, func(x *wire.Coder, en *Entry) { en.serialize(x) })}
}

// Add appends an entry to a nickname's log and evicts the oldest entries that exceed the limits.
func (t *Table) Add(tn *turn.Turn, key string, en Entry, lim boundedlog.Limits) {
	t.Append(tn, key, en, lim)
}

// OfNick returns the ownership log of a nickname, oldest first. Callers must not modify the slice.
func (t *Table) OfNick(key string) []Entry { return t.After(key, id.Event{}) }

// Forget removes the identity's entries from the logs of all nicknames.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	isOwner := func(en *Entry) bool { return en.Identity == who }
	for _, key := range t.KeysWith(isOwner) {
		t.Remove(tn, key, isOwner)
	}
}
