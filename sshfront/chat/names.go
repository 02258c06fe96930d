package chat

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// WhyNot returns the text of an error of Name in a language.
func WhyNot(l lang.Lang, err error) string {
	if e, ok := err.(*nick.Error); ok {
		return l.Text(e.Format, e.About)
	}
	return l.Error(err)
}

// withMark returns a name as other users see it. No name can contain the marks for guests and bots.
func withMark(l lang.Lang, name string, who id.Identity, bot bool) string {
	if who.Guest() {
		return l.Text("%s (guest)", name)
	}
	if bot {
		return l.Text("%s (bot)", name)
	}
	return name
}

func isBot(st *fsm.State, who id.Identity) bool {
	_, is := st.Bots().Get(who)
	return is
}
