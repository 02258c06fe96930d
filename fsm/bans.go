package fsm

import (
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/people"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// RoomKick removes somebody from a room, or withdraws an invitation, on behalf of an
// operator of the room. It is refused for operators of the cluster and in the lobby, where
// people without another room go.
type RoomKick struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
	Reason  string
}

// Kind implements Command.
func (RoomKick) Kind() Kind { return KindRoomKick }

func (c RoomKick) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Reason, ban.MaxReason)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c RoomKick) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomKick) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	seat := room.Participant{Place: c.Room, Who: c.Who}
	_, invited := t.rooms.Invitation(seat)
	switch {
	case !ok:
		return a
	case c.Room == room.Lobby:
		return refuse(BadName)
	case invited:
		return done(t.rooms.Withdraw(t.Turn, seat, t.nickOf(c.Who), by, c.Reason))
	case !t.rooms.In(c.Room, c.Who):
		return refuse(NotThere)
	case t.operator(c.Who):
		return refuse(IsOperator)
	}
	return done(t.removeFromRoom(c.Room, c.Who, turn.Kicked, by, c.Reason))
}

// removeFromRoom removes an identity from a room on behalf of another.
func (t *tx) removeFromRoom(name string, who id.Identity, why turn.Why, by room.Actor, reason string) id.Event {
	nick := t.nickOf(who)
	at := t.leaveRoom(room.Departure{
		Participant: room.Participant{Place: name, Who: who}, Nick: nick, Why: why, By: by.Who, ByNick: by.Nick, Reason: reason,
	})
	t.ensureInRoom(who, nick)
	t.notifyOffline(who, people.PutOut{Place: name, Barred: why == turn.Barred, Deleted: why == turn.RoomGone, By: by.Who, ByNick: by.Nick, Reason: reason})
	return at
}

// notifyOffline records a kick or ban, to be shown at the identity's next login. In a full
// state it does not.
func (t *tx) notifyOffline(who id.Identity, p people.PutOut) {
	p.Wall = t.Wall
	if !t.lease.Present(who) && !t.full() {
		t.people.AddNotice(t.Turn, who, p)
	}
}

// News returns the kicks and bans to show at an identity's login. It leaves out those from a room
// whose name a newer room has, because the user would take them for news of that room.
func (s *State) News(who id.Identity) []people.PutOut {
	p, _ := s.people.Get(who)
	return slices.DeleteFunc(slices.Clone(p.News), func(n people.PutOut) bool {
		r, exists := s.rooms.Room(n.Place)
		return exists && r.Wall > n.Wall
	})
}

// MaxBan is the longest time after which a ban or mute can end by itself.
const MaxBan = 3650 * id.Day

// RoomBan bans or mutes somebody in a room on behalf of an operator of the room. It
// replaces an earlier row. A banned member leaves the room. The command is refused for
// operators of the cluster and for oneself. Nobody can be banned from the lobby alone, and
// guests can only be muted.
type RoomBan struct {
	Session id.Session
	Token   id.Token
	Room    string
	What    ban.Kind
	Who     id.Identity
	For     id.Duration // zero: until somebody lifts it
	Reason  string
}

// Kind implements Command.
func (RoomBan) Kind() Kind { return KindRoomBan }

func (c RoomBan) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Byte(x, &c.What)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.Int(x, &c.For)
	wire.String(x, &c.Reason, ban.MaxReason)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c RoomBan) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomBan) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if _, known := t.people.Get(c.Who); !known {
		return refuse(NoSuchName)
	}
	b := ban.Ban{
		ID: ban.Key{Place: c.Room, Kind: c.What, Subject: string(c.Who)}, Nick: t.nickOf(c.Who),
		By: by.Who, ByNick: by.Nick, Reason: c.Reason,
	}
	switch {
	case c.Who == by.Who || ban.Network(string(c.Who)) || (c.Room == room.Lobby && c.What == ban.Out):
		return refuse(BadName)
	case c.Who.Guest() && c.What == ban.Out: // the next guest of this name is somebody else
		return refuse(NoKey)
	case t.operator(c.Who):
		return refuse(IsOperator)
	}
	at, a, ok := t.ban(b, c.For, setting.LimitRoomBans)
	if !ok || c.What == ban.Mute {
		return a
	}
	seat := room.Participant{Place: c.Room, Who: c.Who}
	_, invited := t.rooms.Invitation(seat)
	t.rooms.Uninvite(t.Turn, seat)
	switch {
	case t.rooms.In(c.Room, c.Who):
		t.removeFromRoom(c.Room, c.Who, turn.Barred, by, c.Reason)
	case invited:
		t.notifyOffline(c.Who, people.PutOut{Place: c.Room, Barred: true, By: by.Who, ByNick: by.Nick, Reason: c.Reason})
	}
	return done(at)
}

