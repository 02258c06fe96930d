package room

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// registeredOnlyRoom marks a room that only registered users may join and post in. The row is deleted together with
// the room.
type registeredOnlyRoom struct{ name string }

// Key returns the room's name.
func (r registeredOnlyRoom) Key() string { return r.name }

// Serialize implements wire.Serializable.
func (r *registeredOnlyRoom) Serialize(x *wire.Coder) { wire.String(x, &r.name, MaxName) }

// Registered reports whether a room is only for registered users.
func (t *Table) Registered(name string) bool { return t.registeredOnly.Has(name) }

// SetRegistered sets whether a room is restricted to registered users. The room must exist.
func (t *Table) SetRegistered(tn *turn.Turn, name string, on bool, by Actor) id.Event {
	kind := turn.RoomForAll
	if on {
		kind = turn.RoomForRegistered
		c := registeredOnlyRoom{name}
		t.registeredOnly.Put(c)
		c.Serialize(tn.Journal.Put(table.RegisteredRooms))
	} else {
		t.clearRegisteredOnly(tn, name)
	}
	return tn.Emit(turn.Event{Kind: kind, Place: name, Identity: by.Who, Nick: by.Nick})
}

func (t *Table) clearRegisteredOnly(tn *turn.Turn, name string) {
	if t.registeredOnly.Has(name) {
		t.registeredOnly.Delete(name)
		tn.Journal.Delete(table.RegisteredRooms, name)
	}
}

func (t *Table) checkRegisteredOnlyRooms() error {
	for _, c := range t.registeredOnly.Sorted() {
		if !t.rooms.Has(c.name) {
			return fmt.Errorf("room: %s is for registered users and does not exist", c.name)
		}
	}
	return nil
}
