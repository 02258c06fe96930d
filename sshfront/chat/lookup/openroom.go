package lookup

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
)

// IsOpenTo reports whether a room is open, and neither a ban nor a missing registration keeps a user out of it. Such a
// user could join it, so reading it without joining reveals nothing to them.
func IsOpenTo(st *fsm.State, name string, who id.Identity) bool {
	r, exists := st.Rooms().Room(name)
	_, banned := st.ApplicableBan(name, ban.Out, who)
	lacksRegistration := st.Rooms().Registered(name) && !HasRegisteredNick(st, who) && !st.IsOperator(who)
	return exists && !r.Private && !banned && !lacksRegistration
}

// HasRegisteredNick reports whether a user owns a registered or team nickname.
func HasRegisteredNick(st *fsm.State, who id.Identity) bool {
	return slices.ContainsFunc(st.Lease().Owned(who), func(key string) bool { return st.Lease().Row(key).Registered })
}
