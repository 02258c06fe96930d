package fsm

import (
	"slices"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

func TestArchivedConversationRetainsReadPositions(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	st.mustApply(inc, SetSetting{Name: setting.Guests, Value: 1})
	st.mustApply(inc, SetSetting{Name: setting.LimitAllMessages, Value: 100})
	st.attach(sessionID(inc, 1), alice, nick("alice"))
	guestSession, bobSession, conversation := sessionID(inc, 2), sessionID(inc, 3), room.Conversation(alice, bob)
	token := st.attach(guestSession, carol, nick("carol")).Token
	st.mustApply(inc, Post{Session: guestSession, Token: token, To: "alice", Text: "psst"})
	at := st.mustApply(inc, Post{Session: bobSession, Token: st.attach(bobSession, bob, nick("bob")).Token, To: "alice", Text: "lunch?"}).Event
	for range 100 {
		st.mustApply(inc, Post{Session: guestSession, Token: token, Room: "#lobby", Text: "chatter"})
	}
	if read := st.s.Rooms().ReadAt(participant(conversation, alice)); len(st.s.History().Last(conversation, 1)) > 0 || read != at.Previous() {
		t.Errorf("alice has read up to %v, and the message is %v", read, at)
	}
	if !st.s.Advances(alice, Position{Place: conversation, At: at}) {
		t.Error("she cannot read the message")
	}
	if guests := room.Conversation(alice, carol); !slices.Contains(st.s.Rooms().Reads(carol), guests) {
		t.Error("the conversation of the guest is forgotten, so it would never be erased")
	}
	if st.s.Advances(alice, Position{Place: room.Conversation(alice, id.Identity("SHA256:other")), At: at}) {
		t.Error("she can read a conversation that has never had a message")
	}
	st.mustApply(inc, ForgetUser{Who: bob})
	if slices.Contains(st.s.Rooms().Reads(alice), conversation) {
		t.Error("she has a conversation with a person who is erased")
	}
}
