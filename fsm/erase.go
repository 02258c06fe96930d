package fsm

import (
	"slices"
	"strconv"

	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/forgotten"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// RoomClear deletes a user's messages in a room on behalf of a room operator. From level 3 it erases all of them,
// including those in the archives. At lower levels, each command deletes up to maxEvictedRows messages, newest first.
// The caller repeats the command until it is refused because no messages are left.
type RoomClear struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
	Counted uint64 // the number of matching messages in the proposer's archive, reported in the event; requires level 3
}

// Kind implements Command.
func (RoomClear) Kind() Kind { return KindRoomClear }

func (c RoomClear) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.Added(x, &c.Counted)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c RoomClear) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomClear) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	return t.clearUserMessages(c.Room, c.Who, by, c.Counted)
}

// Clear deletes a user's messages in a room on behalf of a cluster operator, who need not be in the room. It has the
// same effect as RoomClear.
type Clear struct {
	Room    string
	Who     id.Identity
	By      id.Identity // the operator; empty if the command came through the node's admin socket
	Counted uint64      // the number of matching messages in the proposer's archive, reported in the event; requires level 3
}

// Kind implements Command.
func (Clear) Kind() Kind { return KindClear }

func (c Clear) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	wire.Added(x, &c.Counted)
	return c
}

func (c Clear) run(t *tx) Answer {
	if _, exists := t.rooms.Room(c.Room); !exists { // operators cannot clear direct conversations
		return refuse(NotThere)
	}
	return t.clearUserMessages(c.Room, c.Who, room.Actor{Who: c.By, Nick: t.lastNick(c.By)}, c.Counted)
}

func (t *tx) clearUserMessages(name string, who id.Identity, by room.Actor, counted uint64) Answer {
	emit := func(n uint64) id.Event {
		return t.Emit(turn.Event{
			Kind: turn.Cleared, Place: name, Identity: who, Nick: t.lastNick(who), By: by.Who, ByNick: by.Nick, Text: strconv.FormatUint(n, 10),
		})
	}
	if !t.HasArchive() {
		if n := t.history.Clear(t.Turn, name, who, maxEvictedRows); n > 0 {
			return okWithEvent(emit(uint64(n)))
		}
		return refuse(NotThere)
	}
	if !room.ValidPartner(who) { // an erasure with an empty identity would cover the whole room
		return refuse(BadName)
	}
	r, _ := t.rooms.Room(name)
	at := emit(max(counted, uint64(t.history.CountFrom(name, who))))
	t.history.Remove(t.Turn, name, func(m *history.Message) bool { return m.From == who })
	t.archiveErasure(archival.Erasure{Version: at, Place: name, Who: who, After: r.Made, Through: at})
	return okWithEvent(at)
}

