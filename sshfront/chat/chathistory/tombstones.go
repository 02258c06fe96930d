package chathistory

import (
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// TombstoneFilter hides most tombstones of deleted messages. It shows at most one tombstone per author, and never two
// adjacent ones. Users can then see that messages were deleted, but tombstones do not fill their screen. The zero value
// is ready to use.
type TombstoneFilter struct {
	authors     map[id.Identity]bool
	prevDeleted bool // the previous message was a tombstone
}

// ShouldShow reports whether m is shown. It must be called for each message of a list, in order.
func (t *TombstoneFilter) ShouldShow(m *history.Message) bool {
	show := !m.Deleted() || (!t.prevDeleted && !t.authors[m.From])
	t.prevDeleted = m.Deleted()
	if t.prevDeleted {
		if t.authors == nil {
			t.authors = map[id.Identity]bool{}
		}
		t.authors[m.From] = true
	}
	return show
}

// CollapseTombstones returns a Query.Filter that applies a TombstoneFilter. The filter is stateful, so it can serve
// only one cursor.
func CollapseTombstones() func(*archival.Row) bool {
	var t TombstoneFilter
	return func(row *archival.Row) bool { return t.ShouldShow(&row.Message) }
}
