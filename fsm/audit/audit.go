// Package audit holds the audit log of admin actions. An entry records who ran which command, when, from where, and
// with what result. The entry is written when the action begins, so that it survives if the node dies before the
// action ends. The log is bounded in entries and in bytes, and the state machine bases no decision on it. The log
// also records users who erase their own data. Those self-erasure entries have a separate limit, so that users cannot
// evict the entries of operators.
package audit

import (
	"slices"

	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Size limits for the fields of an audit entry, in bytes.
const (
	MaxCommand = 1000
	MaxError   = 300
	MaxAddress = 64
	MaxName    = 128
)

// Limits for the whole audit log.
const (
	MaxEntries    = 10_000
	MaxBytes      = 4 << 20
	MaxByUsers    = 1_000 // the limit on entries caused by ordinary users, which do not count towards MaxEntries
	entryOverhead = 256   // bytes per entry, excluding its strings
)

// BySecret is the value of Entry.Name for an action that was authorized by the shared secret. Such an audit entry has
// no operator identity, and its address is the node's.
const BySecret = "the secret"

// Entry is an audit entry. It records a command that an operator ran.
type Entry struct {
	ID      id.Event
	Wall    id.Wall     // when the command started
	Who     id.Identity // the operator; empty for a local OS user on a node's admin socket
	UID     uint32      // the local user's UID
	Name    string      // the operator's nickname, or the local user's name, when the command ran
	Address string      // the network address of the operator's client
	Node    string      // the name of the node that ran the command
	Command string
	Ended   bool // false while the command runs; stays false if the node dies first
	Result
}

// Result is the outcome of a finished admin action.
type Result struct {
	Exit  byte   // the exit status of the command
	Error string // empty if there was no error
}

// Event implements boundedlog.Entry.
func (a Entry) Event() id.Event { return a.ID }

// Cost implements boundedlog.Entry.
func (a Entry) Cost() int {
	return entryOverhead + len(a.Who) + len(a.Name) + len(a.Address) + len(a.Node) + len(a.Command) + len(a.Error)
}

func (a *Entry) serialize(x *wire.Coder) {
	a.ID.Serialize(x)
	wire.Int(x, &a.Wall)
	wire.String(x, &a.Who, MaxName)
	wire.Uint(x, &a.UID)
	wire.String(x, &a.Name, MaxName)
	wire.String(x, &a.Address, MaxAddress)
	wire.String(x, &a.Node, MaxName)
	wire.String(x, &a.Command, MaxCommand)
	x.Bool(&a.Ended)
	a.Result.Serialize(x)
}

// Serialize implements wire.Serializable.
func (r *Result) Serialize(x *wire.Coder) {
	wire.Byte(x, &r.Exit)
	wire.String(x, &r.Error, MaxError)
}

// Table holds the audit log. Recording a result copies the whole list of entries, so the list holds pointers to make
// the copy cheap.
type Table struct{ log entryLog }

type entryLog boundedlog.Methods[*Entry]

// The log stores the entries of operators and of ordinary users under separate keys.
const (
	operatorKey = ""
	userKey     = "user"
)

func logLimits() boundedlog.Limits {
	return boundedlog.Limits{PerKey: MaxEntries, BytesPerKey: MaxBytes, All: MaxEntries + MaxByUsers}
}

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.AuditLog, func(x *wire.Coder, a **Entry) {
		if x.Reading() {
			*a = &Entry{}
		}
		(*a).serialize(x)
	})}
}

// Begin records the start of an admin action and evicts the oldest entries that exceed the limits.
func (t *Table) Begin(tn *turn.Turn, a Entry) { t.log.Append(tn, operatorKey, &a, logLimits()) }

// AddByUser records a completed action of an ordinary user and evicts the oldest user entries beyond MaxByUsers.
func (t *Table) AddByUser(tn *turn.Turn, a Entry) {
	userLimits := logLimits()
	userLimits.PerKey = MaxByUsers
	t.log.Append(tn, userKey, &a, userLimits)
}

// End records the result of an admin action. It returns false if the audit entry already has a result or is not in
// the log.
func (t *Table) End(tn *turn.Turn, entry id.Event, r Result) bool {
	found := t.log.From(operatorKey, entry)
	if len(found) == 0 || found[0].ID != entry || found[0].Ended {
		return false
	}
	a := *found[0]
	a.Ended, a.Result = true, r
	_, ok := t.log.Replace(tn, operatorKey, &a, logLimits())
	return ok
}

// Entries returns all audit entries, oldest first.
func (t *Table) Entries() []Entry {
	var all []Entry
	for _, a := range slices.Concat(t.log.From(operatorKey, id.Event{}), t.log.From(userKey, id.Event{})) {
		all = append(all, *a)
	}
	slices.SortFunc(all, func(a, b Entry) int { return a.ID.Compare(b.ID) })
	return all
}

// Parts returns the table's snapshot section.
func (t *Table) Parts() []table.Part { return t.log.Parts() }

// Check returns an error for the first violated invariant, or nil. No audit entry may be newer than the given log
// index.
func (t *Table) Check(newest id.Index) error { return t.log.Check(newest) }
