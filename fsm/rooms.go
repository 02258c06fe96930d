package fsm

import (
	"slices"
	"unicode/utf8"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
)

// Join puts the session's identity into a room. If there is none, it creates the room and
// makes the identity its operator. Join is refused if the identity is banned there, or not
// invited to a private room, or if a new room would look like another one.
type Join struct {
	Session   id.Session
	Token     id.Token
	Room      string
	Skeletons [2]string // what names that look like the room's have in common, as in lease.Nick
}

// Part removes the session's identity from a room. A room without members is deleted with
// its messages, except the lobby.
type Part struct {
	Session id.Session
	Token   id.Token
	Room    string
}

// Kind implements Command.
func (Join) Kind() Kind { return KindJoin }

func (c Join) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	room.CodeSkeletons(x, &c.Skeletons)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c Join) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

// Kind implements Command.
func (Part) Kind() Kind { return KindPart }

func (c Part) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c Part) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Join) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if !room.Valid(c.Room) || c.Skeletons[0] == "" || c.Skeletons[1] == "" {
		return refuse(BadName)
	}
	if t.rooms.In(c.Room, s.Identity) {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitRooms); int64(len(t.rooms.Of(s.Identity))) >= limit {
		return tooMany(limit)
	}
	if a, ok := t.mayEnterRoom(c.Room, s.Identity); !ok {
		return a
	}
	if _, exists := t.rooms.Room(c.Room); !exists {
		if other, alike := t.rooms.Alike(c.Skeletons); alike {
			return t.refuseAlike(other, s.Identity)
		}
		if limit := t.setting.Get(setting.LimitAllRooms); int64(t.rooms.Len()) >= limit {
			return tooMany(limit)
		}
	}
	if t.full() {
		return refuse(Full)
	}
	return done(t.enterRoom(room.Participant{Place: c.Room, Who: s.Identity}, c.Skeletons, t.lease.Row(s.Nick).Display))
}

// refuseAlike refuses a room that looks like another one. The refusal names the other room
// only if the identity may know of it.
func (t *tx) refuseAlike(other string, who id.Identity) Answer {
	if !t.Sees(other, who) {
		other = ""
	}
	return Answer{Code: Alike, Refusal: &Refusal{Room: other}}
}

// enterRoom adds an identity to a room. Earlier messages count as read. skeletons are used
// if the room is new. The identity becomes the operator of a room that awaits it.
func (t *tx) enterRoom(seat room.Participant, skeletons [2]string, nick string) id.Event {
	_, existed := t.rooms.Room(seat.Place)
	at := t.rooms.Join(t.Turn, room.Member{Participant: seat}, skeletons, nick)
	if !existed && t.meta.level >= 3 {
		t.rooms.SetMade(t.Turn, seat.Place, at)
	}
	if t.awaits(seat.Place, seat.Who) {
		t.rooms.SetOperator(t.Turn, seat, true, nick, room.Actor{})
	}
	t.rooms.ReadTo(t.Turn, room.Read{Participant: seat, At: at})
	return at
}

func (c Part) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if !t.rooms.In(c.Room, s.Identity) {
		return refuse(NotInRoom)
	}
	return done(t.leaveRoom(room.Departure{Participant: room.Participant{Place: c.Room, Who: s.Identity}, Nick: t.lease.Row(s.Nick).Display}))
}

// PartSafely is Part, but is refused if it would delete messages. Their last reader can then be asked first.
type PartSafely Part

// Kind implements Command.
func (PartSafely) Kind() Kind { return KindPartSafely }

func (c PartSafely) fields(x *wire.Coder) Command { return PartSafely(Part(c).fields(x).(Part)) }

// By returns c with the session that it comes from, and the token of its name.
func (c PartSafely) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c PartSafely) run(t *tx) Answer {
	if s, _, ok := t.fenced(c.Session, c.Token); ok && t.PartDeletes(c.Room, s.Identity) > 0 {
		return refuse(InUse)
	}
	return Part(c).run(t)
}

