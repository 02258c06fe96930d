// Package audit is the record of operators' acts: who gave which command, when and from
// where, and what came of it. An act is recorded when it begins, so that it is kept if its
// node dies before it ends. The record is bounded in number and in bytes. Nothing is decided
// by it. It also records that a user has erased themselves, under a bound of its own, so that
// users cannot push the acts of operators out.
package audit

import (
	"slices"

	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Bounds of an act, in bytes.
const (
	MaxCommand = 1000
	MaxError   = 300
	MaxAddress = 64
	MaxName    = 128
)

// Bounds of all acts.
const (
	MaxActs    = 10_000
	MaxBytes   = 4 << 20
	MaxByUsers = 1_000 // beside MaxActs
	overhead   = 256   // bytes of an act beside its texts
)

// BySecret is the Name of an act that the shared secret has allowed. It has no Who, and the node's Address.
const BySecret = "the secret"

// Act is a command that an operator gave.
type Act struct {
	ID      id.Event
	Wall    id.Wall     // when it began
	Who     id.Identity // empty: a local user, through a node's socket
	UID     uint32      // of the local user
	Name    string      // of Who or the local user at that time
	Address string      // of the client of Who
	Node    string      // the name of the node that ran it
	Command string
	Ended   bool // false while it runs, and for ever if its node died meanwhile
	Result
}

// Result is what came of an act that has ended.
type Result struct {
	Exit  byte   // the exit status of the command
	Error string // empty if there was none
}

// Event implements boundedlog.Entry.
func (a Act) Event() id.Event { return a.ID }

// Cost implements boundedlog.Entry.
func (a Act) Cost() int {
	return overhead + len(a.Who) + len(a.Name) + len(a.Address) + len(a.Node) + len(a.Command) + len(a.Error)
}

func (a *Act) code(x *wire.Coder) {
	a.ID.Code(x)
	wire.Int(x, &a.Wall)
	wire.String(x, &a.Who, MaxName)
	wire.Uint(x, &a.UID)
	wire.String(x, &a.Name, MaxName)
	wire.String(x, &a.Address, MaxAddress)
	wire.String(x, &a.Node, MaxName)
	wire.String(x, &a.Command, MaxCommand)
	x.Bool(&a.Ended)
	a.Result.Code(x)
}

// Code implements wire.Coded.
func (r *Result) Code(x *wire.Coder) {
	wire.Byte(x, &r.Exit)
	wire.String(x, &r.Error, MaxError)
}

// Table holds all acts. It has pointers, because adding a result copies the
// list.
type Table struct{ log actLog }

type actLog boundedlog.Methods[*Act]

// The keys of the log.
const (
	key     = "" // operators
	userKey = "user"
)

func limits() boundedlog.Limits {
	return boundedlog.Limits{PerKey: MaxActs, BytesPerKey: MaxBytes, All: MaxActs + MaxByUsers}
}

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.Acts, func(x *wire.Coder, a **Act) {
		if x.Reading() {
			*a = &Act{}
		}
		(*a).code(x)
	})}
}

// Begin adds an act and drops the oldest ones over the limits.
func (t *Table) Begin(tn *turn.Turn, a Act) { t.log.Append(tn, key, &a, limits()) }

// AddByUser adds the finished act of a user, and drops the oldest such acts over MaxByUsers.
func (t *Table) AddByUser(tn *turn.Turn, a Act) {
	ofUsers := limits()
	ofUsers.PerKey = MaxByUsers
	t.log.Append(tn, userKey, &a, ofUsers)
}

// End adds the result of an act. It reports false if the act has one or is not remembered.
func (t *Table) End(tn *turn.Turn, act id.Event, r Result) bool {
	found := t.log.From(key, act)
	if len(found) == 0 || found[0].ID != act || found[0].Ended {
		return false
	}
	a := *found[0]
	a.Ended, a.Result = true, r
	_, ok := t.log.Replace(tn, key, &a, limits())
	return ok
}

// Acts returns all acts, oldest first.
func (t *Table) Acts() []Act {
	var all []Act
	for _, a := range slices.Concat(t.log.From(key, id.Event{}), t.log.From(userKey, id.Event{})) {
		all = append(all, *a)
	}
	slices.SortFunc(all, func(a, b Act) int { return a.ID.Compare(b.ID) })
	return all
}

// Parts returns the section of the table.
func (t *Table) Parts() []table.Part { return t.log.Parts() }

// Check returns an error for the first invariant that is broken, or nil. No act may be newer
// than newest.
func (t *Table) Check(newest id.Index) error { return t.log.Check(newest) }
