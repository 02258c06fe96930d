package calls

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat/texts"
)

// The state machine decides who may call, in State.MayCall, State.MayCallUser and State.MayAlert (fsm/calls.go). It posts
// a refused call as a plain message. The functions of this file tell its author why.

// maxHereCheckRoomSize is the largest room size for which an @here is checked for recipients. Up to this size, the
// author is warned if no other member is connected.
const maxHereCheckRoomSize = 1_000

// DescribeAlert tells the author of a message that was just posted to a room what has become of the alert that it asked
// for.
func (c Caller) DescribeAlert(asked Alert, posted history.Message) string {
	switch {
	case asked.Form&fsm.Call == 0:
		return strings.TrimSpace(c.hereWarning(posted) + "\n" + c.ExplainIdleWord(asked))
	case posted.Call:
		return c.describeReach()
	case posted.Here:
		return c.explainRefusedCall() + " " + c.Lang.Text("It counts as @here, which alerts only connected members.")
	}
	return c.explainRefusedCall()
}

func (c Caller) explainRefusedCall() string {
	switch may := fsm.Query(c.View, func(st *fsm.State) fsm.Answer { return st.MayCall(c.Place, c.Who) }); {
	case may.Code == fsm.NotAllowed:
		return c.Lang.Text("This called nobody, because calls are turned off on this server.")
	case may.Code == fsm.NotOperator && may.Refusal == nil:
		return c.Lang.Text("This called nobody. On a server without an allowlist, only moderators can call.")
	case may.Code == fsm.NotOperator:
		return c.Lang.Text("This called nobody. In a room of more than %s members, only moderators can call.", texts.FormatCount(int(may.Refusal.Limit)))
	case may.Code == fsm.TooSoon:
		return c.Lang.Text("This called nobody, because %s was called a short time ago. You can call in %s.",
			c.Place, texts.RoundedDuration(max(may.Refusal.Wait, id.Second)))
	}
	return c.Lang.Text("This called nobody. Try it again.")
}

// hereWarning says why the @here in a message that was just posted has alerted no member, or else returns "".
func (c Caller) hereWarning(m history.Message) string {
	if m.ID.IsZero() {
		return ""
	}
	var may fsm.Answer
	alerted := true
	c.View(func(st *fsm.State) {
		may = st.MayAlert(c.Place, c.Who)
		if m.Here && st.Rooms().Size(c.Place) <= maxHereCheckRoomSize {
			alerted = slices.ContainsFunc(st.Rooms().Crowd(c.Place), func(who id.Identity) bool { return who != c.Who && st.ConnectedSince(who, m.ID) })
		}
	})
	switch {
	case !alerted:
		return c.Lang.Text("@here alerted nobody, because no other member of %s is connected.", c.Place)
	case m.Here:
		return ""
	case may.Code == fsm.NotAllowed:
		return c.Lang.Text("@here alerted nobody, because it is turned off on this server.")
	case may.Code == fsm.NotOperator:
		return c.Lang.Text("@here alerted nobody. In a room of more than %s members, only its moderators can use it.", texts.FormatCount(int(may.Refusal.Limit)))
	case may.Code == fsm.TooSoon:
		return c.Lang.Text("@here alerted nobody, because it was used in %s a short time ago. It works again in %s.",
			c.Place, texts.RoundedDuration(max(may.Refusal.Wait, id.Second)))
	}
	return c.Lang.Text("@here alerted nobody. Try it again.")
}

func (c Caller) explainRefusedDirectCall(code fsm.Code) string {
	switch code {
	case fsm.NotAllowed:
		return c.Lang.Text("This was sent as a DM and rang nobody, because calls are turned off on this server.")
	case fsm.NotOperator:
		return c.Lang.Text("This was sent as a DM and rang nobody, because this server has no allowlist.")
	}
	return c.Lang.Text("This was sent as a DM and rang nobody. Try it again.")
}
