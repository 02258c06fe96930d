package fanout

import (
	"sync/atomic"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
)

// subscriberGroup identifies the sessions on a node that subscribe to the same events. The zero value stands for all
// sessions.
type subscriberGroup struct {
	kind groupKind
	name string
}

type groupKind byte

const (
	groupUser     groupKind = iota + 1 // sessions of the named identity
	groupMessages                      // sessions that show or count the messages of the named room
	groupRecords                       // commands and bots that receive all events of the named room
	groupScreen                        // terminals that view the named room, or a conversation with the named identity
	groupLogins                        // bots, which receive every login, logout and rename
)

func userGroup(who id.Identity) subscriberGroup { return subscriberGroup{groupUser, string(who)} }

// Interest says which events a session needs, besides those about its user and those for all sessions.
type Interest struct {
	Who   id.Identity
	Kind  clientkind.Kind
	Rooms []string // the rooms whose events the session reads
	Place string   // the place that a terminal views, or the only place that a command follows; may be empty
}

// groups returns the subscriber groups of a session.
func (in Interest) groups() []subscriberGroup {
	groups := append(make([]subscriberGroup, 0, 8), subscriberGroup{}, userGroup(in.Who))
	terminal := in.Kind.HasPrompt() || in.Kind == clientkind.Pipe
	for _, name := range in.Rooms {
		if terminal || in.Place == "" || in.Place == name {
			groups = append(groups, subscriberGroup{groupMessages, name})
		}
		switch {
		case terminal && in.Place == name:
			groups = append(groups, subscriberGroup{groupScreen, name})
		case in.Kind.UsesBotProtocol() || in.Place == name:
			groups = append(groups, subscriberGroup{groupRecords, name})
		}
	}
	if partner, private := chat.Partner(in.Place, in.Who); private && terminal {
		groups = append(groups, subscriberGroup{groupScreen, string(partner)})
	}
	if in.Kind.UsesBotProtocol() {
		groups = append(groups, subscriberGroup{kind: groupLogins})
	}
	return groups
}

// routeEvent returns the subscriber groups that need an event, because their sessions display it or may be changed or
// ended by it. routeEvent checks no permissions. Package delivery checks them.
func routeEvent(view func(func(*fsm.State)), e *turn.Event) []subscriberGroup {
	to := make([]subscriberGroup, 0, 4)
	if one, other, private := room.Partners(e.Place); private && e.Kind != turn.BotCalled {
		return append(to, userGroup(one), userGroup(other))
	}
	if e.Identity != "" {
		to = append(to, userGroup(e.Identity))
	}
	records, screens := subscriberGroup{groupRecords, e.Place}, subscriberGroup{groupScreen, e.Place}
	switch e.Kind {
	case turn.Said, turn.Amended, turn.Cleared, turn.RoomDeleted:
		return append(to, subscriberGroup{groupMessages, e.Place})
	case turn.Reacted, turn.TopicSet, turn.RoomHidden, turn.RoomOpened, turn.RoomSlowed, turn.RoomOperatorAdded, turn.RoomOperatorRemoved,
		turn.RoomForRegistered, turn.RoomForAll, turn.RoomReadOnly, turn.RoomWritable, turn.RoomRetained:
		return append(to, records, screens)
	case turn.Unreacted:
		return append(to, records)
	case turn.Invited, turn.Uninvited:
		return append(to, records, userGroup(e.To))
	case turn.BotCalled:
		return append(to, userGroup(e.To))
	case turn.RoomJoined, turn.RoomParted:
		if e.Cause != 0 && e.Cause != turn.RoomGone { // a kick is shown in a room of any size
			return append(to, records, screens)
		}
		return appendPresenceGroups(append(to, records), view, e)
	case turn.Granted, turn.Attached, turn.Detached, turn.Renamed:
		return appendPresenceGroups(append(to, subscriberGroup{kind: groupLogins}), view, e)
	case turn.Graced, turn.Freed, turn.Reserved:
		return appendPresenceGroups(to, view, e)
	case turn.KeyAdded: // a command may still be running under the key's previous identity
		return append(to, userGroup(id.Fingerprint(e.Key).Own()))
	case turn.Expired: // a terminal may have selected one of the expired messages
		if e.Place != "" {
			return append(to, screens)
		}
	case turn.Banned:
		if e.Identity != "" { // a network ban has no identity and goes to all sessions
			return to
		}
	case turn.ProfileChanged, turn.IgnoresChanged, turn.PresenceChanged, turn.Registered, turn.NotRegistered, turn.KeyRemoved,
		turn.Unbanned, turn.Muted, turn.Unmuted, turn.Allowed, turn.NotAllowed, turn.OperatorAdded, turn.OperatorRemoved:
		return to
	case turn.LeaderStarted, turn.NodeUp, turn.MemberAdded, turn.MemberChanged, turn.MemberRemoved, turn.TokenMade, turn.TokenSpent,
		turn.TokenRevoked, turn.LevelRaised, turn.AuditEntryBegun, turn.NickRefused, turn.NickPermitted, turn.ClosedDeleted,
		turn.DefaultSet, turn.DefaultCleared:
		return nil
	}
	return []subscriberGroup{{}}
}

// routeCache caches the route of each event in the feed, so that it is computed once for all readers. The cache is
// lock-free.
type routeCache struct {
	view func(func(*fsm.State))
	ring [16 << 10]atomic.Pointer[cachedRoute] // same capacity as a node's feed
}

type cachedRoute struct {
	cursor uint64
	groups []subscriberGroup
}

// lookup returns the route of e, which is the event after the given cursor. The caller must not modify the result.
func (r *routeCache) lookup(e *turn.Event, cursor uint64) []subscriberGroup {
	slot := &r.ring[cursor%uint64(len(r.ring))]
	known := slot.Load()
	if known == nil || known.cursor != cursor {
		known = &cachedRoute{cursor, routeEvent(r.view, e)}
		slot.Store(known)
	}
	return known.groups
}
