package features

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/users"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// attachFor gives a user a session on n2.
func (n *night) attachFor(name string, purpose fsm.Purpose) id.Session {
	n.Cluster.N2.LastSession++
	session := id.Session{Incarnation: n.Cluster.N2.Inc, Number: n.Cluster.N2.LastSession}
	n.ApplyAdmin(fsm.Attach{Session: session, Identity: testkey.ID(name), Nick: fake.Name(name), For: purpose})
	return session
}

// runJob commits a command as `ssh HOST COMMAND` does.
func (n *night) runJob(name string, c userCommand) {
	session := n.attachFor(name, fsm.ForCommand)
	n.ApplyAdmin(c.By(session, n.Cluster.NickStatus(name).Token), fsm.Detach{Session: session, How: fsm.Finished})
}

// call lets a user call a room, a minute after all that came before and a minute before all that follows.
func (n *night) call(name, room string) id.Event {
	n.Cluster.AdvanceAndRenew(id.Minute)
	defer n.Cluster.AdvanceAndRenew(id.Minute)
	return n.ApplyAsUser(name, fsm.Post{Room: room, Text: "@all go to #spare", Form: fsm.Here | fsm.Call})
}

func TestJobAnswersOnlyForUserWhoWasPresent(t *testing.T) {
	nothing := func(*night) {}
	idleFor := func(d id.Duration) func(*night) {
		return func(n *night) { n.ApplyAsUser("bob", fsm.SetIdle{Idle: true, For: d}) }
	}
	for _, c := range []struct {
		name, user    string
		before, after func(*night) // the call
		answers       bool
	}{
		{"offline", "dave", nothing, nothing, false},
		{"a command that keeps running", "dave", nothing, func(n *night) { n.attachFor("dave", fsm.ForCommand) }, false},
		{"idle", "bob", idleFor(0), nothing, false},
		{"no key since the call", "bob", nothing, idleFor(90 * id.Second), false},
		{"a key since the call", "bob", nothing, idleFor(30 * id.Second), true},
		{"at a terminal", "bob", nothing, nothing, true},
		{"marked as away", "bob", func(n *night) { n.ApplyAsUser("bob", fsm.SetAway{Away: true}) }, nothing, true},
		{"logged out since", "bob", nothing, func(n *night) { n.ApplyAdmin(fsm.Detach{Session: n.OtherSessions["bob"]}) }, true},
		{"bridge", "dave", func(n *night) { n.attachFor("dave", fsm.ForBot) }, nothing, true},
	} {
		withNight(t, c.name, pushstate.Working, func(n *night) {
			c.before(n)
			call := n.call("alice", "#ops")
			c.after(n)
			n.runJob(c.user, fsm.Post{Room: "#ops", Text: "Build 214 is done"})
			n.runJob(c.user, fsm.Post{To: "alice", Text: "Build 214 is done"})
			n.runJob(c.user, fsm.React{Place: "#ops", Of: call, Text: "ok", On: true})
			if c.user == "dave" {
				n.runJob(c.user, fsm.Join{Room: "#spare", Skeletons: fake.Name("spare").Skeletons})
			}
			want := `"answered":\[\]`
			if c.answers {
				want = `"answered":\["` + c.user + `"\]`
			}
			n.RunCommand("rollcall --json ops").AssertExited(1, want)
		})
	}
}

func TestDMAnswersOnlyInRollOfItsRecipient(t *testing.T) {
	withNight(t, "DM", pushstate.Working, func(n *night) {
		n.ApplyAsUser("erin", fsm.Post{To: "alice", Text: "good night"})
		n.call("carol", "#ops")
		n.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("dave"), On: true})
		n.ApplyAsUser("dave", fsm.Post{To: "alice", Text: "on my way"})
		n.ApplyAsUser("bob", fsm.Post{To: "carol", Text: "on my way"})
		n.ApplyAsUser("alice", fsm.Post{To: "erin", Text: "are you awake?"})
		n.Attach("erin")
		n.RunCommand("rollcall --json ops").AssertExited(1, `"answered":\["dave"\],"coming":\[\],"missing":\["alice","bob","erin"\]}`)
	})
}

func TestRollcallWithoutRoomPrefersOwnCall(t *testing.T) {
	withNight(t, "choice", pushstate.Working, func(n *night) {
		want := func(line, call string) {
			n.Helper()
			n.enter("terminal", line).AssertShown(call)
		}
		const own, bobs = `alice's call of [^#]* in #spare`, `bob's call of [^#]* in #ops`
		n.call("alice", "#lobby")
		n.call("alice", "#spare")
		n.Cluster.AdvanceAndRenew(id.Hour)
		want("/rollcall", own)
		n.call("bob", "#ops")
		want("/rollcall", bobs)

		n.call("alice", "#spare")
		n.call("bob", "#ops")
		want("/rollcall", own)
		want("/rollcall #ops", bobs)
		irc := n.enter("irc")
		irc.Input("MONIKER #ops rollcall\n")
		n.WaitIdle()
		irc.AssertShown(bobs)

		n.ApplyAsUser("bob", fsm.RoomBan{Room: "#spare", What: ban.Mute, Who: testkey.ID("alice")})
		want("/rollcall", bobs)
	})
}

