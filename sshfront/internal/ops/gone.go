package ops

import (
	"cmp"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// lastOwner returns the user who had a free name last, as far as the log of the name reaches.
func lastOwner(st *fsm.State, key string) (User, bool) {
	last, _ := lookup.LastOwner(st, key)
	_, known := st.People().Get(last.Identity) // guests are forgotten
	return User{last.Identity, last.Nick}, known
}

// leftAs reports whether a user has no name, and was.Name was their last one.
func leftAs(st *fsm.State, was User) bool {
	p, _ := st.People().Get(was.ID)
	return len(st.Lease().Owned(was.ID)) == 0 && strings.EqualFold(p.Nick, was.Name)
}

// nameGone says what has become of the last owner of a free name. It returns nil if the actor may not know.
func (a Actor) nameGone(n lease.Nick) (why *lang.Phrase) {
	a.View(func(st *fsm.State) {
		if was, ok := lastOwner(st, n.Key); ok && leftAs(st, was) { // an old name must not lead to a newer one
			why = a.UserGone(st, was)
		}
	})
	return why
}

// UserGone says what has become of a user who has lost a name, and what would help. It returns nil
// unless the two users share a room or a conversation, where the actor could have seen the other
// one leave.
func (a Actor) UserGone(st *fsm.State, was User) *lang.Phrase {
	p, known := st.People().Get(was.ID)
	shares, shared := a.sharedRoom(st, was.ID)
	if !known || was.ID == a.Who || (!shares && !a.hasTalkedTo(st, was.ID)) {
		return nil
	}
	n, _ := nick.Parse(p.Nick)
	log := st.OwnerLog().Of(n.Key)
	switch left := a.DayAndClock(p.Wall); {
	case st.Lease().Name(n.Key).State != lease.Free:
		return lang.New("%s left at %s, and another user has the name %s now.", was.Name, left, p.Nick)
	case len(log) == 0 || log[len(log)-1].Why != turn.GraceOver:
		return lang.New("%s left at %s and no longer has a name.", was.Name, left)
	case shared == "":
		return lang.New("%s left at %s and has not registered. Private messages reach an absent user only after /register.", was.Name, left)
	default:
		return lang.New("%s left at %s and has not registered. Private messages reach an absent user only after /register. To leave a message, mention %s in %s.",
			was.Name, left, p.Nick, shared)
	}
}

// sharedRoom reports whether the actor shares a room with another user. writable is such a room that is
// not read-only for the user, or "": the present room if it is one, and the lobby only if there is no other.
func (a Actor) sharedRoom(st *fsm.State, other id.Identity) (shares bool, writable string) {
	for _, name := range st.Rooms().Of(a.Who) {
		if !st.Rooms().In(name, other) {
			continue
		}
		shares = true
		r, _ := st.Rooms().Room(name)
		if (!r.ReadOnly || st.Runs(name, a.Who)) && (writable == "" || name == a.Room || (writable == room.Lobby && writable != a.Room)) {
			writable = name
		}
	}
	return shares, writable
}

// DayAndClock formats a time that may be days ago.
func (a Actor) DayAndClock(w id.Wall) string {
	if a.Clock == nil {
		return fsmtime.ToTime(w).UTC().Format("2006-01-02 15:04 UTC")
	}
	return a.Clock(w)
}

// refuseGone refuses a message to a user who has lost their name. otherwise is the reason if UserGone has none.
func (a Actor) refuseGone(was User, otherwise *lang.Phrase) error {
	why := fsm.Query(a.View, func(st *fsm.State) *lang.Phrase { return a.UserGone(st, was) })
	return &Refusal{Code: fsm.NoSuchName, Phrase: cmp.Or(why, otherwise)}
}
