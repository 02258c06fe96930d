package past

import (
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// Thinner leaves out deleted messages, except one of each author, and one where several follow each other.
// So readers see that something is missing, and it does not fill their screen. Its zero value is ready.
type Thinner struct {
	authors map[id.Identity]bool
	deleted bool // the message before was
}

// Keeps reports whether the next message of a list is shown.
func (t *Thinner) Keeps(m *history.Message) bool {
	keeps := !m.Deleted() || (!t.deleted && !t.authors[m.From])
	t.deleted = m.Deleted()
	if t.deleted {
		if t.authors == nil {
			t.authors = map[id.Identity]bool{}
		}
		t.authors[m.From] = true
	}
	return keeps
}

// Thin returns a filter for one cursor, which leaves out the rows that a Thinner does not keep.
func Thin() func(*archival.Row) bool {
	var t Thinner
	return func(row *archival.Row) bool { return t.Keeps(&row.Message) }
}
