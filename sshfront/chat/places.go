package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
)

// WithPlace returns a copy of the actor with its place set to a room or conversation. It does not check access.
func (a Actor) WithPlace(place string) Actor {
	a.Place, a.PartnerNick = place, ""
	if _, private := Partner(place, a.Who); private {
		a.View(func(st *fsm.State) { a.PartnerNick = PartnerNick(st, place, a.Who) })
	} else {
		a.Room = place
	}
	return a
}

// ResolveDestination resolves a typed destination and returns a copy of the actor with that place set. The
// destination is one of the actor's rooms, with or without #, or @NAME for a conversation. If the error has the code
// NotInRoom, the place is still set.
func (a Actor) ResolveDestination(typed string) (Actor, error) {
	if name, is := strings.CutPrefix(typed, "@"); is {
		return a.ResolveConversation(name)
	}
	return a.ResolveJoinedRoom(typed)
}

// ResolveJoinedRoom parses a room name and returns a copy of the actor with that place set. It returns an error if
// the actor is not a member.
func (a Actor) ResolveJoinedRoom(typed string) (Actor, error) {
	name, err := ParseRoom(typed)
	if err != nil {
		return a, err
	}
	if !a.IsMemberOf(name) {
		return a.WithPlace(name), newRefusal(fsm.NotInRoom, "You are not in %s.", name).withHint("/rooms lists the rooms.")
	}
	return a.WithPlace(name), nil
}

// ResolveConversation returns a copy of the actor whose place is the direct conversation with the owner of a nickname.
func (a Actor) ResolveConversation(name string) (Actor, error) {
	return a.withPartner(a.ResolveRecipient(name))
}

// withPartner takes the result of a lookup, and returns a copy of the actor whose place is the conversation with that
// user.
func (a Actor) withPartner(other lease.Status, err error) (Actor, error) {
	if err == nil {
		a.Place, a.PartnerNick = room.Conversation(a.Who, other.Owner), other.Display
	}
	return a, err
}

// ResolveReadablePlace resolves a typed room name or @NAME for an operation that posts no message, and returns a copy
// of the actor with that place set. A nickname without an owner resolves to the conversation with its last owner.
func (a Actor) ResolveReadablePlace(typed string) (Actor, error) {
	if place, is := a.ConversationWithFormerOwner(typed); is {
		return a.WithPlace(place), nil
	}
	if name, is := strings.CutPrefix(typed, "@"); is {
		return a.withPartner(a.resolveOtherUser(name))
	}
	return a.ResolveJoinedRoom(typed)
}

// ConversationWithFormerOwner returns the actor's conversation with the last owner of @NAME, if that nickname is now
// free.
func (a Actor) ConversationWithFormerOwner(typed string) (place string, is bool) {
	n, err := ParseUser(typed)
	if err != nil || !strings.HasPrefix(typed, "@") {
		return "", false
	}
	a.View(func(st *fsm.State) {
		if was, ok := lastOwner(st, n.Key); ok && st.Lease().Nick(n.Key).State == lease.Free {
			place = room.Conversation(a.Who, was.ID)
			is = a.hasConversationWith(st, was.ID)
		}
	})
	return place, is
}

// hasConversationWith reports whether the state has a conversation of the actor with another user.
func (a Actor) hasConversationWith(st *fsm.State, other id.Identity) bool {
	return slices.Contains(st.Rooms().Reads(a.Who), room.Conversation(a.Who, other))
}

// PlaceTitle returns the display name of the actor's place, such as "#ops" or "@bob".
func (a Actor) PlaceTitle() string {
	if a.PartnerNick != "" {
		return "@" + a.PartnerNick
	}
	return a.Place
}

// RoomProperties returns the properties of the actor's room as stored in the state. The result is zero if there is no
// such room.
func (a Actor) RoomProperties() (r room.Room) {
	a.View(func(st *fsm.State) { r, _ = st.Rooms().Room(a.Place) })
	return r
}

// CheckPlaceIsRoom returns an error if the actor's place is a direct conversation rather than a room.
func (a Actor) CheckPlaceIsRoom() error {
	if a.PartnerNick == "" {
		return nil
	}
	return newRefusal(fsm.BadValue, "That works only in rooms, and this is a DM. /query goes back to %s.", a.Room)
}

// CheckOperator returns an error unless the actor is an operator of their current room.
func (a Actor) CheckOperator() error {
	operator := fsm.Query(a.View, func(st *fsm.State) bool { return st.IsRoomOperator(a.Place, a.Who) })
	if err := a.CheckPlaceIsRoom(); err != nil || operator {
		return err
	}
	return newRefusal(fsm.NotOperator, "Only moderators can do that. %s", a.DescribeOperators())
}

// Partner returns the other identity in a direct conversation. It returns false for a room.
func Partner(place string, who id.Identity) (id.Identity, bool) {
	a, b, private := room.Partners(place)
	if a == who {
		a = b
	}
	return a, private
}

// PartnerNick returns the current nickname of the other user in a direct conversation. It returns "" for a room, or
// if that user no longer has a nickname.
func PartnerNick(st *fsm.State, place string, who id.Identity) string {
	other, private := Partner(place, who)
	if !private {
		return ""
	}
	p, _ := st.Users().Get(other)
	n, _ := ReachableNick(st, other, p.Nick)
	return n.Display
}

// IsMemberOrOperator reports whether a user is a member or an operator of a room, and so may list its members and
// bans.
func IsMemberOrOperator(st *fsm.State, room string, who id.Identity) bool {
	return st.Rooms().In(room, who) || st.IsRoomOperator(room, who)
}

// IsMemberOf reports whether the actor is a member of a room. The screen may still show a room from which the actor was
// removed.
func (a Actor) IsMemberOf(name string) bool {
	return fsm.Query(a.View, func(st *fsm.State) bool { return st.Rooms().In(name, a.Who) })
}
