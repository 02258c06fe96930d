package slash

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

// WhyNot returns the localized text of a nickname error.
func WhyNot(l lang.Lang, err error) string {
	if e, ok := err.(*nick.Error); ok {
		return l.Text(e.Format, e.About)
	}
	return l.Error(err)
}

func isBot(st *fsm.State, who id.Identity) bool {
	_, ok := st.Bots().Get(who)
	return ok
}
