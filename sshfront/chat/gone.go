package chat

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// lastOwner returns the user who had a free name last, as far as the log of the name reaches.
func lastOwner(st *fsm.State, key string) (user, bool) {
	log := st.OwnerLog().Of(key)
	if len(log) == 0 {
		return user{}, false
	}
	last := log[len(log)-1]
	_, known := st.People().Get(last.Identity) // guests are forgotten
	return user{last.Identity, last.Nick}, known
}

// leftAs reports whether a user has no name, and was.name was their last one.
func leftAs(st *fsm.State, was user) bool {
	p, _ := st.People().Get(was.id)
	return len(st.Lease().Owned(was.id)) == 0 && strings.EqualFold(p.Nick, was.name)
}

// FormerConversation returns the conversation that the user of c has had with the last owner of @NAME, if
// that name is free. It is for reading, because a message never goes to a former owner.
func FormerConversation(c Call, typed string) (place string, is bool) {
	n, err := typedName(typed)
	if err != nil || !strings.HasPrefix(typed, "@") {
		return "", false
	}
	c.View(func(st *fsm.State) {
		if was, ok := lastOwner(st, n.Key); ok && st.Lease().Name(n.Key).State == lease.Free {
			place = room.Conversation(c.Who, was.id)
			is = slices.Contains(st.Rooms().Reads(c.Who), place)
		}
	})
	return place, is
}

// nameGone is userGone for the last owner of a free name.
func nameGone(c Call, n lease.Nick) (why *lang.Phrase) {
	c.View(func(st *fsm.State) {
		if was, ok := lastOwner(st, n.Key); ok && leftAs(st, was) { // an old name must not lead to a newer one
			why = userGone(c, st, was)
		}
	})
	return why
}

// userGone says what has become of a user who has lost a name, and what would help. It returns nil
// unless the two users share a room or a conversation, where the user of c could have seen the other
// one leave.
func userGone(c Call, st *fsm.State, was user) *lang.Phrase {
	p, known := st.People().Get(was.id)
	shares, shared := sharedRoom(c, st, was.id)
	if !known || was.id == c.Who || (!shares && !slices.Contains(st.Rooms().Reads(c.Who), room.Conversation(c.Who, was.id))) {
		return nil
	}
	n, _ := nick.Parse(p.Nick)
	log := st.OwnerLog().Of(n.Key)
	switch left := dayAndClock(c, p.Wall); {
	case st.Lease().Name(n.Key).State != lease.Free:
		return lang.New("%s left at %s, and another user has the name %s now.", was.name, left, p.Nick)
	case len(log) == 0 || log[len(log)-1].Why != turn.GraceOver:
		return lang.New("%s left at %s and no longer has a name.", was.name, left)
	case shared == "":
		return lang.New("%s left at %s and has not registered. Private messages reach an absent user only after /register.", was.name, left)
	default:
		return lang.New("%s left at %s and has not registered. Private messages reach an absent user only after /register. To leave a message, mention %s in %s.",
			was.name, left, p.Nick, shared)
	}
}

// sharedRoom reports whether the user of c is in a room with another one. writable is such a room that is
// not read-only for the user, or "": the present room if it is one, and the lobby only if there is no other.
func sharedRoom(c Call, st *fsm.State, other id.Identity) (shares bool, writable string) {
	for _, name := range st.Rooms().Of(c.Who) {
		if !st.Rooms().In(name, other) {
			continue
		}
		shares = true
		r, _ := st.Rooms().Room(name)
		if (!r.ReadOnly || st.Runs(name, c.Who)) && (writable == "" || name == c.Room || (writable == room.Lobby && writable != c.Room)) {
			writable = name
		}
	}
	return shares, writable
}

// dayAndClock is clock for a time that may be days ago.
func dayAndClock(c Call, w id.Wall) string {
	if c.Clock == nil {
		return time.UnixMicro(int64(w)).UTC().Format("2006-01-02 15:04 UTC")
	}
	return c.Clock(w)
}

// refuseGone refuses a line for a user who has lost their name. otherwise is the text if userGone has none.
func refuseGone(c Call, was user, otherwise *lang.Phrase) Outcome {
	c.View(func(st *fsm.State) {
		if why := userGone(c, st, was); why != nil {
			otherwise = why
		}
	})
	return refuse(otherwise.In(c.Lang))
}
