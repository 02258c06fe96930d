package fsm

import (
	"slices"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

func TestConversationInTheArchiveKeepsItsReadPositions(t *testing.T) {
	st, inc := newestStory(t), incA+200
	st.ok(inc, SetSetting{Name: setting.Guests, Value: 1})
	st.ok(inc, SetSetting{Name: setting.LimitAllMessages, Value: 100})
	st.attach(sess(inc, 1), alice, nick("alice"))
	its, his, talk := sess(inc, 2), sess(inc, 3), room.Conversation(alice, bob)
	token := st.attach(its, carol, nick("carol")).Token
	st.ok(inc, Post{Session: its, Token: token, To: "alice", Text: "psst"})
	at := st.ok(inc, Post{Session: his, Token: st.attach(his, bob, nick("bob")).Token, To: "alice", Text: "lunch?"}).Event
	for range 100 {
		st.ok(inc, Post{Session: its, Token: token, Room: "#lobby", Text: "chatter"})
	}
	if read := st.s.Rooms().ReadAt(roomSeat(talk, alice)); len(st.s.History().Last(talk, 1)) > 0 || read != at.Previous() {
		t.Errorf("alice has read up to %v, and the message is %v", read, at)
	}
	if !st.s.Advances(alice, Position{Place: talk, At: at}) {
		t.Error("she cannot read the message")
	}
	if guests := room.Conversation(alice, carol); !slices.Contains(st.s.Rooms().Reads(carol), guests) {
		t.Error("the conversation of the guest is forgotten, so it would never be erased")
	}
	if st.s.Advances(alice, Position{Place: room.Conversation(alice, id.Identity("SHA256:other")), At: at}) {
		t.Error("she can read a conversation that has never had a message")
	}
	st.ok(inc, ForgetPerson{Who: bob})
	if slices.Contains(st.s.Rooms().Reads(alice), talk) {
		t.Error("she has a conversation with a person who is erased")
	}
}
