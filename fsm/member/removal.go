package member

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// KeepRemoved is how long the row of a removed node is retained. The row blocks the node from rejoining. No join
// token is valid for longer than KeepRemoved, so the node's token has expired by the time the row is deleted.
const KeepRemoved = 30 * id.Day

// removal records when a node was removed. It is not recorded at feature level 1.
type removal struct {
	node id.Node
	at   id.Time
}

// Key returns the node's id.
func (r removal) Key() id.Node { return r.node }

// Serialize implements wire.Serializable.
func (r *removal) Serialize(x *wire.Coder) {
	wire.String(x, &r.node, maxID)
	wire.Int(x, &r.at)
}

// NoteRemoval records the time of a node's removal, which starts its KeepRemoved period.
func (t *Table) NoteRemoval(tn *turn.Turn, n id.Node) {
	r := removal{n, tn.Now}
	t.removals.Put(r)
	r.Serialize(tn.Journal.Put(table.Removals))
}

// MayForget reports whether a node was removed at least KeepRemoved ago, so that its row may be deleted.
func (t *Table) MayForget(n id.Node, now id.Time) bool {
	r, ok := t.removals.Get(n)
	return ok && now.Sub(r.at) >= KeepRemoved
}

// Forget deletes the record of a node.
func (t *Table) Forget(tn *turn.Turn, n id.Node) {
	t.members.Delete(n)
	tn.Journal.Delete(table.Members, string(n))
	if _, ok := t.removals.Get(n); ok {
		t.removals.Delete(n)
		tn.Journal.Delete(table.Removals, string(n))
	}
}

// ForgetEarly deletes a removed node before KeepRemoved has passed. It also deletes the node's join token, so that
// the node cannot reuse it.
func (t *Table) ForgetEarly(tn *turn.Turn, n id.Node) {
	for _, k := range t.tokens.Sorted() {
		if k.Used == n {
			t.DropToken(tn, k, false)
		}
	}
	t.Forget(tn, n)
}
