package chat

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/pushstate"
	"moniker/sshfront/chat/pushtopic"
	"moniker/sshfront/text/lang"
)

// PushState returns the state of the node that rings the phones. The caller must not hold the state's lock.
func (a Actor) PushState() pushstate.State {
	if a.Pushes == nil {
		return pushstate.Unknown
	}
	return a.Pushes()
}

// canRingPhone reports whether a caller can rely on a push to a user, given the state of the node that pushes.
func (a Actor) canRingPhone(st *fsm.State, pushes pushstate.State, who id.Identity) bool {
	prefs := st.Profiles().OfUser(who)
	switch pushes {
	case pushstate.Working: // This node may have no ntfy server.
		return pushtopic.StateOf(prefs, a.PushURL).GetsPushes()
	case pushstate.Unknown: // The node that pushes is assumed to be set up like this one.
		return pushtopic.HasPush(prefs, a.PushURL)
	}
	return false
}

// explainPushTrouble says why phones may stay silent, and names the users to phone. It returns "" if pushes are not in
// trouble.
func explainPushTrouble(l lang.Lang, pushes pushstate.State, toPhone []string) string {
	var text string
	switch pushes {
	case pushstate.Failing:
		text = l.Text("No phone rings, because pushes to the ntfy server fail.")
	case pushstate.Limited:
		text = l.Text("Phones may ring late or not at all, because the limit of the ntfy server is reached.")
	default:
		return ""
	}
	if len(toPhone) > 0 {
		text += " " + l.Text("Phone them: %s.", joinNames(l, toPhone))
	}
	return text
}

func joinNames(l lang.Lang, names []string) string { return strings.Join(names, l.Text(", ")) }
