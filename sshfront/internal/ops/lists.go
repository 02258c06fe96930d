package ops

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/record"
)

// MembersPerLock is how many users or rooms are visited under one hold of the state's lock.
const MembersPerLock = 500

// ViewInParts calls f with a part of a long list at a time, each time under a lock of its own.
func ViewInParts[T any](view online.View, all []T, f func(st *fsm.State, some []T)) {
	for some := range slices.Chunk(all, MembersPerLock) {
		view(func(st *fsm.State) { f(st, some) })
	}
}

// ListedUser is a name that is in use.
type ListedUser struct {
	record.User
	Operator     bool        `json:"operator,omitempty"` // of the actor's room
	ConnectedFor id.Duration `json:"-"`                  // the age of its oldest session
}

// Users returns the records of those names that are still in use. The caller takes a page of the names of online.Names or
// ConnectedTo.
func (a Actor) Users(names []online.Name) []ListedUser {
	all := make([]ListedUser, 0, len(names))
	ViewInParts(a.View, names, func(st *fsm.State, some []online.Name) {
		runs := st.RunsFunc(a.Place)
		for _, listed := range some {
			n := st.Lease().Name(listed.Key)
			if !online.InUse(st, n.Name) || n.Owner != listed.Owner {
				continue
			}
			u := ListedUser{User: record.OfName(st, n), Operator: runs(n.Owner)}
			for _, session := range st.Lease().Connections(n.Live) {
				row, _ := st.Lease().Session(session)
				u.ConnectedFor = max(u.ConnectedFor, st.Time().Sub(row.Since))
			}
			all = append(all, u)
		}
	})
	return all
}

// Whois returns what the actor may know about the owner of a name.
func (a Actor) Whois(typed string) (p record.Person, err error) {
	owned, err := a.Owner(typed)
	if err == nil {
		a.View(func(st *fsm.State) { p = record.OfPerson(st, st.Lease().Name(owned.Key), a.Who) })
	}
	return p, err
}

// WhoisOwner returns what the actor may know about an identity, under its present name.
func (a Actor) WhoisOwner(who id.Identity) (p record.Person, err error) {
	a.View(func(st *fsm.State) {
		last, _ := st.People().Get(who)
		if name, has := NameOf(st, who, last.Nick); has {
			p = record.OfPerson(st, name, a.Who)
		} else {
			err = refuse(fsm.NoSuchName, "That user has no name now.")
		}
	})
	return p, err
}

// SpareNames returns how many more names limit.names allows the actor, beside those that are in use or registered.
func (a Actor) SpareNames() (spare int) {
	a.View(func(st *fsm.State) {
		spare = int(st.Settings().Get(setting.LimitNames))
		for _, key := range st.Lease().Owned(a.Who) {
			if n := st.Lease().Name(key); n.Registered || n.State == lease.Held {
				spare--
			}
		}
	})
	return max(0, spare)
}

// ListedRoom is a room that the actor may know of.
type ListedRoom struct {
	record.Room
	Row        room.Room
	Registered bool // it is for registered users
	Invited    bool // the actor has an invitation to it
}

// Rooms returns the rooms that the actor may know of, in byte order. It does not count unread messages.
func (a Actor) Rooms() []ListedRoom {
	var names []string
	a.View(func(st *fsm.State) {
		for _, r := range st.Rooms().Rooms() {
			names = append(names, r.Name)
		}
	})
	return a.RoomsNamed(names)
}

// RoomsNamed returns those of some rooms that exist, and that the actor may know of.
func (a Actor) RoomsNamed(names []string) (all []ListedRoom) {
	connected := online.ByRoom(a.View)
	ViewInParts(a.View, names, func(st *fsm.State, some []string) {
		for _, name := range some {
			listed, sees := record.OfRoom(st, name, a.Who)
			_, invited := Invitation(st, name, a.Who)
			hidden := listed.Private && !invited && onlyInvited(st, name, a.Who)
			if !sees || hidden {
				continue
			}
			listed.Connected = connected[name]
			row, _ := st.Rooms().Room(name)
			all = append(all, ListedRoom{Room: listed, Row: row, Registered: st.Rooms().Registered(name), Invited: invited})
		}
	})
	return all
}

