package lookup

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// View calls a function with the state, under its lock.
type View = func(func(*fsm.State))

// Nick identifies a nickname that is in use.
type Nick struct {
	Key   string
	Owner id.Identity
}

// OnlineNicks returns the nicknames that are in use and pass the filter, sorted by key. A nil filter accepts all
// nicknames.
func OnlineNicks(view View, filter func(*fsm.State, Nick) bool) (all []Nick) {
	for group := range lease.Groups {
		view(func(st *fsm.State) {
			for _, s := range st.Lease().SessionsIn(group) {
				if n := (Nick{s.Nick, s.Identity}); (filter == nil || filter(st, n)) && countsAsConnected(st, s) {
					all = append(all, n)
				}
			}
		})
	}
	slices.SortFunc(all, func(a, b Nick) int { return strings.Compare(a.Key, b.Key) })
	return slices.CompactFunc(all, func(a, b Nick) bool { return a.Key == b.Key })
}

// CountOnlineByRoom returns how many members of each room are connected.
func CountOnlineByRoom(view View) map[string]int {
	counts, seen := map[string]int{}, map[id.Identity]bool{}
	for group := range lease.Groups {
		view(func(st *fsm.State) {
			for _, s := range st.Lease().SessionsIn(group) {
				if !seen[s.Identity] && countsAsConnected(st, s) {
					seen[s.Identity] = true
					for _, room := range st.Rooms().OfUser(s.Identity) {
						counts[room]++
					}
				}
			}
		})
	}
	return counts
}

func countsAsConnected(st *fsm.State, s lease.Session) bool {
	return len(st.Lease().Connections([]id.Session{s.ID})) > 0
}

// Connected reports whether a user is connected at a terminal, through `ssh -T` or as a bot. An exec command such as
// `tail -f`, `mentions -f` or `send` holds its user's nickname but does not make the user count as connected. All
// texts and lists use this definition of connected.
func Connected(st *fsm.State, who id.Identity) bool { return st.Lease().Present(who) }

// InUse reports whether the owner of a nickname is connected under that nickname.
func InUse(st *fsm.State, n lease.Ownership) bool { return len(st.Lease().Connections(n.Sessions)) > 0 }

// IsLockedOut reports whether a user is offline and the allowlist rejects all their keys.
func IsLockedOut(st *fsm.State, who id.Identity) bool { return st.Unlisted(who) && !Connected(st, who) }
