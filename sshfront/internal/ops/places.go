package ops

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
)

// In returns the actor in a room or a conversation, whether or not they may read it.
func (a Actor) In(place string) Actor {
	a.Place, a.With = place, ""
	if _, private := Partner(place, a.Who); private {
		a.View(func(st *fsm.State) { a.With = With(st, place, a.Who) })
	} else {
		a.Room = place
	}
	return a
}

// PlaceToWrite returns the actor in a place that they name: a room of theirs with # or without, or the conversation
// with @NAME. With the code NotInRoom, the result still has the name of the room.
func (a Actor) PlaceToWrite(typed string) (Actor, error) {
	if name, is := strings.CutPrefix(typed, "@"); is {
		return a.Conversation(name)
	}
	return a.OwnRoom(typed)
}

// OwnRoom returns the actor in a room of theirs that they name.
func (a Actor) OwnRoom(typed string) (Actor, error) {
	name, err := ParseRoom(typed)
	if err != nil {
		return a, err
	}
	if !a.IsIn(name) {
		return a.In(name), refuse(fsm.NotInRoom, "You are not in %s.", name).hint("/rooms lists the rooms.")
	}
	return a.In(name), nil
}

// Conversation returns the actor in their conversation with the owner of a name.
func (a Actor) Conversation(name string) (Actor, error) {
	other, err := a.Recipient(name)
	if err == nil {
		a.Place, a.With = room.Conversation(a.Who, other.Owner), other.Display
	}
	return a, err
}

// PlaceToRead takes the same words as PlaceToWrite, for an operation that writes no new message. A name without an owner
// means the conversation with its last owner.
func (a Actor) PlaceToRead(typed string) (Actor, error) {
	if place, is := a.FormerConversation(typed); is {
		return a.In(place), nil
	}
	a.Screen = Screen{} // no text is sent, so no audience is in doubt
	return a.PlaceToWrite(typed)
}

// FormerConversation returns the conversation that the actor has had with the last owner of @NAME, if that name is free.
func (a Actor) FormerConversation(typed string) (place string, is bool) {
	n, err := ParseUser(typed)
	if err != nil || !strings.HasPrefix(typed, "@") {
		return "", false
	}
	a.View(func(st *fsm.State) {
		if was, ok := lastOwner(st, n.Key); ok && st.Lease().Name(n.Key).State == lease.Free {
			place = room.Conversation(a.Who, was.ID)
			is = a.hasTalkedTo(st, was.ID)
		}
	})
	return place, is
}

// hasTalkedTo reports whether the state has a conversation of the actor with another user.
func (a Actor) hasTalkedTo(st *fsm.State, other id.Identity) bool {
	return slices.Contains(st.Rooms().Reads(a.Who), room.Conversation(a.Who, other))
}

// Title returns the actor's place as users name it.
func (a Actor) Title() string {
	if a.With != "" {
		return "@" + a.With
	}
	return a.Place
}

// RoomRow returns what the state has about the actor's room. It is zero if there is no such room.
func (a Actor) RoomRow() (r room.Room) {
	a.View(func(st *fsm.State) { r, _ = st.Rooms().Room(a.Place) })
	return r
}

// CheckInRoom refuses an operation for rooms in a conversation.
func (a Actor) CheckInRoom() error {
	if a.With == "" {
		return nil
	}
	return refuse(fsm.BadValue, "That works only in rooms, and this is a private conversation. /query goes back to %s.", a.Room)
}

// CheckOperator refuses an actor who is no operator of their room.
func (a Actor) CheckOperator() error {
	operator := fsm.Query(a.View, func(st *fsm.State) bool { return st.Runs(a.Place, a.Who) })
	if err := a.CheckInRoom(); err != nil || operator {
		return err
	}
	return refuse(fsm.NotOperator, "Only operators can do that. %s", a.Operators())
}

// Partner returns the other identity in a private conversation, and false for a room.
func Partner(place string, who id.Identity) (id.Identity, bool) {
	a, b, private := room.Partners(place)
	if a == who {
		a = b
	}
	return a, private
}

// With returns the present name of the other user in a private conversation. It returns "" for a
// room, and if that user has no name any more.
func With(st *fsm.State, place string, who id.Identity) string {
	other, private := Partner(place, who)
	if !private {
		return ""
	}
	p, _ := st.People().Get(other)
	n, _ := NameOf(st, other, p.Nick)
	return n.Display
}

// Inside reports whether a user may learn who is in a room and who is kept out: as a member, or as an operator.
func Inside(st *fsm.State, room string, who id.Identity) bool {
	return st.Rooms().In(room, who) || st.Runs(room, who)
}

// IsIn reports whether the user is in a room. A room on the user's screen may be one from
// which the user was removed.
func (a Actor) IsIn(name string) bool {
	return fsm.Query(a.View, func(st *fsm.State) bool { return st.Rooms().In(name, a.Who) })
}

// Joined returns the event by which a user joined a room. It is zero if they are not in it.
func Joined(st *fsm.State, place string, who id.Identity) id.Event {
	m, _ := st.Rooms().Member(room.Participant{Place: place, Who: who})
	return m.Since
}