// Heir returns the person with whom a user can share a room that no other operator with access runs. That is the longest
// other member who has a key and access, and is neither muted nor a bot. It is empty if there is none, or if the user
// is not the room's only operator.
func Heir(st *fsm.State, name string, operator id.Identity) id.Identity {
	otherWithAccess := func(who id.Identity) bool { return who != operator && !st.Unlisted(who) }
	operators := st.Rooms().Operators(name)
	if !slices.Contains(operators, operator) || slices.ContainsFunc(operators, otherWithAccess) {
		return ""
	}
	heir, _ := st.Rooms().Longest(name, func(who id.Identity) bool {
		_, isBot := st.Bots().Get(who)
		_, muted := st.Barred(name, ban.Mute, who)
		return otherWithAccess(who) && !who.Guest() && !isBot && !muted
	})
	return heir
}

// onlyInvited reports whether a user has an invitation to a room, and no other right to know of it.
func onlyInvited(st *fsm.State, name string, who id.Identity) bool {
	_, invited := st.Rooms().Invitation(room.Participant{Place: name, Who: who})
	return invited && !Inside(st, name, who)
}

// Invitation returns the name of the user who has invited another one to a room. It reports false if there is no
// invitation, or if the invited user ignores its sender.
func Invitation(st *fsm.State, name string, who id.Identity) (by string, invited bool) {
	i, invited := st.Rooms().Invitation(room.Participant{Place: name, Who: who})
	return i.Nick, invited && !st.Profiles().Of(who).Ignoring(i.By)
}

// Unread counts the unread messages in the wanted places, or in all if wanted is nil. shown returns up to which event the
// caller has shown a place, and may be nil.
func (a Actor) Unread(shown func(place string) id.Event, wanted func(place string) bool) map[string]mention.Count {
	if wanted == nil {
		return mention.Counts(a.past(), a.Nick.Display, shown)
	}
	return mention.CountsIn(a.past(), a.Nick.Display, shown, wanted)
}

// ConnectedTo returns the names that are in use in a room, in the order of their keys. For a large room it
// visits the sessions and not the members.
func (a Actor) ConnectedTo(place string) (all []online.Name) {
	large := false
	a.View(func(st *fsm.State) {
		large = st.Rooms().Size(place) > MembersPerLock
		if !large {
			all = NamesIn(st, place)
		}
	})
	if large {
		return online.Names(a.View, func(st *fsm.State, n online.Name) bool { return st.Rooms().In(place, n.Owner) })
	}
	return all
}

// NamesIn returns the names that are in use in a room, in the order of their keys. It visits all members.
func NamesIn(st *fsm.State, place string) (all []online.Name) {
	for _, who := range st.Rooms().Crowd(place) {
		for _, key := range st.Lease().Owned(who) {
			if online.InUse(st, st.Lease().Row(key)) {
				all = append(all, online.Name{Key: key, Owner: who})
			}
		}
	}
	slices.SortFunc(all, func(a, b online.Name) int { return cmp.Compare(a.Key, b.Key) })
	return all
}

// Bans returns the bans and mutes that hold in the user's room, and the cluster time. It reports false if the
// user may not list them.
func (a Actor) Bans() (all []ban.Ban, now id.Time, allowed bool) {
	a.View(func(st *fsm.State) {
		allowed = Inside(st, a.Place, a.Who)
		if allowed {
			all, now = slices.Concat(bansOfRoom(st, a.Place), mutedEverywhere(st, a.Place)), st.Time()
		}
	})
	return all, now, allowed
}

// bansOfRoom returns the bans and mutes of a room.
func bansOfRoom(st *fsm.State, place string) []ban.Ban { return st.Bans().In(place) }

// mutedEverywhere returns the mutes of the whole cluster that concern members of a room.
func mutedEverywhere(st *fsm.State, place string) (some []ban.Ban) {
	for _, b := range st.Bans().In("") {
		if b.ID.Kind == ban.Mute && st.Rooms().In(place, id.Identity(b.ID.Subject)) {
			some = append(some, b)
		}
	}
	return some
}
