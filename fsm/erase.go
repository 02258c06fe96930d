package fsm

import (
	"slices"
	"strconv"

	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/internal/forgotten"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// RoomClear deletes the messages of an identity in a room, on behalf of an operator of the room. From
// level 3 on it erases all of them, in the archives too. Below, one command deletes drops of them at most,
// the newest first, and is refused when none is left, so that the caller can repeat it until then.
type RoomClear struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
	Counted uint64 // the messages in the proposer's archive, for the event; from level 3 on
}

// Kind implements Command.
func (RoomClear) Kind() Kind { return KindRoomClear }

func (c RoomClear) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.Added(x, &c.Counted)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c RoomClear) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomClear) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	return t.clear(c.Room, c.Who, by, c.Counted)
}

// Clear is RoomClear on behalf of an operator of the cluster, who need not be in the room.
type Clear struct {
	Room    string
	Who     id.Identity
	By      id.Identity // empty if it came through the node's socket
	Counted uint64      // as in RoomClear
}

// Kind implements Command.
func (Clear) Kind() Kind { return KindClear }

func (c Clear) fields(x *wire.Coder) Command {
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	wire.Added(x, &c.Counted)
	return c
}

func (c Clear) run(t *tx) Answer {
	if _, exists := t.rooms.Room(c.Room); !exists { // nobody deletes in private conversations
		return refuse(NotThere)
	}
	return t.clear(c.Room, c.Who, room.Actor{Who: c.By, Nick: t.nickOf(c.By)}, c.Counted)
}

func (t *tx) clear(name string, who id.Identity, by room.Actor, counted uint64) Answer {
	emit := func(n uint64) id.Event {
		return t.Emit(turn.Event{
			Kind: turn.Cleared, Place: name, Identity: who, Nick: t.nickOf(who), By: by.Who, ByNick: by.Nick, Text: strconv.FormatUint(n, 10),
		})
	}
	if !t.HasArchive() {
		if n := t.history.Clear(t.Turn, name, who, drops); n > 0 {
			return done(emit(uint64(n)))
		}
		return refuse(NotThere)
	}
	if !room.Sound(who) { // an erasure without an identity is of the whole room
		return refuse(BadName)
	}
	r, _ := t.rooms.Room(name)
	at := emit(max(counted, uint64(t.history.Said(name, who))))
	t.history.Remove(t.Turn, name, func(m *history.Message) bool { return m.From == who })
	t.erase(archival.Erasure{Version: at, Place: name, Who: who, After: r.Made, Through: at})
	return done(at)
}

// DeleteRoom ends a room on behalf of an operator, and erases the messages of all rooms that have had its
// name. The lobby keeps its members. The name need not be that of a room now.
type DeleteRoom struct {
	Room   string
	Closed bool        // only closed rooms are erased, and a room that has the name now stays as it is
	By     id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (DeleteRoom) Kind() Kind { return KindDeleteRoom }

func (c DeleteRoom) fields(x *wire.Coder) Command {
	wire.String(x, &c.Room, maxRoom)
	x.Bool(&c.Closed)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c DeleteRoom) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	r, exists := t.rooms.Room(c.Room)
	e := turn.Event{Kind: turn.RoomDeleted, Place: c.Room, By: c.By, ByNick: t.nickOf(c.By)}
	switch {
	case !room.Valid(c.Room):
		return refuse(BadName)
	case c.Closed && exists && r.Made.IsZero():
		return refuse(NotThere)
	case c.Closed:
		e.Kind = turn.ClosedDeleted
	case c.Room == room.Lobby:
		t.history.Drop(t.Turn, c.Room)
	default:
		t.closeRoom(c.Room, room.Actor{Who: e.By, Nick: e.ByNick})
	}
	at := t.Emit(e)
	through := at
	if c.Closed && exists {
		through = r.Made
	}
	t.erase(archival.Erasure{Version: at, Place: c.Room, Through: through})
	return done(at)
}

// closeRoom removes all members from a room. Its operators are the last, so that no member inherits it.
func (t *tx) closeRoom(name string, by room.Actor) {
	operators := t.rooms.Operators(name)
	others := slices.DeleteFunc(t.rooms.Members(name), func(who id.Identity) bool { return slices.Contains(operators, who) })
	for _, who := range append(others, operators...) {
		t.removeFromRoom(name, who, turn.RoomGone, by, "")
	}
}

