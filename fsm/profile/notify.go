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
	maxRoom  = 64
	maxQuiet = 1 << 16 // rooms of one identity; the settings allow far fewer
)

// Notify is the level of a room for one user: which messages ask for their attention. Numbers are
// append-only.
type Notify byte

// Levels of a room.
const (
	NotifyAll Notify = iota
	NotifyMentions
	NotifyNothing
)

// String returns the word that users type for the level.
func (n Notify) String() string { return [...]string{"all", "mentions", "nothing"}[n] }

// Quiet is a room whose level is not NotifyAll.
type Quiet struct {
	Room  string
	Level Notify
}

func (r *Row) codeQuiet(x *wire.Coder) {
	wire.List(x, &r.Quiet, maxQuiet, func(x *wire.Coder, q *Quiet) {
		wire.String(x, &q.Room, maxRoom)
		wire.Byte(x, &q.Level)
	})
}

// Notify returns the level of a room. That of any other place is NotifyAll.
func (r Row) Notify(place string) Notify {
	if i, found := r.findQuiet(place); found {
		return r.Quiet[i].Level
	}
	return NotifyAll
}

func (r Row) findQuiet(room string) (int, bool) {
	return slices.BinarySearchFunc(r.Quiet, room, func(q Quiet, room string) int { return cmp.Compare(q.Room, room) })
}

// SetNotify sets the level of a room for an identity, and reports whether anything changed.
func (t *Table) SetNotify(tn *turn.Turn, who id.Identity, room string, level Notify) bool {
	r := t.Of(who)
	if r.Notify(room) == level {
		return false
	}
	i, found := r.findQuiet(room)
	r.Quiet = slices.Clone(r.Quiet)
	if found {
		r.Quiet = slices.Delete(r.Quiet, i, i+1)
	}
	if level != NotifyAll {
		r.Quiet = slices.Insert(r.Quiet, i, Quiet{room, level})
	}
	t.put(tn, r)
	r.codeQuiet(tn.Journal.Put(table.QuietRooms))
	return true
}
