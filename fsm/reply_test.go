package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

func TestReplyKeepsWhatItAnswers(t *testing.T) {
	st := storyAt(t, 3)
	alice, bob := st.visitor("alice", ForUser), st.visitor("bob", ForUser)
	question := bob.ok(Post{Room: room.Lobby, Text: "Friday?"}).Event
	reply := Post{Room: room.Lobby, Text: "yes", Line: "l1", ReplyTo: question}
	at := alice.ok(reply).Event
	alice.ok(Amend{Place: room.Lobby, Of: at, Text: "no"})
	bob.ok(Amend{Place: room.Lobby, Of: question})
	st.reload()
	if m, _ := st.s.History().Find(room.Lobby, at); m.ReplyTo != question || m.Answers != bob.who {
		t.Errorf("the reply is %+v", m)
	}
	if again := alice.ok(reply).Event; again != at {
		t.Errorf("a repeat is answered with %v, want %v", again, at)
	}
}

func TestReplyNeedsAMessageOfItsPlace(t *testing.T) {
	st := storyAt(t, 3)
	alice, bob := st.visitor("alice", ForUser), st.visitor("bob", ForUser)
	deleted := bob.ok(Post{Room: room.Lobby, Text: "oops"}).Event
	bob.ok(Amend{Place: room.Lobby, Of: deleted})
	private := bob.ok(Post{To: "alice", Text: "psst"}).Event
	for _, of := range []id.Event{deleted, private, {Index: 1 << 40}} {
		alice.refused(Post{Room: room.Lobby, Text: "yes", ReplyTo: of}, NotThere)
	}
	alice.ok(Post{To: "bob", Text: "yes", ReplyTo: private})
}

func TestReplyNeedsLevel3(t *testing.T) {
	st := storyAt(t, 2)
	alice := st.visitor("alice", ForUser)
	reply := Post{Room: room.Lobby, Text: "yes", ReplyTo: alice.ok(Post{Room: room.Lobby, Text: "Friday?"}).Event}
	alice.refused(reply, NeedsLevel)
	if _, newer := RefuseNewer(reply, 2); !newer {
		t.Error("a node would send a reply to a leader that cannot read it")
	}
}

func TestAddedFieldsOfAPostHaveOneForm(t *testing.T) {
	var plain wire.Encoder
	Post{}.fields(plain.Coder())
	for tail, want := range map[string]*Post{
		"": {}, "\x01": {Form: Verbatim}, "\x00\x09\x02": {ReplyTo: id.Event{Index: 9, Sub: 2}},
		"\x01\x09\x02": {Form: Verbatim, ReplyTo: id.Event{Index: 9, Sub: 2}},
		"\x00":         nil, "\x01\x00\x00": nil, "\x00\x09": nil,
	} {
		data := string(plain.Bytes()) + tail
		d := wire.NewDecoder([]byte(data))
		got := Post{}.fields(d.Coder())
		if err := d.Done(); (err != nil) != (want == nil) || want != nil && got != *want {
			t.Errorf("%q is read as %+v, %v", tail, got, err)
		} else if want != nil {
			var again wire.Encoder
			want.fields(again.Coder())
			if string(again.Bytes()) != data {
				t.Errorf("%+v is written as %q", want, again.Bytes())
			}
		}
	}
}
