package room

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Permanent reports whether the room is the lobby or a default room. Such a room is public, and remains when its last
// member leaves. It needs no room operator, so no member becomes one automatically.
func (r Room) Permanent() bool { return r.Name == Lobby || r.Default }

func (r *Room) serializeDefault(x *wire.Coder) { x.Bool(&r.Default) }

// Defaults returns the names of the default rooms, in byte order.
func (t *Table) Defaults() []string { return t.defaults }

// SetDefault makes a room a default room. If the room does not exist, SetDefault creates it with the given skeletons
// and without members. The room must be neither private nor permanent.
func (t *Table) SetDefault(tn *turn.Turn, name string, skeletons [2]string, by Actor) id.Event {
	at := tn.Emit(turn.Event{Kind: turn.DefaultSet, Place: name, By: by.Who, ByNick: by.Nick})
	if !t.rooms.Has(name) {
		t.createRoom(tn, name, skeletons, by.Who)
		t.SetMade(tn, name, at)
	}
	t.putDefault(tn, name, true)
	return at
}

// ClearDefault makes a default room an ordinary room, and deletes the room if it has no members.
func (t *Table) ClearDefault(tn *turn.Turn, name string, by Actor) (at id.Event, deleted bool) {
	at = tn.Emit(turn.Event{Kind: turn.DefaultCleared, Place: name, By: by.Who, ByNick: by.Nick})
	t.putDefault(tn, name, false)
	return at, t.removeIfAbandoned(tn, name)
}

func (t *Table) putDefault(tn *turn.Turn, name string, on bool) {
	r, _ := t.rooms.Get(name)
	r.Default = on
	t.rooms.Put(r)
	r.serializeDefault(tn.Journal.Put(table.DefaultRooms))
	t.defaults = cloneAndRemove(t.defaults, name)
	t.indexDefault(r)
}

func (t *Table) indexDefault(r Room) {
	if r.Default {
		t.defaults = cloneAndInsertSorted(t.defaults, r.Name)
	}
}
