package texts

import (
	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/calls/pushtopic"
	"moniker/sshfront/text/lang"
)

// IsOpenRoom reports whether a place is a room that is not private.
func IsOpenRoom(st *fsm.State, place string) bool {
	r, exists := st.Rooms().Room(place)
	return exists && !r.Private
}

// Notification describes a mention or direct message on a desktop or phone. Without the text, it names the author, and
// the room only if it is open.
func Notification(l lang.Lang, place string, m *history.Message, isOpen, withText bool) string {
	switch {
	case withText && m.To != "":
		return "[" + m.Nick + "] " + m.Text
	case withText:
		return place + " " + m.Nick + ": " + m.Text
	case m.To != "" && m.Call:
		return l.Text("%s calls you.", m.Nick)
	case m.To != "":
		return l.Text("%s has sent you a direct message.", m.Nick)
	case m.Call && isOpen:
		return l.Text("%s calls everybody in %s.", m.Nick, place)
	case m.Call:
		return l.Text("%s calls everybody in a private room.", m.Nick)
	case isOpen:
		return l.Text("%s has mentioned you in %s.", m.Nick, place)
	}
	return l.Text("%s has mentioned you in a private room.", m.Nick)
}

// PushRenewal returns the notice for a user who needs a new push address, or "" for other users. server is the URL of
// the node's ntfy server, and may be empty.
func PushRenewal(l lang.Lang, prefs profile.Row, server, node string) string {
	value := prefs.Get(profile.Push)
	switch pushtopic.StateOf(prefs, server) {
	case pushtopic.Revoked:
		return l.Text("Push has stopped, because a key of yours was removed or banned. For a new address: /set push %s", value)
	case pushtopic.Foreign: // The notice names the node, because an operator may have given only that node another server.
		return l.Text("Your phone may not ring, because your push address is for an ntfy server that %s does not use. For a new address: /set push %s", node, value)
	case pushtopic.Exposed:
		return ExposedPushTopicNotice(l, prefs)
	}
	return ""
}

// ExposedPushTopicNotice returns the notice for a user whose push topic a thief may know.
func ExposedPushTopicNotice(l lang.Lang, prefs profile.Row) string {
	return l.Text("Pushes show no details, because a key of yours was removed. For a new address: /set push %s", prefs.Get(profile.Push))
}

// PushOff explains that the user has push off.
func PushOff(l lang.Lang) string {
	return l.Text("Push to your phone is off. To turn it on: /set push on")
}

// NoPush explains that a node was started without an ntfy server.
func NoPush(l lang.Lang, node string) string {
	return l.Text("Push is not set up on %s. An operator can start it with --push URL.", node)
}
