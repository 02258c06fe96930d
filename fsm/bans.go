package fsm

import (
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/users"
	"moniker/fsm/wire"
)

// RoomKick removes a user from a room, or withdraws their invitation, on behalf of a room operator. Cluster operators
// cannot be kicked. The command is also refused in the lobby, because the lobby is the fallback for users who have no
// other room.
type RoomKick struct {
	Session id.Session
	Token   id.Token
	Room    string
	Who     id.Identity
	Reason  string
}

// Kind implements Command.
func (RoomKick) Kind() Kind { return KindRoomKick }

func (c RoomKick) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Reason, ban.MaxReason)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c RoomKick) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomKick) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	seat := room.Participant{Place: c.Room, Who: c.Who}
	_, invited := t.rooms.Invitation(seat)
	switch {
	case !ok:
		return a
	case c.Room == room.Lobby:
		return refuse(BadName)
	case invited:
		return okWithEvent(t.rooms.Withdraw(t.Turn, seat, t.lastNick(c.Who), by, c.Reason))
	case !t.rooms.In(c.Room, c.Who):
		return refuse(NotThere)
	case t.isClusterOperator(c.Who):
		return refuse(IsOperator)
	}
	return okWithEvent(t.removeFromRoom(c.Room, c.Who, turn.Kicked, by, c.Reason))
}

// removeFromRoom removes a user from a room on behalf of the given actor.
func (t *tx) removeFromRoom(name string, who id.Identity, cause turn.Cause, by room.Actor, reason string) id.Event {
	nick := t.lastNick(who)
	at := t.leaveRoom(room.Departure{
		Participant: room.Participant{Place: name, Who: who}, Nick: nick, Cause: cause, By: by.Who, ByNick: by.Nick, Reason: reason,
	})
	t.ensureInRoom(who, nick)
	t.queueOfflineNotice(who, users.RemovalNotice{Place: name, Banned: cause == turn.WasBanned, Deleted: cause == turn.RoomGone, By: by.Who, ByNick: by.Nick, Reason: reason})
	return at
}

// queueOfflineNotice records a kick or ban of an offline user, to be shown at their next login. It does nothing if
// the memory limit for user data is reached.
func (t *tx) queueOfflineNotice(who id.Identity, p users.RemovalNotice) {
	p.Wall = t.Wall
	if !t.lease.Present(who) && !t.isUserDataFull() {
		t.users.AddNotice(t.Turn, who, p)
	}
}

// RemovalNotices returns the notices of kicks and bans to show when a user logs in. If a new room has reused the name
// of a notice's room, RemovalNotices omits the notice, because it would appear to be about the new room.
func (s *State) RemovalNotices(who id.Identity) []users.RemovalNotice {
	p, _ := s.users.Get(who)
	return slices.DeleteFunc(slices.Clone(p.RemovalNotices), func(n users.RemovalNotice) bool {
		r, exists := s.rooms.Room(n.Place)
		return exists && r.Wall > n.Wall
	})
}

// MaxBan is the maximum duration of a temporary ban or mute.
const MaxBan = 3650 * id.Day

// RoomBan bans or mutes a user in a room on behalf of a room operator. It replaces an existing ban or mute of the
// same kind. A banned member is removed from the room. The target cannot be a cluster operator or the sender. In the
// lobby, and for guests, only mutes are allowed.
type RoomBan struct {
	Session id.Session
	Token   id.Token
	Room    string
	What    ban.Kind
	Who     id.Identity
	For     id.Duration // the duration; zero means until it is lifted
	Reason  string
}

// Kind implements Command.
func (RoomBan) Kind() Kind { return KindRoomBan }

func (c RoomBan) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Byte(x, &c.What)
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.Int(x, &c.For)
	wire.String(x, &c.Reason, ban.MaxReason)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c RoomBan) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomBan) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	if _, known := t.users.Get(c.Who); !known {
		return refuse(NoSuchNick)
	}
	b := ban.Ban{
		ID: ban.Key{Place: c.Room, Kind: c.What, Subject: string(c.Who)}, Nick: t.lastNick(c.Who),
		By: by.Who, ByNick: by.Nick, Reason: c.Reason,
	}
	switch {
	case c.Who == by.Who || ban.Network(string(c.Who)) || (c.Room == room.Lobby && c.What == ban.Out):
		return refuse(BadName)
	case c.Who.Guest() && c.What == ban.Out: // a ban would be useless, because a guest gets a new identity on every connection
		return refuse(NoKey)
	case t.isClusterOperator(c.Who):
		return refuse(IsOperator)
	}
	at, a, ok := t.putBan(b, c.For, setting.LimitRoomBans)
	if !ok || c.What == ban.Mute {
		return a
	}
	seat := room.Participant{Place: c.Room, Who: c.Who}
	_, invited := t.rooms.Invitation(seat)
	t.rooms.Uninvite(t.Turn, seat)
	switch {
	case t.rooms.In(c.Room, c.Who):
		t.removeFromRoom(c.Room, c.Who, turn.WasBanned, by, c.Reason)
	case invited:
		t.queueOfflineNotice(c.Who, users.RemovalNotice{Place: c.Room, Banned: true, By: by.Who, ByNick: by.Nick, Reason: c.Reason})
	}
	return okWithEvent(at)
}

