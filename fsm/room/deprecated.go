package room

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// Part removes an identity and its read position from a room. If no operator is left, the
// longest member becomes one. If no member is left, the room is deleted with its
// invitations, except the lobby, and gone is true.
//
// Deprecated: Use PartTo.
func (t *Table) Part(tn *turn.Turn, d Departure) (at id.Event, gone bool) {
	return t.PartTo(tn, d, func(id.Identity) bool { return true })
}
