package fsm

import (
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// The state knows neither the bytes of the archive nor trustworthy ages. So it holds only the rules of
// retention. A node works out from its archive what they remove, and proposes Expire.

// Retention is how much the cluster keeps. Zero is no limit.
type Retention struct {
	Age   id.Duration
	Bytes int64 // as archival.Usage counts them
}

// Retention returns the settings retention.age and retention.bytes.
func (s *State) Retention() Retention {
	return Retention{s.setting.Span(setting.RetentionAge), s.setting.Get(setting.RetentionBytes)}
}

// MaxFloors is how many floors one Expire has at most.
const MaxFloors = 100

// Floor says that the messages of a place have expired, up to and including an event.
type Floor struct {
	Place   string // empty for all places
	Through id.Event

	// A floor that comes from the age of a room has Keeps and Made of that room, and spares the earlier
	// rooms of its name. They are zero in other floors.
	Keeps id.Duration
	Made  id.Event
}

// Expire removes messages from the state and the archives. It is refused if the rules from which its floors
// come have changed. One command removes a bounded number of messages from the state, and the archives
// keep what the state keeps. So the caller repeats a floor while State.HasBelow reports true.
type Expire struct {
	Under  Retention
	Floors []Floor
}

// Kind implements Command.
func (Expire) Kind() Kind { return KindExpire }

func (c Expire) fields(x *wire.Coder) Command {
	wire.Int(x, &c.Under.Age)
	wire.Int(x, &c.Under.Bytes)
	wire.List(x, &c.Floors, MaxFloors, func(x *wire.Coder, f *Floor) {
		wire.String(x, &f.Place, maxPlace)
		f.Through.Code(x)
		wire.Int(x, &f.Keeps)
		f.Made.Code(x)
	})
	return c
}

func (c Expire) run(t *tx) Answer {
	holds := c.Under == t.Retention()
	for _, f := range c.Floors {
		if f.Through.Index >= t.Index {
			return refuse(BadName)
		}
		if r, _ := t.rooms.Room(f.Place); f.Keeps != 0 || !f.Made.IsZero() {
			holds = holds && r.Keeps == f.Keeps && r.Made == f.Made
		}
	}
	if !holds {
		return Answer{Code: BadValue, Refusal: &Refusal{Why: "the retention has changed"}}
	}
	budget := drops
	for _, f := range c.Floors {
		var emptied []string
		emptied, budget = t.history.DropThrough(t.Turn, f.Place, f.Through, budget)
		t.endConversations(emptied)
		if t.HasBelow(f) {
			first, _ := t.history.First(f.Place)
			f.Through = first.Previous()
		}
		t.expire(f)
	}
	return Answer{Code: OK}
}

// HasBelow reports whether the state has a message that a floor removes.
func (s *State) HasBelow(f Floor) bool {
	first, some := s.history.First(f.Place)
	return some && !first.After(f.Through)
}

// expire reports a floor to the archives and the readers. The state must have no message below it.
func (t *tx) expire(f Floor) {
	at := t.Emit(turn.Event{Kind: turn.Expired, Place: f.Place, Of: f.Through})
	t.erase(archival.Erasure{Version: at, Place: f.Place, After: f.Made, Through: f.Through})
}

// Bounds of the age of a room.
const (
	MinKeeps = id.Minute // expiry is looked for about once a minute
	MaxKeeps = setting.MaxAge
)

// RoomRetain sets how long a room keeps its messages, on behalf of one of its operators. Keeps is as in
// room.Room, and not longer than retention.age. With room.KeepsNothing the messages are erased at once.
type RoomRetain struct {
	Session id.Session
	Token   id.Token
	Room    string
	Keeps   id.Duration
}

// Kind implements Command.
func (RoomRetain) Kind() Kind { return KindRoomRetain }

func (c RoomRetain) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Int(x, &c.Keeps)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c RoomRetain) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomRetain) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	return t.retain(c.Room, c.Keeps, by)
}

// Retain is RoomRetain on behalf of an operator of the cluster, who need not be in the room.
type Retain struct {
	Room  string
	Keeps id.Duration
	By    id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (Retain) Kind() Kind { return KindRetain }

func (c Retain) fields(x *wire.Coder) Command {
	wire.String(x, &c.Room, maxRoom)
	wire.Int(x, &c.Keeps)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Retain) run(t *tx) Answer {
	return t.retain(c.Room, c.Keeps, room.Actor{Who: c.By, Nick: t.nickOf(c.By)})
}

// Longest returns the longest age that a room may have.
func (r Retention) Longest() id.Duration {
	if r.Age == 0 {
		return MaxKeeps
	}
	return r.Age
}

// Allows reports whether room.Room.Keeps may be set to a value.
func (r Retention) Allows(keeps id.Duration) bool {
	return keeps == 0 || keeps == room.KeepsNothing || (keeps >= MinKeeps && keeps <= r.Longest())
}

func (t *tx) retain(name string, keeps id.Duration, by room.Actor) Answer {
	r, exists := t.rooms.Room(name)
	switch {
	case !exists:
		return refuse(NotThere)
	case r.Keeps == keeps:
		return Answer{Code: OK}
	case !t.Retention().Allows(keeps):
		return Answer{Code: BadValue, Refusal: &Refusal{Why: "a room keeps messages for a minute at least, and for retention.age at most"}}
	}
	at := t.rooms.SetKeeps(t.Turn, name, keeps, by)
	if keeps == room.KeepsNothing {
		t.history.Drop(t.Turn, name)
		t.expire(Floor{Place: name, Made: r.Made, Through: at})
	}
	return done(at)
}
