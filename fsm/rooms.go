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

// Join adds the session's user to a room. If the room does not exist, Join creates it and makes the user its
// operator. Join is refused if the user is banned from the room, if the room is private and the user is not invited,
// or if a new room's name looks like an existing one.
type Join struct {
	Session   id.Session
	Token     id.Token
	Room      string
	Skeletons [2]string // the skeletons of the room name, used to detect look-alikes (see lease.Nick)
}

// Part removes the session's user from a room. When the last member leaves, the room and its messages are deleted.
// The lobby and default rooms remain.
type Part struct {
	Session id.Session
	Token   id.Token
	Room    string
}

// Kind implements Command.
func (Join) Kind() Kind { return KindJoin }

func (c Join) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	room.SerializeSkeletons(x, &c.Skeletons)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c Join) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

// Kind implements Command.
func (Part) Kind() Kind { return KindPart }

func (c Part) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c Part) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Join) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if !isValidRoomName(c.Room, c.Skeletons) {
		return refuse(BadName)
	}
	if t.rooms.In(c.Room, s.Identity) {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitRooms); int64(len(t.rooms.OfUser(s.Identity))) >= limit {
		return refuseTooMany(limit)
	}
	if a, ok := t.checkRoomAccess(c.Room, s.Identity); !ok {
		return a
	}
	if a, ok := t.checkSpaceForRoom(c.Room, c.Skeletons, s.Identity); !ok {
		return a
	}
	return okWithEvent(t.enterRoom(room.Participant{Place: c.Room, Who: s.Identity}, c.Skeletons, t.lease.Row(s.Nick).Display))
}

func isValidRoomName(name string, skeletons [2]string) bool {
	return room.Valid(name) && skeletons[0] != "" && skeletons[1] != ""
}

// checkSpaceForRoom reports whether a room exists or can be created, and the user data limit allows more rows. It
// returns the refusal if not.
func (t *tx) checkSpaceForRoom(name string, skeletons [2]string, who id.Identity) (Answer, bool) {
	if _, exists := t.rooms.Room(name); !exists {
		if other, alike := t.rooms.Alike(skeletons); alike {
			return t.refuseLookAlikeRoom(other, who), false
		}
		if limit := t.setting.Get(setting.LimitAllRooms); int64(t.rooms.Len()) >= limit {
			return refuseTooMany(limit), false
		}
	}
	if t.isUserDataFull() {
		return refuse(Full), false
	}
	return Answer{}, true
}

// refuseLookAlikeRoom returns the refusal for a room name that looks like an existing one. The refusal names the
// existing room only if the user can see it.
func (t *tx) refuseLookAlikeRoom(other string, who id.Identity) Answer {
	if !t.CanSee(other, who) {
		other = ""
	}
	return Answer{Code: Alike, Refusal: &Refusal{Room: other}}
}

// enterRoom adds a user to a room and marks earlier messages as read. skeletons holds the skeletons of the room's
// name, and is used only if the room is new. If the user was the room's last operator and had no successor, the user
// becomes its operator again.
func (t *tx) enterRoom(seat room.Participant, skeletons [2]string, nick string) id.Event {
	_, existed := t.rooms.Room(seat.Place)
	at := t.rooms.Join(t.Turn, room.Member{Participant: seat}, skeletons, nick)
	if !existed && t.meta.level >= 3 {
		t.rooms.SetMade(t.Turn, seat.Place, at)
	}
	if t.wasLastRoomOperator(seat.Place, seat.Who) {
		t.rooms.SetOperator(t.Turn, seat, true, nick, room.Actor{})
	}
	t.rooms.AdvanceReadPosition(t.Turn, room.Read{Participant: seat, At: at})
	return at
}

func (c Part) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if !t.rooms.In(c.Room, s.Identity) {
		return refuse(NotInRoom)
	}
	return okWithEvent(t.leaveRoom(room.Departure{Participant: room.Participant{Place: c.Room, Who: s.Identity}, Nick: t.lease.Row(s.Nick).Display}))
}

// PartSafely removes the session's user from a room, unless that would delete the room's messages. The refusal lets
// the caller ask the last member for confirmation before it proposes Part.
type PartSafely Part

// Kind implements Command.
func (PartSafely) Kind() Kind { return KindPartSafely }

