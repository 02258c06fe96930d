package texts

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// IsOnTeamServer reports whether a user is a team member on a server with an allowlist. The team file then gives the
// user their nickname and their keys, so no text advises them to register a nickname or to add a key with a code.
func IsOnTeamServer(st *fsm.State, who id.Identity) bool {
	_, isMember := st.TeamNick(who)
	return isMember && st.Settings().Get(setting.Allowlist) == 1
}
