package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

func TestReplyLinkSurvivesEditAndParentDeletion(t *testing.T) {
	st := newUpgradedHarness(t)
	alice, bob := st.logIn("alice", ForUser), st.logIn("bob", ForUser)
	question := bob.mustApply(Post{Room: room.Lobby, Text: "Friday?"}).Event
	reply := Post{Room: room.Lobby, Text: "yes", IdempotencyKey: "l1", ReplyTo: question}
	at := alice.mustApply(reply).Event
	alice.mustApply(Amend{Place: room.Lobby, Of: at, Text: "no"})
	bob.mustApply(Amend{Place: room.Lobby, Of: question})
	st.reloadFromSnapshot()
	if m, _ := st.s.History().Find(room.Lobby, at); m.ReplyTo != question || m.Answers != bob.who {
		t.Errorf("the reply is %+v", m)
	}
	if again := alice.mustApply(reply).Event; again != at {
		t.Errorf("a repeat is answered with %v, want %v", again, at)
	}
}

func TestReplyRequiresParentInSameRoomOrConversation(t *testing.T) {
	st := newUpgradedHarness(t)
	alice, bob := st.logIn("alice", ForUser), st.logIn("bob", ForUser)
	deleted := bob.mustApply(Post{Room: room.Lobby, Text: "oops"}).Event
	bob.mustApply(Amend{Place: room.Lobby, Of: deleted})
	direct := bob.mustApply(Post{To: "alice", Text: "psst"}).Event
	for _, of := range []id.Event{deleted, direct, {Index: 1 << 40}} {
		alice.wantRefused(Post{Room: room.Lobby, Text: "yes", ReplyTo: of}, NotThere)
	}
	alice.mustApply(Post{To: "bob", Text: "yes", ReplyTo: direct})
}

func TestReplyNeedsLevel3(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	alice := st.logIn("alice", ForUser)
	reply := Post{Room: room.Lobby, Text: "yes", ReplyTo: alice.mustApply(Post{Room: room.Lobby, Text: "Friday?"}).Event}
	alice.wantRefused(reply, NeedsLevel)
	if _, newer := RefuseNewer(reply, 2); !newer {
		t.Error("a node would send a reply to a leader that cannot read it")
	}
}

func TestOptionalPostFieldsHaveCanonicalEncoding(t *testing.T) {
	var plain wire.Encoder
	Post{}.serializeFields(plain.Coder())
	for tail, want := range map[string]*Post{
		"": {}, "\x01": {Form: Verbatim}, "\x00\x09\x02": {ReplyTo: id.Event{Index: 9, Sub: 2}},
		"\x01\x09\x02": {Form: Verbatim, ReplyTo: id.Event{Index: 9, Sub: 2}},
		"\x00":         nil, "\x01\x00\x00": nil, "\x00\x09": nil,
	} {
		data := string(plain.Bytes()) + tail
		d := wire.NewDecoder([]byte(data))
		got := Post{}.serializeFields(d.Coder())
		if err := d.Done(); (err != nil) != (want == nil) || want != nil && got != *want {
			t.Errorf("%q is read as %+v, %v", tail, got, err)
		} else if want != nil {
			var again wire.Encoder
			want.serializeFields(again.Coder())
			if string(again.Bytes()) != data {
				t.Errorf("%+v is written as %q", want, again.Bytes())
			}
		}
	}
}