func (c PartSafely) serializeFields(x *wire.Coder) Command {
	return PartSafely(Part(c).serializeFields(x).(Part))
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c PartSafely) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c PartSafely) run(t *tx) Answer {
	if s, _, ok := t.checkFencingToken(c.Session, c.Token); ok && t.PartDeletes(c.Room, s.Identity) > 0 {
		return refuse(InUse)
	}
	return Part(c).run(t)
}

// leaveRoom removes a user from a room, which may delete the room.
func (t *tx) leaveRoom(d room.Departure) id.Event {
	r, _ := t.rooms.Room(d.Place)
	at, deleted := t.rooms.PartTo(t.Turn, d, t.eligibleSuccessorFilter(d.Participant))
	t.profiles.SetNotify(t.Turn, d.Who, d.Place, profile.NotifyAll)
	if deleted {
		t.deleteRoomData(r, at)
	}
	return at
}

// deleteRoomData deletes the bans and in-memory messages of a room that was deleted at the given event. The archives
// normally retain the messages. They erase them if the room had its own retention period, because that period cannot be
// enforced once the room is gone.
func (t *tx) deleteRoomData(r room.Room, at id.Event) {
	t.history.Drop(t.Turn, r.Name)
	t.bans.Drop(t.Turn, r.Name)
	if r.Retention > 0 {
		t.emitExpiry(Watermark{Place: r.Name, Made: r.Made, Through: at})
	}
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

func (c SetTopic) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Text, room.MaxTopic)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetTopic) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetTopic) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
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
		t.markTextErased()
	}
	return okWithEvent(t.rooms.SetTopic(t.Turn, c.Room, c.Text, by))
}

// SetPrivate makes a room private or public on behalf of a room operator. A private room is hidden from ordinary
// users unless they are members or invited. The lobby and default rooms are always public.
type SetPrivate struct {
	Session id.Session
	Token   id.Token
	Room    string
	On      bool
}

// Kind implements Command.
func (SetPrivate) Kind() Kind { return KindSetPrivate }

func (c SetPrivate) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	x.Bool(&c.On)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetPrivate) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetPrivate) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	r, _ := t.rooms.Room(c.Room)
	if c.Room == room.Lobby || (r.Default && c.On) {
		return refuse(BadName)
	}
	if r.Private == c.On {
		return Answer{Code: OK}
	}
	return okWithEvent(t.rooms.SetPrivate(t.Turn, c.Room, c.On, by))
}

// MaxSlow is the longest interval of slow mode.
const MaxSlow = id.Day

// SetSlow sets the minimum interval between two messages from the same user in a room, on behalf of a room operator.
// Zero disables slow mode. Operators are exempt.
type SetSlow struct {
	Session id.Session
	Token   id.Token
	Room    string
	Span    id.Duration
}

// Kind implements Command.
func (SetSlow) Kind() Kind { return KindSetSlow }

func (c SetSlow) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Int(x, &c.Span)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetSlow) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetSlow) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if c.Span < 0 || c.Span > MaxSlow {
		return refuse(BadName)
	}
	if r, _ := t.rooms.Room(c.Room); r.Slow == c.Span {
		return Answer{Code: OK}
	}
	return okWithEvent(t.rooms.SetSlow(t.Turn, c.Room, c.Span, by))
}

// SetRegistered sets whether a room is restricted to registered users, on behalf of a room operator. Unregistered
// users cannot join a restricted room. If they are already members, they can only read.
type SetRegistered struct {
	Session id.Session
	Token   id.Token
	Room    string
	On      bool
}

// Kind implements Command.
func (SetRegistered) Kind() Kind { return KindSetRegistered }

func (c SetRegistered) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	x.Bool(&c.On)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetRegistered) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetRegistered) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	switch {
	case !ok:
		return a
	case t.rooms.Registered(c.Room) == c.On:
		return Answer{Code: OK}
	}
	return okWithEvent(t.rooms.SetRegistered(t.Turn, c.Room, c.On, by))
}

// SetReadOnly sets whether a room is read-only, on behalf of a room operator. In a read-only room, members who are
// not operators can only read, delete their own messages and invite users.
type SetReadOnly struct {
	Session id.Session
	Token   id.Token
	Room    string
	On      bool
}

