package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
)

// SetDefaultRoom sets whether new users join a room, on behalf of an operator. It creates a default room that does not
// exist, and deletes a former default room that has no members. It is refused for the lobby (BadName), for a private
// room (Uninvited), and if the default rooms and the lobby together would exceed limit.rooms (TooMany).
type SetDefaultRoom struct {
	Room      string
	Skeletons [2]string // see Join
	On        bool
	By        id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (SetDefaultRoom) Kind() Kind { return KindSetDefaultRoom }

func (c SetDefaultRoom) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Room, maxRoom)
	room.SerializeSkeletons(x, &c.Skeletons)
	x.Bool(&c.On)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c SetDefaultRoom) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	r, exists := t.rooms.Room(c.Room)
	by := room.Actor{Who: c.By, Nick: t.lastNick(c.By)}
	switch {
	case !isValidRoomName(c.Room, c.Skeletons) || c.Room == room.Lobby:
		return refuse(BadName)
	case !exists && !c.On:
		return refuse(NotThere)
	case r.Default == c.On:
		return Answer{Code: OK}
	case !c.On:
		return okWithEvent(t.clearDefaultRoom(r, by))
	case r.Private:
		return refuse(Uninvited)
	case int64(len(t.rooms.Defaults())) >= t.maxDefaultRooms():
		return refuseTooMany(t.maxDefaultRooms())
	}
	if a, ok := t.checkSpaceForRoom(c.Room, c.Skeletons, c.By); !ok {
		return a
	}
	return okWithEvent(t.rooms.SetDefault(t.Turn, c.Room, c.Skeletons, by))
}

// maxDefaultRooms returns how many rooms a user can be in besides the lobby.
func (t *tx) maxDefaultRooms() int64 { return t.setting.Get(setting.LimitRooms) - 1 }

func (t *tx) clearDefaultRoom(r room.Room, by room.Actor) id.Event {
	at, deleted := t.rooms.ClearDefault(t.Turn, r.Name, by)
	if deleted {
		t.deleteRoomData(r, at)
	}
	return at
}

// enterFirstRooms adds a user who is in no room to each default room that they may join, and to the lobby. The lobby
// comes last, because a terminal starts in the room with the newest read position. The kind of session does not
// matter, because a person's first login may be an exec command, or the bot session of the IRC bridge.
func (t *tx) enterFirstRooms(who id.Identity, nick string) {
	if len(t.rooms.OfUser(who)) > 0 {
		return
	}
	for _, name := range t.rooms.Defaults() {
		if int64(len(t.rooms.OfUser(who))) >= t.maxDefaultRooms() || t.isUserDataFull() {
			break
		}
		if _, ok := t.checkRoomAccess(name, who); ok {
			t.enterRoom(room.Participant{Place: name, Who: who}, [2]string{}, nick)
		}
	}
	t.enterRoom(room.Participant{Place: room.Lobby, Who: who}, [2]string{}, nick)
}
