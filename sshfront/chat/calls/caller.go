package calls

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/lang"
)

// Caller is a user who calls a place, or asks who has answered there. Its methods only read the state, and take the
// state's lock unless they are given the state.
type Caller struct {
	View    lookup.View
	Archive chathistory.Archive    // may be nil
	PushURL string                 // the node's ntfy server; may be empty
	Pushes  func() pushstate.State // the state of the node that rings the phones; may be nil

	Who         id.Identity
	Kind        clientkind.Kind
	Lang        lang.Lang
	Place       string // a room or a conversation
	PartnerNick string // nickname of the conversation partner; empty in a room
}

func (c Caller) room() (r room.Room) {
	c.View(func(st *fsm.State) { r, _ = st.Rooms().Room(c.Place) })
	return r
}
