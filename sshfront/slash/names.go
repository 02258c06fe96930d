package slash

import (
	"moniker/fsm"
	"moniker/fsm/id"
)

func isBot(st *fsm.State, who id.Identity) bool {
	_, ok := st.Bots().Get(who)
	return ok
}
