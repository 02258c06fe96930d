package room

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// Part removes an identity and its read position from a room. If no operator remains, the longest-standing member
// becomes operator. If no member remains and the room is not the lobby, Part deletes the room and its invitations and
// returns true.
//
// Deprecated: Use PartTo.
func (t *Table) Part(tn *turn.Turn, d Departure) (at id.Event, gone bool) {
	return t.PartTo(tn, d, func(id.Identity) bool { return true })
}
