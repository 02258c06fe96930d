package chat

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// Connected reports whether a user is here: at a terminal, through `ssh -T` or as a bot. A command such
// as `tail -f`, `mentions -f` or `send` keeps its user's name, but does not count. The state knows the
// difference from feature level 3 on. All texts and lists follow this rule.
func Connected(st *fsm.State, who id.Identity) bool { return st.Lease().Present(who) }

// InUse reports whether the owner of a name is Connected under that name.
func InUse(st *fsm.State, n lease.Name) bool { return len(st.Lease().Connections(n.Sessions)) > 0 }
