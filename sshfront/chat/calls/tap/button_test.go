package tap_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/profile"
	"moniker/sshfront"
	"moniker/sshfront/chat/calls/tap"
	"moniker/test/support/chinese"
	"moniker/test/support/testkey"
)

func TestButtonAnswersCallOnce(t *testing.T) {
	withFixture(t, func(f *fixture) {
		call := f.call("#ops", "outage")
		p := f.nextPush()
		want := tap.Button{Action: "http", Label: "I am coming", URL: ntfyURL + "/" + topic + "?up=1", Body: mint("alice", call), Clear: true}
		f.AssertEqual("buttons", p.Actions, []tap.Button{want})
		f.tap(p)
		f.assertComing("alice #ops")

		before := f.applied()
		f.tap(p)
		f.ntfy.EndSubscriptions()
		f.Wait(time.Minute)
		f.AssertEqual("entries after a repeated tap and a replay", f.applied(), before)
	})
}

func TestButtonIsInLanguageOfUser(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	withFixture(t, func(f *fixture) {
		f.ApplyAsUser("alice", fsm.SetOwn{Name: profile.Lang, Value: "zh"})
		f.call("#ops", "outage")
		f.AssertEqual("label", f.nextPush().Actions[0].Label, "我马上来")
	})
}

func TestButtonAnswersNewestCallOfEachPlaceThatPushShows(t *testing.T) {
	withFixture(t, func(f *fixture) {
		rooms := []string{"a", "b", "c"}
		for _, room := range rooms {
			f.JoinRoom("bob", room)
			f.JoinRoom("alice", room)
		}
		f.call("#ops", "starts the minute of alice's phone")
		f.WaitIdle()
		f.takePushes()

		f.call("#a", "does not fit into the five lines")
		f.call("#ops", "older")
		ops := f.ApplyAsUser("carol", fsm.Post{Room: "#ops", Text: "newer", Form: fsm.Here | fsm.Call})
		b, c := f.call("#b", "b"), f.call("#c", "c")
		direct := f.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "you", Form: fsm.Call})
		p := f.nextPush()
		f.AssertEqual("ticket", p.Actions[0].Body, mint("alice", direct, c, b, ops))
		f.tap(p)
		f.assertComing("alice #b", "alice #c", "alice #ops", "alice @bob")
	})
}

// Without their text, the calls of private rooms share one line.
func TestButtonAnswersAtMostFivePlaces(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setLeader("n2")
		for i := range 7 {
			room := fmt.Sprint("room", i)
			f.JoinRoom("bob", room)
			f.JoinRoom("alice", room)
			f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#" + room, On: true})
			f.call("#"+room, "outage")
		}
		f.setLeader("n1")
		f.tap(f.nextPush())
		f.assertComing("alice #room2", "alice #room3", "alice #room4", "alice #room5", "alice #room6")
	})
}

func TestPushHasNoButtonThatWouldDoNothing(t *testing.T) {
	alice := testkey.ID("alice")
	for name, provoke := range map[string]func(*fixture){
		"mention": func(f *fixture) { f.Post("bob", "ops", "alice: hello") },
		"muted": func(f *fixture) {
			f.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: alice})
			f.call("#ops", "outage")
		},
		"exposed address": func(f *fixture) {
			f.exposeAddress()
			f.call("#ops", "outage")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				provoke(f)
				f.AssertEqual("buttons", len(f.nextPush().Actions), 0)
			})
		})
	}
}

// exposeAddress removes a key of alice.
func (f *fixture) exposeAddress() {
	alice, laptop := testkey.ID("alice"), testkey.ID("laptop").First()
	f.ApplyAdmin(fsm.AssignKey{Who: alice, Key: laptop}, fsm.RevokeKey{Who: alice, Key: laptop})
}

func TestPushTextShowsOnlyCallsInOpenRooms(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.call("#ops", "db2 is down")
		f.AssertEqual("call", f.nextPush().Message, "#ops bob: db2 is down")
		f.Post("bob", "ops", "alice: secret")
		f.AssertEqual("mention", f.nextPush().Message, "bob has mentioned you in #ops.")
		f.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "secret", Form: fsm.Call})
		f.AssertEqual("direct call", f.nextPush().Message, "bob calls you.")
		f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#spare", On: true})
		f.call("#spare", "secret")
		f.AssertEqual("private call", f.nextPush().Message, "bob calls everybody in a private room.")

		f.exposeAddress()
		f.call("#ops", "secret")
		first, _, _ := strings.Cut(f.nextPush().Message, "\n")
		f.AssertEqual("exposed address", first, "You are called to the chat.")

		carol := f.server.LogIn("carol")
		carol.Type("/set push on\r")
		carol.WaitForText("In an open room it shows the text of calls")
	}, func(_ *fixture, c *sshfront.Config) { c.Push.CallText = true })
}

func TestNodeThatTakesOverPushesOnlyCallsThatAreNewerThanTappedOnes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setLeader("n2")
		f.call("#ops", "older")
		ops, spare := f.call("#ops", "tapped"), f.call("#spare", "tapped")
		newer := f.call("#spare", "waits for the phone's interval")
		f.ntfy.Publish(topic, mint("alice", ops, spare))
		f.WaitIdle()
		f.assertComing("alice #ops", "alice #spare")
		f.setLeader("n1")
		f.AssertEqual("ticket", f.nextPush().Actions[0].Body, mint("alice", newer))
	})
}

func TestNodeThatPushesSkipsNoCallAfterTap(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.call("#ops", "first")
		f.WaitIdle()
		first := f.takePushes()[0]
		second := f.call("#ops", "second")
		f.tap(first)
		f.AssertEqual("ticket", f.nextPush().Actions[0].Body, mint("alice", second))
	})
}
