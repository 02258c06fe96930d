package chat

import (
	"crypto/rand"
	"strings"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
)

// topicPrefix lets the access rules of an ntfy server name the topics of moniker.
const topicPrefix = "moniker-"

// setPush implements /set push VALUE.
func setPush(c Call, d profile.Definition, value string) Outcome {
	if value == "" || value == profile.Off {
		return Outcome{Propose: fsm.SetPush{}.By, Done: func() string { return strings.TrimSpace(settingRow(c, d)) }}
	}
	isRegistered := fsm.Query(c.View, func(st *fsm.State) bool { return ops.HasRegisteredNick(st, c.Who) })
	switch {
	case c.pushURL == "":
		return refuse(texts.NoPush(c.Lang, c.Self))
	case !isRegistered:
		return c.refusef("Push needs a registered nickname, which stays yours while you are away: /register")
	}
	return Outcome{
		Propose:   fsm.SetPush{Value: value, Topic: topicPrefix + strings.ToLower(rand.Text())}.By,
		Done:      func() string { return describeSubscription(c) },
		OfferScan: true,
	}
}

// describeSubscription shows the address of the user's pushes, or why there is none. It returns "" if push is off.
func describeSubscription(c Call) string {
	prefs := c.actor().Profile()
	switch {
	case c.pushURL == "":
		return texts.NoPush(c.Lang, c.Self)
	case prefs.PushTopic == "":
		return texts.PushRenewal(c.Lang, prefs)
	}
	address := c.Lang.Text("Subscribe to this address in the ntfy app, and keep it secret:") + "\n" + c.pushURL + "/" + prefs.PushTopic
	withText := prefs.Get(profile.Push) == profile.Text
	switch {
	case prefs.PushExposed:
		return address + "\n" + texts.PushRenewal(c.Lang, prefs)
	case c.Kind.IsTerminal() && withText: // The address comes last for a person, so that it fits on one screen with the QR code.
		return c.Lang.Text("A push shows the message, so the ntfy server can read it. /notify test sends one.") + "\n" + address
	case c.Kind.IsTerminal():
		return c.Lang.Text("A push shows who wrote to you. /set push text adds the message. /notify test sends one.") + "\n" + address
	case withText:
		return address + "\n" + c.Lang.Text("It shows the message, so the ntfy server can read it. /notify test tries it.")
	}
	return address + "\n" + c.Lang.Text("It shows who wrote to you. /set push text adds the message. /notify test tries it.")
}
