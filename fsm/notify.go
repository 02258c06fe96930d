package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// SetNotify sets a user's notification level for a room, on all their terminals. The user must be in the room. The
// level is reset when they leave.
type SetNotify struct {
	Session id.Session
	Token   id.Token
	Room    string
	Level   profile.Notify
}

// Kind implements Command.
func (SetNotify) Kind() Kind { return KindSetNotify }

func (c SetNotify) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Byte(x, &c.Level)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetNotify) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetNotify) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	switch {
	case !ok:
		return a
	case c.Level > profile.NotifyNothing:
		return Answer{Code: BadValue, Refusal: &Refusal{Reason: "there is no such level"}}
	case !t.rooms.In(c.Room, s.Identity):
		return refuse(NotInRoom)
	case c.Level != profile.NotifyAll && t.isUserDataFull():
		return refuse(Full)
	}
	if !t.profiles.SetNotify(t.Turn, s.Identity, c.Room, c.Level) {
		return Answer{Code: OK}
	}
	return okWithEvent(t.Emit(turn.Event{
		Kind: turn.ProfileChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, Key: c.Room, Text: c.Level.String(),
	}))
}
