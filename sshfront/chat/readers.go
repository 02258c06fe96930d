package chat

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/record"
)

// RoomReaders returns the members of a room and the users who may enter it while it is private, sorted by nickname. A
// cluster operator is listed only as a member or with an invitation. RoomReaders checks no permissions.
func RoomReaders(view lookup.View, place string) []record.Reader {
	users := fsm.Query(view, func(st *fsm.State) []id.Identity { return membersAndInvitees(st, place) })
	all := make([]record.Reader, 0, len(users))
	lookup.ViewInChunks(view, users, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if status := readerStatus(st, place, who); status != "" {
				name := latestNick(st, who)
				_, isBot := st.Bots().Get(who)
				all = append(all, record.Reader{Nick: name, Label: DisambiguateNick(st, who, name), Owner: who, Status: status, Bot: isBot})
			}
		}
	})
	uses := map[string]int{}
	for _, r := range all {
		uses[r.Label]++
	}
	for i, r := range all {
		if uses[r.Label] > 1 || r.Nick == "" { // several users can have had a nickname that is free now
			all[i].Label = strings.TrimSpace(nickWithKey(r.Nick, r.Owner))
		}
	}
	slices.SortFunc(all, func(a, b record.Reader) int {
		return cmp.Or(cmp.Compare(strings.ToLower(a.Nick), strings.ToLower(b.Nick)), cmp.Compare(a.Owner, b.Owner))
	})
	return all
}

// PrivateRoomReaders returns the readers of a room, including users whom the actor ignores. It returns nil unless the
// room is private and the actor is a member.
func (a Actor) PrivateRoomReaders(place string) []record.Reader {
	allowed := fsm.Query(a.View, func(st *fsm.State) bool {
		r, _ := st.Rooms().Room(place)
		return r.Private && st.Rooms().In(place, a.Who)
	})
	if !allowed {
		return nil
	}
	return RoomReaders(a.View, place)
}

func membersAndInvitees(st *fsm.State, place string) []id.Identity {
	return slices.Concat(st.Rooms().Crowd(place), invitees(st, place))
}

// invitees returns the non-members who may enter a room while it is private. They include the last room operator, if
// that user has left without a successor.
func invitees(st *fsm.State, place string) []id.Identity {
	all := st.Rooms().Invited(place)
	if r, _ := st.Rooms().Room(place); r.Awaits != "" && !slices.Contains(all, r.Awaits) {
		return append(slices.Clone(all), r.Awaits)
	}
	return all
}

// readerStatus returns a user's record.Reader status in a room, or "" if the user is neither a member nor invited.
// Obstacles that users can remove themselves, such as limit.rooms or /registered, do not count.
func readerStatus(st *fsm.State, place string, who id.Identity) string {
	member := st.Rooms().In(place, who)
	_, banned := st.ApplicableBan(place, ban.Out, who)
	// a session continues after the rules for logins have become stricter
	lockedOut := (st.Unlisted(who) || st.Unregistered(who)) && len(st.Lease().SessionsOf(who)) == 0
	switch {
	case !member && !slices.Contains(invitees(st, place), who):
		return ""
	case banned || lockedOut:
		return record.ReaderLocked
	case !member:
		return record.ReaderInvited
	case lookup.Connected(st, who):
		return record.ReaderConnected
	}
	return record.ReaderOffline
}

// latestNick returns a nickname under which a user is connected, or else the nickname that the user had last.
func latestNick(st *fsm.State, who id.Identity) string {
	for _, key := range st.Lease().Owned(who) {
		if n := st.Lease().Row(key); lookup.InUse(st, n) {
			return n.Display
		}
	}
	p, _ := st.Users().Get(who)
	return p.Nick
}
