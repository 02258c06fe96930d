package features

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/chinese"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// turnPushOn gives a user the push topic with which tap answers.
func (n *night) turnPushOn(name string) {
	n.ApplyAsUser(name, fsm.SetPush{Value: "on", Topic: "topic-of-" + name})
}

// tap answers the newest call of a place from a user's phone.
func (n *night) tap(name, place string) {
	n.Helper()
	var call id.Event
	n.Cluster.N1.View(func(st *fsm.State) {
		for _, m := range st.History().After(place, id.Event{}) {
			if m.Call {
				call = m.ID
			}
		}
	})
	n.ApplyAdmin(fsm.Tap{Who: testkey.ID(name), Topic: "topic-of-" + name, Place: place, Call: call})
	n.WaitIdle()
}

func TestEveryRollListsThoseWhoAreComing(t *testing.T) {
	const want = `3 of 4 have answered alice's call of [^#]* in #ops\..*Coming: dave, erin\..*Missing: carol\.`
	run := func(name string, ask func(n *night) *fronttest.Client) {
		withNight(t, name, pushstate.Working, func(n *night) {
			n.turnPushOn("erin")
			n.call("alice", "#ops")
			n.tap("erin", "#ops")
			n.tap("dave", "#ops")
			n.Post("bob", "ops", "here")
			ask(n).AssertShown(want)
		})
	}
	for _, name := range []string{"terminal", "ssh -T", "moniker chat"} {
		run(name, func(n *night) *fronttest.Client { return n.enter(name, "/rollcall") })
	}
	run("exec", func(n *night) *fronttest.Client { return n.RunCommand("rollcall ops") })
	for name, request := range map[string]string{
		"irc": "MONIKER #ops rollcall",
		"bot": `{"do":"command","id":"roll","room":"#ops","text":"/rollcall"}`,
	} {
		run(name, func(n *night) *fronttest.Client {
			alice := n.enter(name)
			alice.Input(request + "\n")
			n.WaitIdle()
			return alice
		})
	}
}

func TestUserIsComingUntilTheyAnswerInAnotherWay(t *testing.T) {
	const coming, arrived = `"answered":\["dave"\],"coming":\["dave"\]`, `"answered":\["dave"\],"coming":\[\]`
	for _, c := range []struct {
		name string
		then func(n *night, call id.Event)
		want string
	}{
		{"nothing", func(*night, id.Event) {}, coming},
		{"a login", func(n *night, _ id.Event) { n.Attach("dave") }, coming},
		{"a job's message", func(n *night, _ id.Event) { n.runJob("dave", fsm.Post{Room: "#ops", Text: "Build 214 is done"}) }, coming},
		{"its eviction from memory", func(n *night, _ id.Event) {
			n.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, messagesInMemory))
			for range 2 * messagesInMemory {
				n.Post("alice", "ops", "more")
			}
			n.WaitIdle()
			n.AssertEqual("messages in memory", len(n.InMemoryMessages("ops")), messagesInMemory)
		}, coming},
		{"a message", func(n *night, _ id.Event) { n.Post("dave", "ops", "here") }, arrived},
		{"the text without /me", func(n *night, _ id.Event) { n.Post("dave", "ops", fsm.ComingText) }, arrived},
		{"a join", func(n *night, _ id.Event) { n.JoinRoom("dave", "spare") }, arrived},
		{"a reaction", func(n *night, call id.Event) {
			n.ApplyAsUser("dave", fsm.React{Place: "#ops", Of: call, Text: "ok", On: true})
		}, arrived},
		{"a deletion", func(n *night, call id.Event) {
			tap := fsm.Query(n.Cluster.N1.View, func(st *fsm.State) id.Event { return st.History().After("#ops", call)[0].ID })
			n.ApplyAsUser("dave", fsm.Amend{Place: "#ops", Of: tap})
		}, `"answered":\[\],"coming":\[\]`},
		{"a new call", func(n *night, _ id.Event) { n.call("alice", "#ops") }, `"answered":\[\],"coming":\[\]`},
	} {
		withNight(t, c.name, pushstate.Working, func(n *night) {
			call := n.call("alice", "#ops")
			n.tap("dave", "#ops")
			c.then(n, call)
			n.RunCommand("rollcall --json ops").AssertExited(1, c.want)
		})
	}
}

func TestComingCountsWhereverRollReads(t *testing.T) {
	withNight(t, "places", pushstate.Working, func(n *night) {
		n.call("alice", "#ops")
		n.ApplyAsUser("alice", fsm.Post{To: "dave", Text: "wake up", Form: fsm.Call})
		n.tap("dave", room.Conversation(testkey.ID("alice"), testkey.ID("dave")))
		n.ApplyAsUser("bob", fsm.Post{Room: "#spare", Emote: true, Text: fsm.ComingText})
		n.ApplyAsUser("carol", fsm.Post{To: "bob", Emote: true, Text: fsm.ComingText})
		n.RunCommand("rollcall --json ops").AssertExited(1, `"answered":\["bob","dave"\],"coming":\["bob","dave"\],"missing":\["carol","erin"\]}`)
	})
}

func TestTerminalPrintsRollWhenLastUserTaps(t *testing.T) {
	checkRollAfterLastTap(t, "en", `4 of 4 have answered.* Coming: dave\.`)
}

func TestTerminalPrintsRollInChinese(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	checkRollAfterLastTap(t, "zh", `4 人中已有 4 人应答。 正在赶来：dave。`)
}

func checkRollAfterLastTap(t *testing.T, language, wantRoll string) {
	withNight(t, "roll", pushstate.Working, func(n *night) {
		n.ApplyAsUser("alice", fsm.SetOwn{Name: profile.Lang, Value: language})
		alice := n.enter("terminal", "@all db2 is down")
		for _, name := range []string{"bob", "carol", "erin"} {
			n.Post(name, "ops", "here")
		}
		n.tap("dave", "#ops")
		n.Wait(time.Second)
		alice.AssertShown(`dave is coming.*` + wantRoll)
		n.RunCommand("rollcall ops").AssertExited(0, `^4 of 4 .* Coming: dave\.$`)
	})
}

func TestCallerIsNotAskedToPhoneThoseWhoAreComing(t *testing.T) {
	withNight(t, "failing", pushstate.Working, func(n *night) {
		alice := n.enter("terminal", "@all db2 is down", "/call dave wake up")
		n.tap("dave", "#ops")
		n.tap("dave", room.Conversation(testkey.ID("alice"), testkey.ID("dave")))
		n.pushes.Store(pushstate.Failing)
		n.Wait(5 * time.Second)
		alice.AssertShown(pushesFail + ` Phone them: erin\. 1 of 4 .* Coming: dave\. Missing: bob, carol, erin\.`)
		alice.AssertNotShown("Phone dave")
	})
}