// ban adds or replaces a row, within the limit of its place.
func (t *tx) ban(b ban.Ban, span id.Duration, limit setting.Name) (id.Event, Answer, bool) {
	if (b.ID.Kind != ban.Out && b.ID.Kind != ban.Mute) || span < 0 || span > MaxBan {
		return id.Event{}, refuse(BadName), false
	}
	if _, replaces := t.bans.Get(b.ID); !replaces && int64(t.bans.Size(b.ID.Place)) >= t.setting.Get(limit) {
		return id.Event{}, tooMany(t.setting.Get(limit)), false
	}
	if b.ID.Place != "" && t.full() {
		return id.Event{}, refuse(Full), false
	}
	if span > 0 {
		b.Until = t.Now.Add(span)
	}
	at := t.bans.Put(t.Turn, b)
	return at, done(at), true
}

// RoomUnban lifts a ban or mute of RoomBan.
type RoomUnban struct {
	Session id.Session
	Token   id.Token
	Room    string
	What    ban.Kind
	Who     id.Identity
}

// Kind implements Command.
func (RoomUnban) Kind() Kind { return KindRoomUnban }

func (c RoomUnban) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Byte(x, &c.What)
	wire.String(x, &c.Who, lease.MaxIdentity)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c RoomUnban) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomUnban) run(t *tx) Answer {
	by, a, ok := t.roomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	b, there := t.bans.Get(ban.Key{Place: c.Room, Kind: c.What, Subject: string(c.Who)})
	if !there {
		return refuse(NotThere)
	}
	return done(t.bans.End(t.Turn, b, turn.ByOperator, by.Who, by.Nick))
}

// Ban bans an identity or a network from the cluster, or mutes an identity everywhere, on
// behalf of an operator. It replaces an earlier row. The sessions of a banned identity
// end. Operators cannot be banned, so that somebody can always lift a ban.
type Ban struct {
	What    ban.Kind
	Subject string      // an identity, or a network in the form of ban.Network
	For     id.Duration // zero: until somebody lifts it
	Reason  string
	By      id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (Ban) Kind() Kind { return KindBan }

func (c Ban) fields(x *wire.Coder) Command {
	wire.Byte(x, &c.What)
	wire.String(x, &c.Subject, ban.MaxSubject)
	wire.Int(x, &c.For)
	wire.String(x, &c.Reason, ban.MaxReason)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Ban) run(t *tx) Answer {
	who, network := id.Identity(c.Subject), ban.Network(c.Subject)
	if (network && c.What != ban.Out) || (!network && !room.Sound(who)) {
		return refuse(BadName)
	}
	if !network {
		is, a, ok := t.banSubject(who, c.What)
		if !ok {
			return a
		}
		who = is
	}
	b := ban.Ban{
		ID: ban.Key{Kind: c.What, Subject: string(who)}, Nick: t.nickOf(who), By: c.By, ByNick: t.nickOf(c.By), Reason: c.Reason,
	}
	_, a, ok := t.ban(b, c.For, setting.LimitBans)
	if ok && c.What == ban.Out && !network {
		t.endSessions(who, c.By)
	}
	return a
}

// banSubject returns the identity that an operator means by any of its keys, or a refusal.
// A guest can be muted but not banned, because the next connection is another identity.
func (t *tx) banSubject(who id.Identity, what ban.Kind) (id.Identity, Answer, bool) {
	_, here := t.people.Get(who)
	switch {
	case who.Guest() && what == ban.Out:
		return "", refuse(NoKey), false
	case who.Guest() && !here:
		return "", refuse(NotThere), false
	case who.Guest():
		return who, Answer{}, true
	}
	who, a, ok := t.person(who)
	if ok && t.operator(who) {
		return "", refuse(IsOperator), false
	}
	return who, a, ok
}

// endSessions ends all sessions of a banned identity. Its names are in grace.
func (t *tx) endSessions(who, by id.Identity) {
	for _, sid := range t.lease.Of(who) {
		s, _ := t.lease.Session(sid)
		t.lease.Kick(t.Turn, s, t.keep(), turn.Barred, by)
	}
}

// Unban lifts a ban or mute of Ban. Subject may be any key of the identity.
type Unban struct {
	What    ban.Kind
	Subject string
	By      id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (Unban) Kind() Kind { return KindUnban }

func (c Unban) fields(x *wire.Coder) Command {
	wire.Byte(x, &c.What)
	wire.String(x, &c.Subject, ban.MaxSubject)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Unban) run(t *tx) Answer {
	b, there := t.bans.Get(ban.Key{Kind: c.What, Subject: c.Subject})
	if !there {
		who, _, _ := t.person(id.Identity(c.Subject))
		b, there = t.bans.Get(ban.Key{Kind: c.What, Subject: string(who)})
	}
	if !there {
		return refuse(NotThere)
	}
	return done(t.bans.End(t.Turn, b, turn.ByOperator, c.By, t.nickOf(c.By)))
}
