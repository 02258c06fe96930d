package calls

import (
	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/lookup"
)

// DescribeDirectCall tells the author of a direct message that has asked for a call whether it can alert its recipient.
// The text does not depend on the recipient's ignore list, which is private.
func (c Caller) DescribeDirectCall(to lease.Status, hasCalled bool) string {
	pushes := c.PushState()
	return fsm.Query(c.View, func(st *fsm.State) string {
		_, away := st.Away(to.Owner)
		switch {
		case !hasCalled:
			return c.explainRefusedDirectCall(st.MayCallUser().Code)
		case pushes.IsTrouble():
			return c.explainPushTroubleOfUser(st, pushes, to.Owner, to.Display)
		case c.isAlertedByCall(st, pushes, c.Place, to.Owner):
			return c.Lang.Text("Called %s.", to.Display)
		case away:
			return c.Lang.Text("%s is away and has no push, so phone them.", to.Display)
		case lookup.Connected(st, to.Owner):
			return c.Lang.Text("%s is not at a terminal and has no push, so phone them.", to.Display)
		}
		return c.Lang.Text("%s is offline and has no push, so phone them.", to.Display)
	})
}

// DirectCallWarning returns what the caller must know if pushes get into trouble after their call in this conversation.
// It returns "" if the recipient has answered or cannot log in.
func (c Caller) DirectCallWarning(call history.Message, pushes pushstate.State) string {
	to := call.To
	found, _ := c.findAuthorsAfter(call.ID, []string{c.Place})
	return fsm.Query(c.View, func(st *fsm.State) string {
		if lookup.IsLockedOut(st, to) || found.coming[to] || (found.wrote[to] && wasPresentSince(st, to, call)) {
			return ""
		}
		return c.explainPushTroubleOfUser(st, pushes, to, c.PartnerNick)
	})
}

func (c Caller) explainPushTroubleOfUser(st *fsm.State, pushes pushstate.State, who id.Identity, nick string) string {
	advice := c.Lang.Text("Phone %s.", nick)
	if isAtTerminal(st, who) {
		advice = c.Lang.Text("%s is at a terminal.", nick)
	}
	return explainPushTrouble(c.Lang, pushes, nil) + " " + advice
}