// Kind implements Command.
func (SetReadOnly) Kind() Kind { return KindSetReadOnly }

func (c SetReadOnly) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	x.Bool(&c.On)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetReadOnly) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetReadOnly) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if r, _ := t.rooms.Room(c.Room); r.ReadOnly == c.On {
		return Answer{Code: OK}
	}
	return okWithEvent(t.rooms.SetReadOnly(t.Turn, c.Room, c.On, by))
}

// Invite gives a user a one-time invitation to a room. Any member may invite to a public room, but only operators may
// invite to a private room. The command is refused if the invitee is already a member, already invited or banned. It
// is also refused if the sender is muted or may not send direct messages to the invitee.
type Invite struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
}

// Kind implements Command.
func (Invite) Kind() Kind { return KindInvite }

func (c Invite) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c Invite) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Invite) run(t *tx) Answer {
	row, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	r, _ := t.rooms.Room(c.Room)
	isOperator := t.IsRoomOperator(c.Room, row.Identity)
	switch {
	case !isOperator && !t.rooms.In(c.Room, row.Identity):
		return refuse(NotInRoom)
	case !isOperator && r.Private:
		return refuse(NotOperator)
	case t.isMutedOrUnregistered(c.Room, row.Identity, &a):
		return a
	}
	if _, known := t.users.Get(c.Who); !known {
		return refuse(NoSuchNick)
	}
	seat := room.Participant{Place: c.Room, Who: c.Who}
	if _, invited := t.rooms.Invitation(seat); invited || t.rooms.In(c.Room, c.Who) {
		return refuse(Exists)
	}
	if b, banned := t.ApplicableBan(c.Room, ban.Out, c.Who); banned {
		return Answer{Code: Banned, Refusal: &Refusal{Ban: b}}
	}
	if t.isDirectMessageDenied(row.Identity, c.Who, &a) {
		return a
	}
	if limit := t.setting.Get(setting.LimitInvitations); int64(len(t.rooms.Invited(c.Room))) >= limit {
		return refuseTooMany(limit)
	}
	if t.isUserDataFull() {
		return refuse(Full)
	}
	return okWithEvent(t.rooms.Invite(t.Turn, seat, t.lastNick(c.Who), t.sessionActor(row)))
}

// RoomOperator grants or revokes a member's room operator status, on behalf of a room operator. It refuses a
// revocation that would leave the room with no operator, or only with operators who are muted or locked out by the
// allowlist. The lobby has no room operators of its own, and a default room needs none.
type RoomOperator struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
	On      bool
}

// Kind implements Command.
func (RoomOperator) Kind() Kind { return KindRoomOperator }

func (c RoomOperator) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	x.Bool(&c.On)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c RoomOperator) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomOperator) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	seat := room.Participant{Place: c.Room, Who: c.Who}
	operators, eligible := t.rooms.Operators(c.Room), t.eligibleOperatorFilter(c.Room)
	otherIsEligible := slices.ContainsFunc(operators, func(who id.Identity) bool { return who != c.Who && eligible(who) })
	r, _ := t.rooms.Room(c.Room)
	newCount := len(operators) + 1
	// an acting operator who appoints another member is promoted too, because the appointment ends the acting role
	promoteActing := c.On && c.Who != by.Who && t.isActingOperator(c.Room, by.Who)
	if promoteActing {
		newCount++
	}
	switch limit := t.setting.Get(setting.LimitRoomOps); {
	case c.Room == room.Lobby:
		return refuse(BadName)
	case !t.rooms.In(c.Room, c.Who):
		return refuse(NotThere)
	case !c.On && t.isActingOperator(c.Room, c.Who):
		return refuse(LastOperator)
	case t.rooms.IsOperator(seat) == c.On:
		return Answer{Code: OK}
	case c.On && int64(newCount) > limit:
		return refuseTooMany(limit)
	case !c.On && !r.Permanent() && (len(operators) == 1 || (eligible(c.Who) && !otherIsEligible)):
		return refuse(LastOperator)
	}
	if promoteActing {
		t.rooms.SetOperator(t.Turn, room.Participant{Place: c.Room, Who: by.Who}, true, by.Nick, room.Actor{})
	}
	return okWithEvent(t.rooms.SetOperator(t.Turn, seat, c.On, t.lastNick(c.Who), by))
}
