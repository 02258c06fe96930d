package chat

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/pushstate"
)

// directCallNote tells the actor, who has just sent a direct message that asks for a call, whether it can alert its
// recipient. The note does not depend on the recipient's ignore list, which is private.
func (a Actor) directCallNote(to lease.Status, text string) string {
	a = a.WithPlace(room.Conversation(a.Who, to.Owner))
	hasCalled := a.HasCalled(text, room.Room{})
	pushes := a.PushState()
	note := fsm.Query(a.View, func(st *fsm.State) string {
		_, away := st.Away(to.Owner)
		switch {
		case lookup.IsLockedOut(st, to.Owner):
			return a.noAccessText(to.Display)
		case !hasCalled:
			return a.explainRefusedDirectCall(st.MayCallUser().Code)
		case pushes.IsTrouble():
			return a.explainPushTroubleOfUser(st, pushes, to.Owner, to.Display)
		case a.isAlertedByCall(st, pushes, a.Place, to.Owner):
			return a.Lang.Text("Called %s.", to.Display)
		case away:
			return a.Lang.Text("%s is away and has no push, so phone them.", to.Display)
		case lookup.Connected(st, to.Owner):
			return a.Lang.Text("%s is not at a terminal and has no push, so phone them.", to.Display)
		}
		return a.Lang.Text("%s is offline and has no push, so phone them.", to.Display)
	})
	return strings.TrimSpace(note + "\n" + a.IgnoredRecipientNote(to.Owner, to.Display))
}

// DirectCallWarning returns what the actor must know if pushes get into trouble after their call in this conversation.
// It returns "" if the recipient has answered or cannot log in.
func (a Actor) DirectCallWarning(call history.Message, pushes pushstate.State) string {
	to, _ := Partner(a.Place, a.Who)
	found, _ := a.findAuthorsAfter(call.ID, []string{a.Place})
	return fsm.Query(a.View, func(st *fsm.State) string {
		if lookup.IsLockedOut(st, to) || found.coming[to] || (found.wrote[to] && wasPresentSince(st, to, call)) {
			return ""
		}
		return a.explainPushTroubleOfUser(st, pushes, to, a.PartnerNick)
	})
}

func (a Actor) explainPushTroubleOfUser(st *fsm.State, pushes pushstate.State, who id.Identity, nick string) string {
	advice := a.Lang.Text("Phone %s.", nick)
	if isAtTerminal(st, who) {
		advice = a.Lang.Text("%s is at a terminal.", nick)
	}
	return explainPushTrouble(a.Lang, pushes, nil) + " " + advice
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
