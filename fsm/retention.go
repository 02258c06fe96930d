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

// The state stores only the retention policy, because it knows neither the size of the archive nor reliable message
// ages. A node uses its own archive to compute which messages have expired, and proposes Expire.

// Retention holds the cluster's limits on the age and total size of messages. A zero value means no limit.
type Retention struct {
	Age   id.Duration
	Bytes int64 // the maximum size of the archive, as measured by archival.Usage
}

// Retention returns the settings retention.age and retention.bytes.
func (s *State) Retention() Retention {
	return Retention{s.setting.Span(setting.RetentionAge), s.setting.Get(setting.RetentionBytes)}
}

// MaxWatermarks is the maximum number of low watermarks in one Expire command.
const MaxWatermarks = 100

// Watermark is a low watermark for retention. A place's messages have expired up to and including the event in the
// Through field.
type Watermark struct {
	Place   string // empty for all places
	Through id.Event

	// The Retention and Made fields are set only if the watermark results from a room's own retention period. They hold
	// that period and the event that created the room. Such a watermark does not affect earlier rooms with the same
	// name.
	Retention id.Duration
	Made      id.Event
}

// Expire removes the messages up to the given low watermarks from the state and the archives. It is refused if the
// retention policy has changed since the watermarks were computed. One command removes a bounded number of messages
// from the state, and messages that remain in the state also remain in the archives. The caller must therefore repeat
// the command while State.HasBelow returns true.
type Expire struct {
	Under      Retention
	Watermarks []Watermark
}

// Kind implements Command.
func (Expire) Kind() Kind { return KindExpire }

func (c Expire) serializeFields(x *wire.Coder) Command {
	wire.Int(x, &c.Under.Age)
	wire.Int(x, &c.Under.Bytes)
	wire.List(x, &c.Watermarks, MaxWatermarks, func(x *wire.Coder, f *Watermark) {
		wire.String(x, &f.Place, maxPlace)
		f.Through.Serialize(x)
		wire.Int(x, &f.Retention)
		f.Made.Serialize(x)
	})
	return c
}

func (c Expire) run(t *tx) Answer {
	policyMatches := c.Under == t.Retention()
	for _, f := range c.Watermarks {
		if f.Through.Index >= t.Index {
			return refuse(BadName)
		}
		if r, _ := t.rooms.Room(f.Place); f.Retention != 0 || !f.Made.IsZero() {
			policyMatches = policyMatches && r.Retention == f.Retention && r.Made == f.Made
		}
	}
	if !policyMatches {
		return Answer{Code: BadValue, Refusal: &Refusal{Reason: "the retention has changed"}}
	}
	budget := maxEvictedRows
	for _, f := range c.Watermarks {
		var emptied []string
		emptied, budget = t.history.DropThrough(t.Turn, f.Place, f.Through, budget)
		t.endConversations(emptied)
		if t.HasBelow(f) {
			first, _ := t.history.First(f.Place)
			f.Through = first.Previous()
		}
		t.emitExpiry(f)
	}
	return Answer{Code: OK}
}

// HasBelow reports whether any in-memory message is at or below the low watermark f.
func (s *State) HasBelow(f Watermark) bool {
	first, found := s.history.First(f.Place)
	return found && !first.After(f.Through)
}

// emitExpiry announces a low watermark to the archives and to feed readers. The caller must already have removed the
// expired messages from the state.
func (t *tx) emitExpiry(f Watermark) {
	at := t.Emit(turn.Event{Kind: turn.Expired, Place: f.Place, Of: f.Through})
	t.archiveErasure(archival.Erasure{Version: at, Place: f.Place, After: f.Made, Through: f.Through})
}

// These are the minimum and maximum retention periods of a room.
const (
	MinRetention = id.Minute // a shorter period could not be enforced, because nodes check for expired messages about once a minute
	MaxRetention = setting.MaxAge
)

// RoomRetain sets the retention period of a room on behalf of a room operator. The Retention field holds the period (see
// room.Room.Retention), which must not exceed retention.age. The value room.RetainNothing erases the room's messages
// immediately.
type RoomRetain struct {
	Session   id.Session
	Token     id.Token
	Room      string
	Retention id.Duration
}

// Kind implements Command.
func (RoomRetain) Kind() Kind { return KindRoomRetain }

func (c RoomRetain) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Int(x, &c.Retention)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c RoomRetain) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomRetain) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	return t.setRoomRetention(c.Room, c.Retention, by)
}

// Retain sets the retention period of a room on behalf of a cluster operator, who need not be in the room. It has the
// same effect as RoomRetain.
type Retain struct {
	Room      string
	Retention id.Duration
	By        id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (Retain) Kind() Kind { return KindRetain }

func (c Retain) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Room, maxRoom)
	wire.Int(x, &c.Retention)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Retain) run(t *tx) Answer {
	return t.setRoomRetention(c.Room, c.Retention, room.Actor{Who: c.By, Nick: t.lastNick(c.By)})
}

// Longest returns the maximum retention period that a room may have.
func (r Retention) Longest() id.Duration {
	if r.Age == 0 {
		return MaxRetention
	}
	return r.Age
}

// Allows reports whether a value is a valid retention period for a room (room.Room.Retention).
func (r Retention) Allows(period id.Duration) bool {
	return period == 0 || period == room.RetainNothing || (period >= MinRetention && period <= r.Longest())
}

func (t *tx) setRoomRetention(name string, period id.Duration, by room.Actor) Answer {
	r, exists := t.rooms.Room(name)
	switch {
	case !exists:
		return refuse(NotThere)
	case r.Retention == period:
		return Answer{Code: OK}
	case !t.Retention().Allows(period):
		return Answer{Code: BadValue, Refusal: &Refusal{Reason: "a room keeps messages for a minute at least, and for retention.age at most"}}
	}
	at := t.rooms.SetRetention(t.Turn, name, period, by)
	if period == room.RetainNothing {
		t.history.Drop(t.Turn, name)
		t.emitExpiry(Watermark{Place: name, Made: r.Made, Through: at})
	}
	return okWithEvent(at)
}