// leaveRoom removes an identity from a room. If the room is deleted, its messages and bans
// are too. The archives keep the messages, unless the room had an age of its own, which ends with it.
func (t *tx) leaveRoom(d room.Departure) id.Event {
	r, _ := t.rooms.Room(d.Place)
	at, gone := t.rooms.PartTo(t.Turn, d, t.fitToInherit(d.Participant))
	t.profiles.SetNotify(t.Turn, d.Who, d.Place, profile.NotifyAll)
	if gone {
		t.history.Drop(t.Turn, d.Place)
		t.bans.Drop(t.Turn, d.Place)
		if r.Keeps > 0 {
			t.expire(Floor{Place: d.Place, Made: r.Made, Through: at})
		}
	}
	return at
}

// SetTopic sets the topic of a room on behalf of one of its operators. An empty text
// removes it.
type SetTopic struct {
	Session id.Session
	Token   id.Token
	Room    string
	Text    string
}

// Kind implements Command.
func (SetTopic) Kind() Kind { return KindSetTopic }

func (c SetTopic) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Text, room.MaxTopic)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetTopic) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetTopic) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if limit := t.setting.Get(setting.LimitTopic); int64(utf8.RuneCountInString(c.Text)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	r, _ := t.rooms.Room(c.Room)
	if r.Topic.Text == c.Text {
		return Answer{Code: OK}
	}
	if r.Topic.Text != "" {
		t.textErased()
	}
	return done(t.rooms.SetTopic(t.Turn, c.Room, c.Text, by))
}

// SetPrivate makes a room private or public on behalf of one of its operators. Only
// members and invited people know of a private room. The lobby is always public.
type SetPrivate struct {
	Session id.Session
	Token   id.Token
	Room    string
	On      bool
}

// Kind implements Command.
func (SetPrivate) Kind() Kind { return KindSetPrivate }

func (c SetPrivate) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	x.Bool(&c.On)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetPrivate) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetPrivate) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if c.Room == room.Lobby {
		return refuse(BadName)
	}
	if r, _ := t.rooms.Room(c.Room); r.Private == c.On {
		return Answer{Code: OK}
	}
	return done(t.rooms.SetPrivate(t.Turn, c.Room, c.On, by))
}

// MaxSlow is the longest interval of slow mode.
const MaxSlow = id.Day

// SetSlow sets the shortest interval between two messages of one person in a room, on
// behalf of one of its operators. Zero ends slow mode. Operators are not limited by it.
type SetSlow struct {
	Session id.Session
	Token   id.Token
	Room    string
	Span    id.Duration
}

// Kind implements Command.
func (SetSlow) Kind() Kind { return KindSetSlow }

func (c SetSlow) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Int(x, &c.Span)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetSlow) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetSlow) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if c.Span < 0 || c.Span > MaxSlow {
		return refuse(BadName)
	}
	if r, _ := t.rooms.Room(c.Room); r.Slow == c.Span {
		return Answer{Code: OK}
	}
	return done(t.rooms.SetSlow(t.Turn, c.Room, c.Span, by))
}

// SetRegistered limits a room to registered users on behalf of one of its operators, or ends that.
// Others cannot enter, and those who are in it can only read.
type SetRegistered struct {
	Session id.Session
	Token   id.Token
	Room    string
	On      bool
}

// Kind implements Command.
func (SetRegistered) Kind() Kind { return KindSetRegistered }

func (c SetRegistered) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	x.Bool(&c.On)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetRegistered) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetRegistered) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	switch {
	case !ok:
		return a
	case t.rooms.Registered(c.Room) == c.On:
		return Answer{Code: OK}
	}
	return done(t.rooms.SetRegistered(t.Turn, c.Room, c.On, by))
}

// SetReadOnly makes a room one for announcements on behalf of one of its operators, or ends that.
// The other members can only read, delete what they have written, and invite.
type SetReadOnly struct {
	Session id.Session
	Token   id.Token
	Room    string
	On      bool
}

