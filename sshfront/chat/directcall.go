package chat

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat/lookup"
)

// directCallNote tells the actor, who has just sent a direct message that asks for a call, whether it can alert its
// recipient. The note does not depend on the recipient's ignore list, which is private.
func (a Actor) directCallNote(to lease.Status, text string) string {
	a = a.WithPlace(room.Conversation(a.Who, to.Owner))
	hasCalled := a.HasCalled(text, room.Room{})
	note := fsm.Query(a.View, func(st *fsm.State) string {
		switch {
		case lookup.IsLockedOut(st, to.Owner):
			return a.noAccessText(to.Display)
		case !hasCalled:
			return a.explainRefusedDirectCall(st.MayCallUser().Code)
		case a.isAlertedByCall(st, a.Place, to.Owner):
			return a.Lang.Text("Called %s.", to.Display)
		case lookup.Connected(st, to.Owner):
			return a.Lang.Text("%s is away and has no push, so phone them.", to.Display)
		}
		return a.Lang.Text("%s is offline and has no push, so phone them.", to.Display)
	})
	return strings.TrimSpace(note + "\n" + a.IgnoredRecipientNote(to.Owner, to.Display))
}

func (a Actor) explainRefusedDirectCall(code fsm.Code) string {
	switch code {
	case fsm.NotAllowed:
		return a.Lang.Text("This was sent as a DM and rang nobody, because calls are turned off on this server.")
	case fsm.NotOperator:
		return a.Lang.Text("This was sent as a DM and rang nobody, because this server has no allowlist.")
	}
	return a.Lang.Text("This was sent as a DM and rang nobody. Try it again.")
}
