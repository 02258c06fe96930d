// Package learned records which SSH host key the client behind each login key has learned last. A
// client that has a host key does not ask for it again, so a node cannot tell it from one that will never
// learn it. The oldest rows are forgotten first.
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

// MaxPrint is the longest fingerprint, in bytes.
const MaxPrint = 64

// RowBytes is about how much memory a row takes.
const RowBytes = 310

// row says that the client that logs in with one key knows a host key.
type row struct {
	login, host id.Fingerprint
	node        string   // where it has learned that; empty if the user has added the key for all nodes
	at          id.Index // the entry that recorded it
}

// Key returns the login key.
func (r row) Key() id.Fingerprint { return r.login }

// Code implements wire.Coded.
func (r *row) Code(x *wire.Coder) {
	wire.String(x, &r.login, MaxPrint)
	wire.String(x, &r.host, MaxPrint)
	wire.String(x, &r.node, member.MaxName)
	wire.Uint(x, &r.at)
}

// Table holds a host key for each login key.
type Table struct {
	rows   rowMap
	oldest ageQueue // worked out from the rows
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

// Knows reports whether the client that logs in with a key has learned a host key, and at which node.
func (t *Table) Knows(login, host id.Fingerprint) (node string, ok bool) {
	r, ok := t.rows.Get(login)
	return r.node, ok && r.host == host
}

// Record records that a client has learned a host key, in place of an earlier one.
func (t *Table) Record(tn *turn.Turn, login, host id.Fingerprint, node string) {
	r := row{login, host, node, tn.Index}
	t.rows.Put(r)
	t.index(r)
	r.Code(tn.Journal.Put(table.LearnedHostKeys))
}

func (t *Table) index(r row) { t.oldest.Set(r.login, r.at) }

// Bytes returns about how much memory the table takes.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Trim removes up to budget of the oldest rows while the table takes more than limit bytes. It returns the
// rest of the budget.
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

// Parts returns the section of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.LearnedHostKeys, t.rows, t.index)}
}

// Check returns an error for the first invariant that is broken, or nil.
func (t *Table) Check() error {
	if t.oldest.Len() != t.rows.Len() {
		return fmt.Errorf("learned: there are %d rows, and %d are in order", t.rows.Len(), t.oldest.Len())
	}
	return nil
}