// putBan adds or replaces a ban or mute. It refuses an addition if the number of bans and mutes in the place has
// reached the given limit.
func (t *tx) putBan(b ban.Ban, duration id.Duration, limit setting.Name) (id.Event, Answer, bool) {
	if (b.ID.Kind != ban.Out && b.ID.Kind != ban.Mute) || duration < 0 || duration > MaxBan {
		return id.Event{}, refuse(BadName), false
	}
	if _, replaces := t.bans.Get(b.ID); !replaces && int64(t.bans.Size(b.ID.Place)) >= t.setting.Get(limit) {
		return id.Event{}, refuseTooMany(t.setting.Get(limit)), false
	}
	if b.ID.Place != "" && t.isUserDataFull() {
		return id.Event{}, refuse(Full), false
	}
	if duration > 0 {
		b.Until = t.Now.Add(duration)
	}
	at := t.bans.Put(t.Turn, b)
	return at, okWithEvent(at), true
}

// RoomUnban lifts a ban or mute that RoomBan created.
type RoomUnban struct {
	Session id.Session
	Token   id.Token
	Room    string
	What    ban.Kind
	Who     id.Identity
}

// Kind implements Command.
func (RoomUnban) Kind() Kind { return KindRoomUnban }

func (c RoomUnban) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.Byte(x, &c.What)
	wire.String(x, &c.Who, lease.MaxIdentity)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c RoomUnban) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RoomUnban) run(t *tx) Answer {
	by, a, ok := t.authorizeRoomOperator(c.Session, c.Token, c.Room)
	if !ok {
		return a
	}
	b, exists := t.bans.Get(ban.Key{Place: c.Room, Kind: c.What, Subject: string(c.Who)})
	if !exists {
		return refuse(NotThere)
	}
	return okWithEvent(t.bans.End(t.Turn, b, turn.ByOperator, by.Who, by.Nick))
}

// Ban bans an identity or a network from the cluster, or mutes an identity everywhere, on behalf of an operator. It
// replaces an existing ban or mute of the same kind. The sessions of a banned identity end. Operators cannot be
// banned, so that they can always lift a ban.
type Ban struct {
	What    ban.Kind
	Subject string      // an identity, or a network in CIDR notation (see ban.Network)
	For     id.Duration // the duration; zero means until it is lifted
	Reason  string
	By      id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (Ban) Kind() Kind { return KindBan }

func (c Ban) serializeFields(x *wire.Coder) Command {
	wire.Byte(x, &c.What)
	wire.String(x, &c.Subject, ban.MaxSubject)
	wire.Int(x, &c.For)
	wire.String(x, &c.Reason, ban.MaxReason)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Ban) run(t *tx) Answer {
	who, network := id.Identity(c.Subject), ban.Network(c.Subject)
	if (network && c.What != ban.Out) || (!network && !room.ValidPartner(who)) {
		return refuse(BadName)
	}
	if !network {
		resolved, a, ok := t.resolveBanSubject(who, c.What)
		if !ok {
			return a
		}
		who = resolved
	}
	b := ban.Ban{
		ID: ban.Key{Kind: c.What, Subject: string(who)}, Nick: t.lastNick(who), By: c.By, ByNick: t.lastNick(c.By), Reason: c.Reason,
	}
	_, a, ok := t.putBan(b, c.For, setting.LimitBans)
	if ok && c.What == ban.Out && !network {
		t.endBannedSessions(who, c.By)
	}
	return a
}

// resolveBanSubject resolves any key of a user to the identity to ban, or returns a refusal. A guest can be muted but
// not banned, because each guest connection has a new identity.
func (t *tx) resolveBanSubject(who id.Identity, what ban.Kind) (id.Identity, Answer, bool) {
	_, known := t.users.Get(who)
	switch {
	case who.Guest() && what == ban.Out:
		return "", refuse(NoKey), false
	case who.Guest() && !known:
		return "", refuse(NotThere), false
	case who.Guest():
		return who, Answer{}, true
	}
	who, a, ok := t.resolveUser(who)
	if ok && t.isClusterOperator(who) {
		return "", refuse(IsOperator), false
	}
	return who, a, ok
}

// endBannedSessions ends all sessions of a banned identity. Its nicknames enter their grace period, and its push topic
// is revoked.
func (t *tx) endBannedSessions(who, by id.Identity) {
	for _, sid := range t.lease.SessionsOf(who) {
		s, _ := t.lease.Session(sid)
		t.lease.Kick(t.Turn, s, t.nickExpiryPeriods(), turn.WasBanned, by)
	}
	t.revokePushTopic(who)
}

// Unban lifts a ban or mute that Ban created. Subject may be any key of the identity.
type Unban struct {
	What    ban.Kind
	Subject string
	By      id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (Unban) Kind() Kind { return KindUnban }

func (c Unban) serializeFields(x *wire.Coder) Command {
	wire.Byte(x, &c.What)
	wire.String(x, &c.Subject, ban.MaxSubject)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Unban) run(t *tx) Answer {
	b, exists := t.bans.Get(ban.Key{Kind: c.What, Subject: c.Subject})
	if !exists {
		who, _, _ := t.resolveUser(id.Identity(c.Subject))
		b, exists = t.bans.Get(ban.Key{Kind: c.What, Subject: string(who)})
	}
	if !exists {
		return refuse(NotThere)
	}
	return okWithEvent(t.bans.End(t.Turn, b, turn.ByOperator, c.By, t.lastNick(c.By)))
}