func TestRollcallWithoutRoomFindsCallOfOthersInAnotherRoom(t *testing.T) {
	withNight(t, "choice", pushstate.Working, func(n *night) {
		n.CreateVaultRoom()
		want := func(call string) {
			n.Helper()
			n.enter("terminal", "/rollcall").AssertShown(`have answered ` + call)
		}
		n.call("bob", "#spare")
		want(`bob's call of [^#]* in #spare`)

		n.call("bob", "#ops")
		n.call("carol", "#spare")
		want(`bob's call of [^#]* in #ops`) // alice is in #ops

		n.Cluster.AdvanceAndRenew(id.Hour)
		n.call("bob", "#vault")
		want(`carol's call of [^#]* in #spare`)
	})
}

func TestMessageOfSendIsNoAnswerButThatOfEveryOtherInterfaceIs(t *testing.T) {
	for _, iface := range fronttest.Interfaces {
		if !iface.HasAbilities(fronttest.CanPost) {
			continue
		}
		withNight(t, iface.Name, pushstate.Working, func(n *night) {
			n.Attach("alice") // She is present, so only the message's key decides.
			n.call("bob", "#ops")
			n.ApplyAsUser("alice", fsm.SetPush{Value: "on", Topic: "topic-of-alice"}) // A bot's login leaves her on the roll.
			n.PrepareClient(iface, "ops").Do(fronttest.CanPost, "here")
			n.AssertEqual("her messages", n.TextsPostedByAlice("ops"), []string{"here"})
			want := `"answered":\["alice"\]`
			if strings.HasPrefix(iface.Name, "send") {
				want = `"answered":\[\]`
			}
			n.RunCommand("rollcall --json ops").AssertExited(1, want)
		})
	}
}

func TestKeysOfSendAreToldFromThoseOfBots(t *testing.T) {
	withNight(t, "keys", pushstate.Working, func(n *night) {
		n.Attach("alice")
		n.ApplyAsUser("alice", fsm.SetPush{Value: "on", Topic: "topic-of-alice"})
		want := func(answered string) {
			n.Helper()
			n.RunCommand("rollcall --json ops").AssertExited(1, `"answered":\[`+answered+`\]`)
		}
		bot := n.Open(fronttest.InterfaceByName("bot"), n.MustDial(), "ops")
		for _, request := range []string{`{"do":"say","room":"#ops","text":"here"}`, `{"do":"say","id":"7","room":"#ops","text":"here"}`} {
			n.call("bob", "#ops")
			bot.Input(request + "\n")
			n.WaitIdle()
			want(`"alice"`)
		}

		n.call("bob", "#ops")
		n.RunCommand("send --id build-214 ops done").AssertExited(0, "")
		want("")

		job := n.Open(fronttest.InterfaceByName("send from a pipe"), n.MustDial(), "spare")
		job.Input(strings.Repeat("a line of a log\n", users.MaxKeyedPosts))
		n.Wait(2 * time.Minute)
		n.AssertEqual("messages that push out the key", len(n.TextsPostedByAlice("spare")), users.MaxKeyedPosts)
		want("")

		n.Post("alice", "ops", "here")
		want(`"alice"`)
	})
}

func TestStormOfAlertsDoesNotHidePersonsCall(t *testing.T) {
	withNight(t, "storm", pushstate.Working, func(n *night) {
		n.ApplyAdmin(fsm.MarkBot{Who: testkey.ID("carol"), Bot: true})
		n.call("bob", "#ops")
		n.Post("dave", "ops", "coming")
		n.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, messagesInMemory))
		for range 1000 {
			n.ApplyAsUser("carol", fsm.Post{Room: "#ops", Text: "@all firing", Form: fsm.Here | fsm.Call})
		}
		alice := n.enter("terminal", "/rollcall")
		alice.AssertShown(`1 of 3 have answered bob's call`)
		n.RunCommand("rollcall ops").AssertExited(1, "^0 of 4 have answered carol's call")

		n.Cluster.AdvanceAndRenew(15 * id.Minute)
		alice.Do(fronttest.CanPost, "/rollcall")
		alice.AssertShown(`0 of 4 have answered the calls of carol`)
	})
}
