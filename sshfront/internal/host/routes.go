package host

import (
	"sync/atomic"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// group is the sessions of a node that have one interest. The zero group has all sessions.
type group struct {
	of   interest
	name string
}

type interest byte

const (
	ofUser     interest = iota + 1 // the sessions of the identity name
	ofMessages                     // those that show or count the messages of the room name
	ofRecords                      // the programs that get all events of the room name
	ofScreen                       // the terminals that look at the room name, or at a conversation with the identity name
	ofLogins                       // the bots, which get every login, logout and rename
)

func userGroup(who id.Identity) group { return group{ofUser, string(who)} }

// route returns the groups that show an event, or whose sessions it may change or end. What a user may see is
// decided by Access.
func route(view func(func(*fsm.State)), e *turn.Event) []group {
	to := make([]group, 0, 4)
	if one, other, private := room.Partners(e.Place); private && e.Kind != turn.BotCalled {
		return append(to, userGroup(one), userGroup(other))
	}
	if e.Identity != "" {
		to = append(to, userGroup(e.Identity))
	}
	records, screens := group{ofRecords, e.Place}, group{ofScreen, e.Place}
	switch e.Kind {
	case turn.Said, turn.Amended, turn.Cleared, turn.RoomDeleted:
		return append(to, group{ofMessages, e.Place})
	case turn.Reacted, turn.TopicSet, turn.RoomHidden, turn.RoomOpened, turn.RoomSlowed, turn.RoomGiven, turn.RoomTaken,
		turn.RoomForRegistered, turn.RoomForAll, turn.RoomReadOnly, turn.RoomWritable, turn.RoomRetained:
		return append(to, records, screens)
	case turn.Unreacted:
		return append(to, records)
	case turn.Invited, turn.Uninvited:
		return append(to, records, userGroup(e.To))
	case turn.BotCalled:
		return append(to, userGroup(e.To))
	case turn.RoomJoined, turn.RoomParted:
		if e.Why != 0 && e.Why != turn.RoomGone { // a kick is shown in a room of any size
			return append(to, records, screens)
		}
		return appendAnnounced(append(to, records), view, e)
	case turn.Granted, turn.Attached, turn.Detached, turn.Renamed:
		return appendAnnounced(append(to, group{of: ofLogins}), view, e)
	case turn.Graced, turn.Freed, turn.Reserved:
		return appendAnnounced(to, view, e)
	case turn.KeyAdded: // a command may run for the identity that the key had by itself
		return append(to, userGroup(id.Fingerprint(e.Key).Own()))
	case turn.Expired: // a terminal may have picked one of the messages
		if e.Place != "" {
			return append(to, screens)
		}
	case turn.Banned:
		if e.Identity != "" { // else it is of a network
			return to
		}
	case turn.ProfileChanged, turn.IgnoresChanged, turn.PresenceChanged, turn.Registered, turn.NotRegistered, turn.KeyRemoved,
		turn.Unbanned, turn.Muted, turn.Unmuted, turn.Allowed, turn.NotAllowed, turn.OperatorAdded, turn.OperatorRemoved:
		return to
	case turn.LeaderStarted, turn.NodeUp, turn.MemberAdded, turn.MemberChanged, turn.MemberRemoved, turn.TokenMade, turn.TokenSpent,
		turn.TokenRevoked, turn.LevelRaised, turn.ActBegun, turn.NameRefused, turn.NamePermitted, turn.ClosedDeleted:
		return nil
	}
	return []group{{}}
}

// routes keeps the route of each event in the feed, so that it is found once for all readers. It takes no lock.
type routes struct {
	view func(func(*fsm.State))
	ring [16 << 10]atomic.Pointer[routed] // as long as the feed of a node
}

type routed struct {
	cursor uint64
	groups []group
}

// of returns the route of the event after a cursor. The caller does not change it.
func (r *routes) of(e *turn.Event, cursor uint64) []group {
	slot := &r.ring[cursor%uint64(len(r.ring))]
	known := slot.Load()
	if known == nil || known.cursor != cursor {
		known = &routed{cursor, route(r.view, e)}
		slot.Store(known)
	}
	return known.groups
}
