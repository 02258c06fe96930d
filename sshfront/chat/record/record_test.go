package record

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

const (
	alice = id.Identity("SHA256:alice")
	bob   = id.Identity("SHA256:bob")
	carol = id.Identity("SHA256:carol")
)

// The JSON encoding of events is a stable API. Fields may be added to these expectations, but existing fields must
// not change.
func TestEventJSONEncodingIsStable(t *testing.T) {
	posted := id.Event{Index: 1041, Sub: 2}
	private := room.Conversation(alice, bob)
	for _, c := range []struct {
		event turn.Event
		want  string // empty if bob does not receive the event
	}{
		{turn.Event{Kind: turn.Said, Place: "#lobby", Text: "hi\n<b>"}, `"event":"message",ID,"room":"#lobby",WHO,"text":"hi\n\u003cb\u003e"`},
		{turn.Event{Kind: turn.Said, Place: private, To: bob, ToNick: "Bob", Text: "psst", Emote: true},
			`"event":"message",ID,WHO,"to":"Bob","to_owner":"SHA256:bob","private":true,"text":"psst","emote":true`},
		{turn.Event{Kind: turn.Amended, Place: "#lobby", Of: posted, Text: "ho"}, `"event":"edited",ID,"room":"#lobby",WHO,"text":"ho","of":"1041-2"`},
		{turn.Event{Kind: turn.Amended, Place: "#lobby", Of: posted, By: carol, Old: "carol"},
			`"event":"deleted",ID,"room":"#lobby",WHO,"of":"1041-2","by":"SHA256:carol","by_nick":"carol"`},
		{turn.Event{Kind: turn.Reacted, Place: "#lobby", Of: posted, To: bob, ToNick: "Bob", Text: "+1"},
			`"event":"reacted",ID,"room":"#lobby",WHO,"to":"Bob","to_owner":"SHA256:bob","text":"+1","of":"1041-2"`},
		{turn.Event{Kind: turn.Unreacted, Place: "#lobby", Of: posted, To: bob, ToNick: "Bob", Text: "+1"},
			`"event":"unreacted",ID,"room":"#lobby",WHO,"to":"Bob","to_owner":"SHA256:bob","text":"+1","of":"1041-2"`},
		{turn.Event{Kind: turn.RoomJoined, Place: "#ops"}, `"event":"joined",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomParted, Place: "#ops"}, `"event":"left",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomParted, Place: "#ops", Cause: turn.Kicked, By: carol, ByNick: "carol", Text: "spam"},
			`"event":"left",ID,"room":"#ops",WHO,"by":"SHA256:carol","by_nick":"carol","why":"put out","reason":"spam"`},
		{turn.Event{Kind: turn.Granted, Cause: turn.WasFree}, `"event":"connected",ID,WHO,"why":"was free"`},
		{turn.Event{Kind: turn.Attached, Cause: turn.ItsOwner}, `"event":"connected",ID,WHO,"why":"its owner"`},
		{turn.Event{Kind: turn.Detached, Cause: turn.Quit}, `"event":"disconnected",ID,WHO,"why":"/quit"`},
		{turn.Event{Kind: turn.Renamed, Cause: turn.Nick, Old: "al"}, `"event":"renamed",ID,WHO,"old":"al","why":"/nick"`},
		{turn.Event{Kind: turn.TopicSet, Place: "#ops", Text: "cake"}, `"event":"topic",ID,"room":"#ops",WHO,"text":"cake"`},
		{turn.Event{Kind: turn.RoomHidden, Place: "#ops"}, `"event":"private",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomForRegistered, Place: "#ops"}, `"event":"registered only",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomReadOnly, Place: "#ops"}, `"event":"read-only",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomWritable, Place: "#ops"}, `"event":"writable",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomForAll, Place: "#ops"}, `"event":"for all",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomOpened, Place: "#ops"}, `"event":"public",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.RoomSlowed, Place: "#ops", For: id.Second}, `"event":"slow",ID,"room":"#ops",WHO,"for_ms":1000`},
		{turn.Event{Kind: turn.RoomOperatorAdded, Place: "#ops", By: carol}, `"event":"room given",ID,"room":"#ops",WHO,"by":"SHA256:carol"`},
		{turn.Event{Kind: turn.RoomOperatorRemoved, Place: "#ops"}, `"event":"room taken",ID,"room":"#ops",WHO`},
		{turn.Event{Kind: turn.Invited, Place: "#ops", To: bob}, `"event":"invited",ID,"room":"#ops",WHO,"to_owner":"SHA256:bob"`},
		{turn.Event{Kind: turn.Uninvited, Place: "#ops", To: bob, Text: "moved"},
			`"event":"uninvited",ID,"room":"#ops",WHO,"to_owner":"SHA256:bob","reason":"moved"`},
		{turn.Event{Kind: turn.MotdSet, Text: "cake"}, `"event":"motd",ID,WHO,"text":"cake"`},
		{turn.Event{Kind: turn.BotCalled, Place: "#ops", To: bob, ToNick: "Bob", Key: "remind", Text: "5m tea"},
			`"event":"called",ID,"room":"#ops",WHO,"to":"Bob","to_owner":"SHA256:bob","text":"5m tea","command":"remind"`},
		{turn.Event{Kind: turn.BotCalled, Place: "#ops", To: carol, Key: "remind"}, ""},
		{turn.Event{Kind: turn.Muted, Place: "#ops"}, ""},
		{turn.Event{Kind: turn.Banned, Key: "192.0.2.0/24"}, ""},
		{turn.Event{Kind: turn.Unbanned, Place: "#ops"}, ""},
		{turn.Event{Kind: turn.KeyAdded, Key: "SHA256:new"}, ""},
	} {
		c.event.ID, c.event.Wall, c.event.Identity, c.event.Nick = id.Event{Index: 1042, Sub: 1}, 1_790_000_000_000_000, alice, "alice"
		checkEvent(t, &c.event, c.want)
	}
	own := turn.Event{Kind: turn.Muted, Identity: bob, Nick: "Bob", Place: "#ops", For: id.Minute, Text: "hush"}
	checkEvent(t, &own, `"event":"muted","room":"#ops","nick":"Bob","owner":"SHA256:bob","reason":"hush","for_ms":60000`)
}