// Kind implements Command.
func (SetReadOnly) Kind() Kind { return KindSetReadOnly }

func (c SetReadOnly) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	x.Bool(&c.On)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetReadOnly) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetReadOnly) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if r, _ := t.rooms.Room(c.Room); r.ReadOnly == c.On {
		return Answer{Code: OK}
	}
	return done(t.rooms.SetReadOnly(t.Turn, c.Room, c.On, by))
}

// Invite invites somebody to a room, once. Members may invite to a public room, operators
// also to a private one. It is refused for members, for people already invited or banned,
// from muted people, and from those who may not write to the other in private.
type Invite struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
}

// Kind implements Command.
func (Invite) Kind() Kind { return KindInvite }

func (c Invite) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c Invite) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Invite) run(t *tx) Answer {
	row, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	r, _ := t.rooms.Room(c.Room)
	runs := t.Runs(c.Room, row.Identity)
	switch {
	case !runs && !t.rooms.In(c.Room, row.Identity):
		return refuse(NotInRoom)
	case !runs && r.Private:
		return refuse(NotOperator)
	case t.silenced(c.Room, row.Identity, &a):
		return a
	}
	if _, known := t.people.Get(c.Who); !known {
		return refuse(NoSuchName)
	}
	seat := room.Participant{Place: c.Room, Who: c.Who}
	if _, invited := t.rooms.Invitation(seat); invited || t.rooms.In(c.Room, c.Who) {
		return refuse(Exists)
	}
	if b, barred := t.Barred(c.Room, ban.Out, c.Who); barred {
		return Answer{Code: Barred, Refusal: &Refusal{Ban: b}}
	}
	if t.unwelcome(row.Identity, c.Who, &a) {
		return a
	}
	if limit := t.setting.Get(setting.LimitInvitations); int64(len(t.rooms.Invited(c.Room))) >= limit {
		return tooMany(limit)
	}
	if t.full() {
		return refuse(Full)
	}
	return done(t.rooms.Invite(t.Turn, seat, t.nickOf(c.Who), t.actor(row)))
}

// RoomOperator makes a member an operator of a room, or removes an operator, on behalf of
// an operator. The last one stays, and so does the last one who is fit to run the room. The lobby
// has none of its own.
type RoomOperator struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
	On      bool
}

// Kind implements Command.
func (RoomOperator) Kind() Kind { return KindRoomOperator }

func (c RoomOperator) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	x.Bool(&c.On)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c RoomOperator) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomOperator) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	seat := room.Participant{Place: c.Room, Who: c.Who}
	operators, fit := t.rooms.Operators(c.Room), t.fitToRun(c.Room)
	otherIsFit := slices.ContainsFunc(operators, func(who id.Identity) bool { return who != c.Who && fit(who) })
	after := len(operators) + 1
	withDeputy := c.On && c.Who != by.Who && t.isDeputy(c.Room, by.Who) // the new operator would end the deputy's rights
	if withDeputy {
		after++
	}
	switch limit := t.setting.Get(setting.LimitRoomOps); {
	case c.Room == room.Lobby:
		return refuse(BadName)
	case !t.rooms.In(c.Room, c.Who):
		return refuse(NotThere)
	case !c.On && t.isDeputy(c.Room, c.Who):
		return refuse(LastOperator)
	case t.rooms.Runs(seat) == c.On:
		return Answer{Code: OK}
	case c.On && int64(after) > limit:
		return tooMany(limit)
	case !c.On && (len(operators) == 1 || (fit(c.Who) && !otherIsFit)):
		return refuse(LastOperator)
	}
	if withDeputy {
		t.rooms.SetOperator(t.Turn, room.Participant{Place: c.Room, Who: by.Who}, true, by.Nick, room.Actor{})
	}
	return done(t.rooms.SetOperator(t.Turn, seat, c.On, t.nickOf(c.Who), by))
}
