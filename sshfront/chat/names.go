package chat

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// WhyNot returns the localized text of a nickname error.
func WhyNot(l lang.Lang, err error) string {
	if e, ok := err.(*nick.Error); ok {
		return l.Text(e.Format, e.About)
	}
	return l.Error(err)
}

// withGuestOrBotLabel appends "(guest)" or "(bot)" to a nickname if applicable. The labels cannot be spoofed, because
// a nickname cannot contain them.
func withGuestOrBotLabel(l lang.Lang, name string, who id.Identity, bot bool) string {
	if who.Guest() {
		return l.Text("%s (guest)", name)
	}
	if bot {
		return l.Text("%s (bot)", name)
	}
	return name
}

func isBot(st *fsm.State, who id.Identity) bool {
	_, ok := st.Bots().Get(who)
	return ok
}
