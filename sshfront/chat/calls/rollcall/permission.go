package rollcall

import (
	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/calls"
	"moniker/sshfront/text/lang"
)

// checkMayAsk admits the users who may call the actor's room, because a roll lists its offline members. The
// interval between two calls does not matter.
func checkMayAsk(a chat.Actor) error {
	if a.PartnerNick != "" {
		return notThere(lang.New("A DM has no roll call. For a call in a room: /rollcall #ROOM"))
	}
	if _, err := a.ResolveJoinedRoom(a.Place); err != nil {
		return err
	}
	var may fsm.Answer
	muted := false
	a.View(func(st *fsm.State) {
		may = st.MayCall(a.Place, a.Who)
		muted = st.CannotPost(a.Place, a.Who)
	})
	switch {
	case muted, may.Code != fsm.OK && may.Code != fsm.TooSoon:
		return &chat.Refusal{Code: fsm.NotAllowed, Phrase: lang.New("The roll call is for those who may call %s, and you may not.", a.Place)}
	case a.RoomProperties().Retention == room.RetainNothing:
		return notThere(calls.ExplainNoRoll(a.Place))
	}
	return nil
}