// DeleteRoom closes a room on behalf of an operator. It erases the messages of that room and of all earlier rooms
// with the same name, even if no such room currently exists. The lobby loses its messages but retains its members.
type DeleteRoom struct {
	Room   string
	Closed bool        // erase only earlier, closed rooms with this name, and leave the current room unchanged
	By     id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (DeleteRoom) Kind() Kind { return KindDeleteRoom }

func (c DeleteRoom) serializeFields(x *wire.Coder) Command {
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
	e := turn.Event{Kind: turn.RoomDeleted, Place: c.Room, By: c.By, ByNick: t.lastNick(c.By)}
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
	t.archiveErasure(archival.Erasure{Version: at, Place: c.Room, Through: through})
	return okWithEvent(at)
}

// closeRoom deletes a room, even a default room. It removes the room operators last, so that no other member is
// promoted to operator.
func (t *tx) closeRoom(name string, by room.Actor) {
	if r, _ := t.rooms.Room(name); r.Default {
		t.clearDefaultRoom(r, by)
	}
	operators := t.rooms.Operators(name)
	others := slices.DeleteFunc(t.rooms.Members(name), func(who id.Identity) bool { return slices.Contains(operators, who) })
	for _, who := range append(others, operators...) {
		t.removeFromRoom(name, who, turn.RoomGone, by, "")
	}
}

// ForgetUser erases a user on behalf of an operator. It removes the user's records, messages and direct
// conversations, and references to the user in other messages. The user's sessions end, and all their nicknames are
// released, even registered ones. The user need not have a record in the state. Cluster operators cannot be erased.
//
// The user's bans and mutes are retained, along with the keys to which they apply. The record of the user's past
// actions as a cluster operator is also retained.
//
// ForgetUser erases everything in one log entry, so that no reader sees a partial result. It is the only command
// that scans entire tables.
type ForgetUser struct {
	Who id.Identity // a guest identity, or any key of the user
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (ForgetUser) Kind() Kind { return KindForgetUser }

func (c ForgetUser) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c ForgetUser) run(t *tx) Answer {
	identities, a := t.MayForget(c.Who)
	if a.Code != OK {
		return a
	}
	return okWithEvent(t.eraseUser(identities, turn.Event{Cause: turn.ByOperator, By: c.By}))
}

// forgetRulesLevel is the first feature level at which ForgetSelf obeys the "forget" setting and is recorded in the
// audit log.
const forgetRulesLevel = 4

// These are the minimum intervals between ForgetSelf commands, per user and across all users. The global interval is
// needed because a user could bypass the per-user interval by logging in with new keys.
const (
	selfEraseUserInterval   = id.Hour
	selfEraseGlobalInterval = 10 * id.Second
)

// ForgetSelf erases the session's own user, with the same effect as ForgetUser. It is refused with TooSoon if it
// exceeds the rate limit, and with NoForget if self-erasure is disabled.
type ForgetSelf struct {
	Session id.Session
	Token   id.Token
}

// Kind implements Command.
func (ForgetSelf) Kind() Kind { return KindForgetSelf }

func (c ForgetSelf) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c ForgetSelf) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c ForgetSelf) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	identities, a := t.MayForgetSelf(s.Identity)
	if a.Code != OK {
		return a
	}
	if wait := max(t.forgotten.RemainingCooldown(s.Identity, selfEraseUserInterval, t.Now),
		t.forgotten.RemainingCooldown(forgotten.AnyUser, selfEraseGlobalInterval, t.Now)); wait > 0 {
		return Answer{Code: TooSoon, Refusal: &Refusal{Wait: wait, Reason: "erasure"}}
	}
	name, _ := t.TeamNick(s.Identity) // the audit entry may name the erased user only by their team nickname
	at := t.eraseUser(identities, turn.Event{})
	if t.meta.level >= forgetRulesLevel {
		t.auditLog.AddByUser(t.Turn, audit.Entry{
			ID: at, Wall: t.Wall, Who: s.Identity, Name: name.Display, Node: t.NodeName(t.from), Command: "/forget", Ended: true,
		})
	}
	t.forgotten.Record(t.Turn, forgotten.AnyUser, forgotten.Entry{ID: at, At: t.Now})
	return okWithEvent(at)
}

// MayForgetSelf is a dry run of ForgetSelf. It returns the identities that would be erased, and the answer. It does
// not check the rate limit.
func (s *State) MayForgetSelf(who id.Identity) ([]id.Identity, Answer) {
	if s.meta.level >= forgetRulesLevel && s.setting.Get(setting.Forget) == 0 {
		return nil, refuse(NoForget)
	}
	return s.MayForget(who)
}

// eraseUser erases a user's identities, as returned by MayForget. Finally it emits one Forgotten event per identity,
// with e as the template.
func (t *tx) eraseUser(identities []id.Identity, e turn.Event) (at id.Event) {
	who := identities[0]
	for _, key := range t.lease.Owned(who) {
		t.lease.Expel(t.Turn, key, turn.Erased, e.By)
	}
	t.endConversations(t.history.Forget(t.Turn, identities))
	t.deleteUserRecords(who, t.lastNick(who))
	for _, key := range t.keys.Prints(who) {
		t.learned.Forget(t.Turn, key)
	}
	t.keys.Close(t.Turn, who)
	if !t.bans.HasIdentity(who) {
		t.keys.Erase(t.Turn, who)
	}
	t.profiles.Unignore(t.Turn, identities)
	t.users.Unsign(t.Turn, identities)
	t.rooms.Unsign(t.Turn, identities)
	t.bans.Unsign(t.Turn, identities)
	t.drafts.DropIn(t.Turn, func(place string) bool {
		return slices.ContainsFunc(identities, func(who id.Identity) bool { return archival.IsPartner(who, place) })
	})
	for _, who := range identities {
		if _, listed := t.bans.Allowance(who); listed {
			t.bans.Disallow(t.Turn, who, e.By)
		}
	}
	for _, who := range identities {
		e.Kind, e.Identity = turn.Forgotten, who
		at = t.Emit(e)
		t.archiveErasure(archival.Erasure{Version: at, Who: who, Through: at})
		t.forgotten.Record(t.Turn, who, forgotten.Entry{ID: at, At: t.Now, Token: t.lease.Last()})
	}
	return at
}
