package profile

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

const (
	maxRoomName   = 64
	maxQuietRooms = 1 << 16 // the decoding limit per identity; the settings allow far fewer rooms
)

// Notify is a user's notification level for a room. It selects which messages alert the user. Existing values must
// not be renumbered.
type Notify byte

// Notification levels.
const (
	NotifyAll Notify = iota
	NotifyMentions
	NotifyNothing
)

// String returns the word that users type for the level.
func (n Notify) String() string { return [...]string{"all", "mentions", "nothing"}[n] }

// Quiet records a room whose notification level is not NotifyAll.
type Quiet struct {
	Room  string
	Level Notify
}

func (r *Row) serializeQuietRooms(x *wire.Coder) {
	wire.List(x, &r.Quiet, maxQuietRooms, func(x *wire.Coder, q *Quiet) {
		wire.String(x, &q.Room, maxRoomName)
		wire.Byte(x, &q.Level)
	})
}

// Notify returns the user's notification level for a room. It returns NotifyAll for any other kind of place.
func (r Row) Notify(place string) Notify {
	if i, found := r.findQuietRoom(place); found {
		return r.Quiet[i].Level
	}
	return NotifyAll
}

func (r Row) findQuietRoom(room string) (int, bool) {
	return slices.BinarySearchFunc(r.Quiet, room, func(q Quiet, room string) int { return cmp.Compare(q.Room, room) })
}

// SetNotify sets an identity's notification level for a room, and reports whether the level changed.
func (t *Table) SetNotify(tn *turn.Turn, who id.Identity, room string, level Notify) bool {
	r := t.OfUser(who)
	if r.Notify(room) == level {
		return false
	}
	i, found := r.findQuietRoom(room)
	r.Quiet = slices.Clone(r.Quiet)
	if found {
		r.Quiet = slices.Delete(r.Quiet, i, i+1)
	}
	if level != NotifyAll {
		r.Quiet = slices.Insert(r.Quiet, i, Quiet{room, level})
	}
	t.put(tn, r)
	r.serializeQuietRooms(tn.Journal.Put(table.QuietRooms))
	return true
}
