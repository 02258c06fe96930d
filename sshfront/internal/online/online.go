// Package online lists the users who are connected. Memberships and names outlast sessions, so it visits the
// sessions, which are far fewer. Its functions lock the state for one group of sessions at a time, and the
// caller must not hold that lock.
package online

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// View calls a function with the state, under its lock.
type View = func(func(*fsm.State))

// Name is a name that is in use.
type Name struct {
	Key   string
	Owner id.Identity
}

// Names returns the names in use that keep accepts, in byte order of their keys. A nil keep accepts all.
func Names(view View, keep func(*fsm.State, Name) bool) (all []Name) {
	for group := range lease.Groups {
		view(func(st *fsm.State) {
			for _, s := range st.Lease().SessionsIn(group) {
				if n := (Name{s.Nick, s.Identity}); (keep == nil || keep(st, n)) && connects(st, s) {
					all = append(all, n)
				}
			}
		})
	}
	slices.SortFunc(all, func(a, b Name) int { return strings.Compare(a.Key, b.Key) })
	return slices.CompactFunc(all, func(a, b Name) bool { return a.Key == b.Key })
}

// ByRoom returns how many members of each room are connected.
func ByRoom(view View) map[string]int {
	counts, seen := map[string]int{}, map[id.Identity]bool{}
	for group := range lease.Groups {
		view(func(st *fsm.State) {
			for _, s := range st.Lease().SessionsIn(group) {
				if !seen[s.Identity] && connects(st, s) {
					seen[s.Identity] = true
					for _, room := range st.Rooms().Of(s.Identity) {
						counts[room]++
					}
				}
			}
		})
	}
	return counts
}

func connects(st *fsm.State, s lease.Session) bool {
	return len(st.Lease().Connections([]id.Session{s.ID})) > 0
}

// Connected reports whether a user is here: at a terminal, through `ssh -T` or as a bot. A command such
// as `tail -f`, `mentions -f` or `send` keeps its user's name, but does not count. The state knows the
// difference from feature level 3 on. All texts and lists follow this rule.
func Connected(st *fsm.State, who id.Identity) bool { return st.Lease().Present(who) }

// InUse reports whether the owner of a name is Connected under that name.
func InUse(st *fsm.State, n lease.Name) bool { return len(st.Lease().Connections(n.Sessions)) > 0 }

// NoAccess reports whether a user is not Connected, and the allowlist keeps all their keys out.
func NoAccess(st *fsm.State, who id.Identity) bool { return st.Unlisted(who) && !Connected(st, who) }