// ForgetPerson erases a person on behalf of an operator: all that the state has of them, their messages,
// their conversations, and their traces in other messages. Their sessions end, and their names are free, even
// registered ones. The state need not know the person. The command is refused for an operator of the cluster.
//
// Bans and mutes of the person stay, and with them the keys to which they apply. So does the record of what the
// person has done as an operator of the cluster.
//
// It is one step, so that no reader sees half of it. It is the only command that visits whole tables.
type ForgetPerson struct {
	Who id.Identity // a guest, or any key of the person
	By  id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (ForgetPerson) Kind() Kind { return KindForgetPerson }

func (c ForgetPerson) fields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c ForgetPerson) run(t *tx) Answer {
	all, a := t.MayForget(c.Who)
	if a.Code != OK {
		return a
	}
	return done(t.erasePerson(all, turn.Event{Why: turn.ByOperator, By: c.By}))
}

// ForgetRulesLevel is the feature level from which on ForgetSelf obeys the setting forget, and the audit records it.
const ForgetRulesLevel = 4

// The shortest intervals of ForgetSelf. Keys cost nothing, so there is one for all users together.
const (
	forgetAgain = id.Hour
	forgetAny   = 10 * id.Second
)

// ForgetSelf is ForgetPerson for the identity of a session. It is also refused with TooSoon and NoForget.
type ForgetSelf struct {
	Session id.Session
	Token   id.Token
}

// Kind implements Command.
func (ForgetSelf) Kind() Kind { return KindForgetSelf }

func (c ForgetSelf) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c ForgetSelf) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c ForgetSelf) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	all, a := t.MayForgetSelf(s.Identity)
	if a.Code != OK {
		return a
	}
	if wait := max(t.forgotten.Wait(s.Identity, forgetAgain, t.Now), t.forgotten.Wait(forgotten.AnyUser, forgetAny, t.Now)); wait > 0 {
		return Answer{Code: TooSoon, Refusal: &Refusal{Wait: wait, Why: "erasure"}}
	}
	name, _ := t.TeamName(s.Identity) // other names are erased with their user
	at := t.erasePerson(all, turn.Event{})
	if t.meta.level >= ForgetRulesLevel {
		t.acts.AddByUser(t.Turn, audit.Act{
			ID: at, Wall: t.Wall, Who: s.Identity, Name: name.Display, Node: t.NodeName(t.from), Command: "/forget", Ended: true,
		})
	}
	t.forgotten.Record(t.Turn, forgotten.AnyUser, forgotten.Entry{ID: at, At: t.Now})
	return done(at)
}

// MayForgetSelf returns what ForgetSelf would erase, and its answer unless that is TooSoon.
func (s *State) MayForgetSelf(who id.Identity) ([]id.Identity, Answer) {
	if s.meta.level >= ForgetRulesLevel && s.setting.Get(setting.Forget) == 0 {
		return nil, refuse(NoForget)
	}
	return s.MayForget(who)
}

// erasePerson erases the identities that MayForget has returned. It emits e for each, after all other events.
func (t *tx) erasePerson(all []id.Identity, e turn.Event) (at id.Event) {
	who := all[0]
	for _, key := range t.lease.Owned(who) {
		t.lease.Expel(t.Turn, key, turn.Erased, e.By)
	}
	t.endConversations(t.history.Forget(t.Turn, all))
	t.forget(who, t.nickOf(who))
	for _, key := range t.keys.Prints(who) {
		t.learned.Forget(t.Turn, key)
	}
	t.keys.Close(t.Turn, who)
	if !t.bans.Names(who) {
		t.keys.Erase(t.Turn, who)
	}
	t.profiles.Unignore(t.Turn, all)
	t.people.Unsign(t.Turn, all)
	t.rooms.Unsign(t.Turn, all)
	t.bans.Unsign(t.Turn, all)
	t.drafts.DropIn(t.Turn, func(place string) bool {
		return slices.ContainsFunc(all, func(who id.Identity) bool { return archival.IsPartner(who, place) })
	})
	for _, who := range all {
		if _, listed := t.bans.Allowance(who); listed {
			t.bans.Disallow(t.Turn, who, e.By)
		}
	}
	for _, who := range all {
		e.Kind, e.Identity = turn.Forgotten, who
		at = t.Emit(e)
		t.erase(archival.Erasure{Version: at, Who: who, Through: at})
		t.forgotten.Record(t.Turn, who, forgotten.Entry{ID: at, At: t.Now, Token: t.lease.Last()})
	}
	return at
}
