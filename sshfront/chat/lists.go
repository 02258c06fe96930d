package chat

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/record"
)

// ListedUser is an entry in a list of connected users.
type ListedUser struct {
	record.User
	Operator     bool        `json:"operator,omitempty"` // the user is an operator of the actor's room
	ConnectedFor id.Duration `json:"-"`                  // age of the nickname's oldest session
}

// Users returns a record for each of the given nicknames that is still in use. Callers pass a page of the result of
// lookup.OnlineNicks or ConnectedMembers.
func (a Actor) Users(names []lookup.Nick) []ListedUser {
	all := make([]ListedUser, 0, len(names))
	lookup.ViewInChunks(a.View, names, func(st *fsm.State, some []lookup.Nick) {
		isOperator := st.IsRoomOperatorFunc(a.Place)
		for _, listed := range some {
			n := st.Lease().Nick(listed.Key)
			if !lookup.InUse(st, n.Ownership) || n.Owner != listed.Owner {
				continue
			}
			u := ListedUser{User: record.OfNick(st, n), Operator: isOperator(n.Owner)}
			for _, sid := range st.Lease().Connections(n.Live) {
				session, _ := st.Lease().Session(sid)
				u.ConnectedFor = max(u.ConnectedFor, st.Time().Sub(session.Since))
			}
			all = append(all, u)
		}
	})
	return all
}

// Whois returns the details that the actor may see about the owner of a nickname.
func (a Actor) Whois(typed string) (p record.Whois, err error) {
	owned, err := a.ResolveOwner(typed)
	if err == nil {
		a.View(func(st *fsm.State) { p = record.WhoisOf(st, st.Lease().Nick(owned.Key), a.Who) })
	}
	return p, err
}

// WhoisByIdentity returns the details that the actor may see about an identity, under its current nickname.
func (a Actor) WhoisByIdentity(who id.Identity) (p record.Whois, err error) {
	a.View(func(st *fsm.State) {
		last, _ := st.Users().Get(who)
		if name, has := ReachableNick(st, who, last.Nick); has {
			p = record.WhoisOf(st, name, a.Who)
		} else {
			err = newRefusal(fsm.NoSuchNick, "That user has no nickname now.")
		}
	})
	return p, err
}

// RemainingNickQuota returns how many more nicknames the actor may claim under limit.names. Nicknames that are in use
// or registered count against the limit.
func (a Actor) RemainingNickQuota() (spare int) {
	a.View(func(st *fsm.State) {
		spare = int(st.Settings().Get(setting.LimitNames))
		for _, key := range st.Lease().Owned(a.Who) {
			if n := st.Lease().Nick(key); n.Registered || n.State == lease.Held {
				spare--
			}
		}
	})
	return max(0, spare)
}

// ListedRoom is an entry in the list of rooms that the actor can see.
type ListedRoom struct {
	record.Room
	Properties room.Room
	Registered bool // the room is limited to registered users
	Invited    bool // the actor is invited to the room
}

// Rooms returns the rooms that the actor can see, in byte order. It does not count unread messages.
func (a Actor) Rooms() []ListedRoom {
	var names []string
	a.View(func(st *fsm.State) {
		for _, r := range st.Rooms().Rooms() {
			names = append(names, r.Name)
		}
	})
	return a.RoomsByName(names)
}

// RoomsByName returns the rooms with the given names, omitting rooms that do not exist or that the actor cannot see.
func (a Actor) RoomsByName(names []string) (all []ListedRoom) {
	connected := lookup.CountOnlineByRoom(a.View)
	lookup.ViewInChunks(a.View, names, func(st *fsm.State, some []string) {
		for _, name := range some {
			listed, sees := record.OfRoom(st, name, a.Who)
			_, invited := InvitedBy(st, name, a.Who)
			hidden := listed.Private && !invited && isInvitedNonMember(st, name, a.Who)
			if !sees || hidden {
				continue
			}
			listed.Connected = connected[name]
			properties, _ := st.Rooms().Room(name)
			all = append(all, ListedRoom{Room: listed, Properties: properties, Registered: st.Rooms().Registered(name), Invited: invited})
		}
	})
	return all
}

// isInvitedNonMember reports whether a user is invited to a room but is neither a member nor an operator.
func isInvitedNonMember(st *fsm.State, name string, who id.Identity) bool {
	_, invited := st.Rooms().Invitation(room.Participant{Place: name, Who: who})
	return invited && !IsMemberOrOperator(st, name, who)
}

// InvitedBy returns the nickname of the user who invited the given user to a room. It returns false if there is no
// invitation, or if the invited user ignores the inviter.
func InvitedBy(st *fsm.State, name string, who id.Identity) (by string, invited bool) {
	i, invited := st.Rooms().Invitation(room.Participant{Place: name, Who: who})
	return i.Nick, invited && !st.Profiles().OfUser(who).Ignoring(i.By)
}

// CountUnread counts the unread messages in the places for which wanted returns true, or in all places if wanted is
// nil. The optional shown callback returns the last event that the caller has displayed in a place.
func (a Actor) CountUnread(shown func(place string) id.Event, wanted func(place string) bool) map[string]mention.Count {
	if wanted == nil {
		return mention.CountUnread(a.HistoryReader(), a.Nick.Display, shown)
	}
	return mention.CountUnreadIn(a.HistoryReader(), a.Nick.Display, shown, wanted)
}

// ConnectedMembers returns the nicknames of a room's connected members, sorted by key. For a large room it iterates
// over sessions instead of members.
func (a Actor) ConnectedMembers(place string) (all []lookup.Nick) {
	large := false
	a.View(func(st *fsm.State) {
		large = st.Rooms().Size(place) > lookup.MembersPerLock
		if !large {
			all = ConnectedNicksIn(st, place)
		}
	})
	if large {
		return lookup.OnlineNicks(a.View, func(st *fsm.State, n lookup.Nick) bool { return st.Rooms().In(place, n.Owner) })
	}
	return all
}

// ConnectedNicksIn returns the nicknames of a room's connected members, sorted by key. It iterates over all members.
func ConnectedNicksIn(st *fsm.State, place string) (all []lookup.Nick) {
	for _, who := range st.Rooms().Crowd(place) {
		for _, key := range st.Lease().Owned(who) {
			if lookup.InUse(st, st.Lease().Row(key)) {
				all = append(all, lookup.Nick{Key: key, Owner: who})
			}
		}
	}
	slices.SortFunc(all, func(a, b lookup.Nick) int { return cmp.Compare(a.Key, b.Key) })
	return all
}

// Bans returns the bans and mutes that apply in the actor's room, and the cluster time. It returns false if the actor
// may not list them.
func (a Actor) Bans() (all []ban.Ban, now id.Time, allowed bool) {
	a.View(func(st *fsm.State) {
		allowed = IsMemberOrOperator(st, a.Place, a.Who)
		if allowed {
			all, now = slices.Concat(bansOfRoom(st, a.Place), clusterWideMutes(st, a.Place)), st.Time()
		}
	})
	return all, now, allowed
}

// bansOfRoom returns the bans and mutes of a room.
func bansOfRoom(st *fsm.State, place string) []ban.Ban { return st.Bans().In(place) }

// clusterWideMutes returns the cluster-wide mutes that affect members of a room.
func clusterWideMutes(st *fsm.State, place string) (some []ban.Ban) {
	for _, b := range st.Bans().In("") {
		if b.ID.Kind == ban.Mute && st.Rooms().In(place, id.Identity(b.ID.Subject)) {
			some = append(some, b)
		}
	}
	return some
}
