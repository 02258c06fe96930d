// Package learned records, for each login key, the SSH host key that its client learned most recently. A client asks
// for a new host key only once. Without this record, a node could not distinguish a client that already has the host
// key from a client that will never ask for it. The oldest rows are evicted first.
package learned

import (
	"cmp"
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxFingerprintLen is the longest fingerprint, in bytes.
const MaxFingerprintLen = 64

// RowBytes is the approximate memory use of a row.
const RowBytes = 310

// row records that the client with a given login key knows a host key.
type row struct {
	login, host id.Fingerprint
	node        string   // the node that sent the host key; empty if the user added the key for all nodes
	at          id.Index // the log entry that wrote the row
}

// Key returns the login key.
func (r row) Key() id.Fingerprint { return r.login }

// Serialize implements wire.Serializable.
func (r *row) Serialize(x *wire.Coder) {
	wire.String(x, &r.login, MaxFingerprintLen)
	wire.String(x, &r.host, MaxFingerprintLen)
	wire.String(x, &r.node, member.MaxName)
	wire.Uint(x, &r.at)
}

// Table holds a host key for each login key.
type Table struct {
	rows   rowMap
	oldest ageQueue // an index of login keys, oldest row first
}

type (
	rowMap   table.Map[id.Fingerprint, row]
	ageQueue table.Ordered[id.Fingerprint, id.Index]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		rows:   table.NewTextMap[id.Fingerprint, row](func(row) int { return RowBytes }),
		oldest: new(table.NewQueue(cmp.Compare[id.Index], cmp.Compare[id.Fingerprint])),
	}
}

// HasLearned reports whether the client that logs in with a key has learned a host key, and at which node.
func (t *Table) HasLearned(login, host id.Fingerprint) (node string, ok bool) {
	r, ok := t.rows.Get(login)
	return r.node, ok && r.host == host
}

// Record stores the host key that a client has learned, replacing any host key recorded earlier.
func (t *Table) Record(tn *turn.Turn, login, host id.Fingerprint, node string) {
	r := row{login, host, node, tn.Index}
	t.rows.Put(r)
	t.updateAgeIndex(r)
	r.Serialize(tn.Journal.Put(table.LearnedHostKeys))
}

func (t *Table) updateAgeIndex(r row) { t.oldest.Set(r.login, r.at) }

// Bytes returns the approximate memory use of the table.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Trim evicts the oldest rows while the table's size in bytes exceeds the limit. Each eviction costs one unit of
// budget. Trim returns the remaining budget.
func (t *Table) Trim(tn *turn.Turn, limit, budget int) int {
	for ; budget > 0 && t.Bytes() > limit; budget-- {
		login, _, _ := t.oldest.First()
		t.Forget(tn, login)
	}
	return budget
}

// Forget removes the row of a login key, if it has one.
func (t *Table) Forget(tn *turn.Turn, login id.Fingerprint) {
	if t.rows.Has(login) {
		t.rows.Delete(login)
		t.oldest.Delete(login)
		tn.Journal.Delete(table.LearnedHostKeys, string(login))
	}
}

// Parts returns the table's snapshot section.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.LearnedHostKeys, t.rows, t.updateAgeIndex)}
}

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error {
	if t.oldest.Len() != t.rows.Len() {
		return fmt.Errorf("learned: there are %d rows, and %d are in order", t.rows.Len(), t.oldest.Len())
	}
	return nil
}