// checkEvent checks the JSON that bob receives for an event.
func checkEvent(t *testing.T, e *turn.Event, want string) {
	t.Helper()
	got, delivered := OfEvent(e, bob)
	if delivered != (want != "") {
		t.Errorf("%+v: told is %v", e, delivered)
	}
	if delivered {
		checkJSON(t, got, want)
	}
}

func TestHistoryMessageJSONEncodingIsStable(t *testing.T) {
	m := history.Message{ID: id.Event{Index: 1042, Sub: 1}, Wall: 1_790_000_000_000_000, From: alice, Nick: "alice", Text: "hi", Edited: true}
	m.Reactions = []history.Reaction{{Text: "+1", Who: []id.Identity{bob}}}
	checkJSON(t, OfMessage("#lobby", m),
		`"event":"message",ID,"room":"#lobby",WHO,"text":"hi","edited":true,"reactions":[{"text":"+1","owners":["SHA256:bob"]}]`)
	m.Text, m.Reactions, m.To, m.ToNick = "", nil, bob, "Bob"
	checkJSON(t, OfMessage(room.Conversation(alice, bob), m),
		`"event":"message",ID,WHO,"to":"Bob","to_owner":"SHA256:bob","private":true,"deleted":true`)
}

// checkJSON checks that an event encodes to the expected JSON and survives a round trip.
func checkJSON(t *testing.T, e Event, want string) {
	t.Helper()
	got, err := json.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	if want := "{" + expandPlaceholders(want) + "}"; string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	var back Event
	if err := json.Unmarshal(got, &back); err != nil {
		t.Fatal(err)
	}
	if again, _ := json.Marshal(back); string(again) != string(got) {
		t.Errorf("%s is %s when it is read again", got, again)
	}
}

func TestIDRoundTripsAndRejectsMalformedText(t *testing.T) {
	for _, bad := range []string{"1", "-", "1-", "-1", "1-2-3", "a-1", "1-4294967296", " 1-1", "+1-1"} {
		var i ID
		if i.UnmarshalText([]byte(bad)) == nil {
			t.Errorf("%q is taken for %v", bad, i)
		}
	}
	var i ID
	if err := i.UnmarshalText([]byte("1042-7")); err != nil || i != (ID{Index: 1042, Sub: 7}) || i.String() != "1042-7" {
		t.Errorf("UnmarshalText gave %v, %v, want 1042-7", i, err)
	}
}

// expandPlaceholders replaces ID and WHO with the JSON fields that the test events share.
func expandPlaceholders(want string) string {
	return strings.NewReplacer(
		",ID", `,"id":"1042-1","time":"2026-09-21T14:13:20Z"`,
		"WHO", `"nick":"alice","owner":"SHA256:alice"`,
	).Replace(want)
}

func TestEveryEventKindIsExposedOrExplicitlyExcluded(t *testing.T) {
	notShown := []turn.Kind{
		turn.LeaderStarted, turn.NodeUp, turn.NodeDown, turn.SettingSet, turn.MemberAdded, turn.MemberChanged, turn.MemberRemoved,
		turn.OperatorAdded, turn.OperatorRemoved, turn.TokenMade, turn.TokenSpent, turn.TokenRevoked, turn.LevelRaised, turn.AuditEntryBegun,
		turn.Graced, turn.Freed, turn.Reserved, turn.Registered, turn.NotRegistered, turn.NickRefused, turn.NickPermitted,
		turn.ProfileChanged, turn.IgnoresChanged, turn.PresenceChanged, turn.KeyAdded, turn.KeyRemoved, turn.Allowed, turn.NotAllowed,
		turn.Expired,
		turn.ClosedDeleted, turn.DefaultSet, turn.DefaultCleared,
	}
	schema, err := os.ReadFile("../../bot/schema.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range turn.Kinds() {
		e, shown := OfEvent(&turn.Event{Kind: kind, Identity: alice, To: alice, Place: "#ops"}, alice)
		if shown == slices.Contains(notShown, kind) {
			t.Errorf("events of kind %d are shown: %v", kind, shown)
		}
		if shown && !strings.Contains(string(schema), `"`+e.Event+`"`) {
			t.Errorf("the schema lacks the event %q", e.Event)
		}
	}
	for why := turn.WasFree; why <= turn.RoomGone; why++ {
		if Cause(why) == "" {
			t.Errorf("reason %d has no text", why)
		}
	}
}
