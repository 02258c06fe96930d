package chat

import (
	"cmp"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

// lastOwner returns the most recent owner of a free nickname, if the owner log still records one.
func lastOwner(st *fsm.State, key string) (User, bool) {
	last, _ := lookup.LastOwner(st, key)
	_, known := st.Users().Get(last.Identity) // the state does not retain guests who have left
	return User{last.Identity, last.Nick}, known
}

// hasLeftUnderNick reports whether a user currently owns no nickname, and their last nickname was former.Nick.
func hasLeftUnderNick(st *fsm.State, former User) bool {
	p, _ := st.Users().Get(former.ID)
	return len(st.Lease().Owned(former.ID)) == 0 && strings.EqualFold(p.Nick, former.Nick)
}

// explainUnownedNick describes what happened to the last owner of a free nickname. It returns nil if the actor is not
// allowed to know.
func (a Actor) explainUnownedNick(n lease.Nick) (reason *lang.Phrase) {
	a.View(func(st *fsm.State) {
		if former, ok := lastOwner(st, n.Key); ok && hasLeftUnderNick(st, former) { // an old nickname must not reveal the user's newer one
			reason = a.DescribeDepartedUser(st, former)
		}
	})
	return reason
}

// DescribeDepartedUser describes what happened to a user who no longer owns a nickname, and suggests how to reach
// them. It returns nil if the actor shares no room or conversation with that user, because the actor could then not
// have seen the user leave.
func (a Actor) DescribeDepartedUser(st *fsm.State, former User) *lang.Phrase {
	p, known := st.Users().Get(former.ID)
	shares, shared := a.sharedRoom(st, former.ID)
	if !known || former.ID == a.Who || (!shares && !a.hasConversationWith(st, former.ID)) {
		return nil
	}
	n, _ := nick.Parse(p.Nick)
	log := st.OwnerLog().OfNick(n.Key)
	switch left := a.FormatDayAndTime(p.LastSeenWall); {
	case st.Lease().Nick(n.Key).State != lease.Free:
		return lang.New("%s went offline at %s, and another user has the nickname %s now.", former.Nick, left, p.Nick)
	case len(log) == 0 || log[len(log)-1].Cause != turn.GraceOver:
		return lang.New("%s went offline at %s and no longer has a nickname.", former.Nick, left)
	case shared == "":
		return lang.New("%s went offline at %s and has not registered. Direct messages reach an offline user only after /register.", former.Nick, left)
	default:
		return lang.New("%s went offline at %s and has not registered. Direct messages reach an offline user only after /register. To leave a message, mention %s in %s.",
			former.Nick, left, p.Nick, shared)
	}
}

// sharedRoom reports whether the actor shares a room with another user. It also returns a shared room that is not
// read-only for the actor, or "" if there is none. It prefers the current room, and otherwise uses the lobby only as
// a last resort.
func (a Actor) sharedRoom(st *fsm.State, other id.Identity) (shares bool, writable string) {
	for _, name := range st.Rooms().OfUser(a.Who) {
		if !st.Rooms().In(name, other) {
			continue
		}
		shares = true
		r, _ := st.Rooms().Room(name)
		if (!r.ReadOnly || st.IsRoomOperator(name, a.Who)) && (writable == "" || name == a.Room || (writable == room.Lobby && writable != a.Room)) {
			writable = name
		}
	}
	return shares, writable
}

// FormatDayAndTime formats a time that may be days ago.
func (a Actor) FormatDayAndTime(w id.Wall) string {
	if a.Clock == nil {
		return fsmtime.ToTime(w).UTC().Format("2006-01-02 15:04 UTC")
	}
	return a.Clock(w)
}

// departedUserError returns the refusal for a message to a user who no longer owns a nickname. It uses the fallback
// text if DescribeDepartedUser returns nil.
func (a Actor) departedUserError(former User, fallback *lang.Phrase) error {
	reason := fsm.Query(a.View, func(st *fsm.State) *lang.Phrase { return a.DescribeDepartedUser(st, former) })
	return &Refusal{Code: fsm.NoSuchNick, Phrase: cmp.Or(reason, fallback)}
}
