package features

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// withPager runs a test in which alice has created #pager, and the others have joined it in their order. carol is a bot.
func withPager(t *testing.T, name string, others []string, test func(*night)) {
	withNight(t, name, pushstate.Working, func(n *night) {
		n.ApplyAdmin(fsm.MarkBot{Who: testkey.ID("carol"), Bot: true})
		n.ApplyAsUser("alice", fsm.SetPush{Value: "on", Topic: "topic-of-alice"}) // She stays a person if she logs in as a bot.
		for _, user := range append([]string{"alice"}, others...) {
			n.JoinRoom(user, "pager")
		}
		test(n)
	})
}

func (n *night) assertModeratorsOfPager(names ...string) {
	n.Helper()
	var want []id.Identity
	for _, name := range names {
		want = append(want, testkey.ID(name))
	}
	slices.Sort(want)
	got := fsm.Query(n.Cluster.N1.View, func(st *fsm.State) []id.Identity { return st.RoomOperators("#pager") })
	if !slices.Equal(got, want) {
		n.Errorf("the moderators are %v, want %v: %v", got, names, want)
	}
}

func interfacesThatPart() []fronttest.Interface {
	return slices.DeleteFunc(slices.Clone(fronttest.Interfaces), func(i fronttest.Interface) bool { return !i.HasAbilities(fronttest.CanPart) })
}

func TestModeratorLeavesRoomToPersonOnEveryInterface(t *testing.T) {
	for _, iface := range interfacesThatPart() {
		withPager(t, iface.Name, []string{"carol", "erin", "dave"}, func(n *night) {
			alice := n.PrepareClient(iface, "pager")
			alice.Do(fronttest.CanPart, "pager")
			n.AssertEqual("alice is a member", n.IsAliceInRoom("pager"), false)
			n.assertModeratorsOfPager("erin")
			alice.AssertNotShown("last person")
		})
	}
}

func TestModeratorHandsOverHerOnlyRoomOnlyIfSheMayLeaveIt(t *testing.T) {
	withPager(t, "only room", []string{"carol", "erin"}, func(n *night) {
		bot := n.PrepareClient(fronttest.InterfaceByName("bot"), "pager")
		for _, room := range []string{"lobby", "ops", "spare"} {
			bot.Do(fronttest.CanPart, room)
		}
		n.RunCommand("part pager").AssertExited(1, "your only room")
		n.assertModeratorsOfPager("alice")
		bot.Do(fronttest.CanPart, "pager")
		n.assertModeratorsOfPager("erin")
	})
}

func TestPersonIsAppointedBesideBotThatModerates(t *testing.T) {
	withPager(t, "person first", []string{"erin", "carol"}, func(n *night) {
		n.ApplyAsUser("alice", fsm.RoomOperator{Room: "#pager", Who: testkey.ID("carol"), On: true})
		n.RunCommand("part pager").AssertExited(0, "^$")
		n.assertModeratorsOfPager("carol", "erin")
	})
}

func TestHandoverNeverKeepsModeratorFromLeaving(t *testing.T) {
	mute := func(name string) func(*night) {
		return func(n *night) { n.ApplyAdmin(fsm.Ban{What: ban.Mute, Subject: string(testkey.ID(name))}) }
	}
	makeDefault := func(n *night) {
		n.ApplyAdmin(fsm.SetDefaultRoom{Room: "#pager", Skeletons: fake.Name("pager").Skeletons, On: true})
	}
	appoint := func(name string) func(*night) {
		return func(n *night) {
			n.ApplyAsUser("alice", fsm.RoomOperator{Room: "#pager", Who: testkey.ID(name), On: true})
		}
	}
	for _, c := range []struct {
		name    string
		prepare func(*night)
		heirs   string
	}{
		{"the first person is muted", mute("erin"), "dave"},
		{"the first person is locked out", func(n *night) { n.ApplyAdmin(fsm.Disallow{Identity: testkey.ID("erin")}) }, "dave"},
		{"another person moderates", appoint("dave"), "dave"},
		{"the bot moderates too", appoint("carol"), "carol erin"},
		{"it is a default room", makeDefault, ""},
		{"she is muted", mute("alice"), "carol"},
		{"one moderator is the limit", func(n *night) { n.Cluster.Set(setting.LimitRoomOps, 1) }, "carol"},
	} {
		withPager(t, c.name, []string{"carol", "erin", "dave"}, func(n *night) {
			c.prepare(n)
			n.RunCommand("part pager").AssertExited(0, "^$")
			n.assertModeratorsOfPager(strings.Fields(c.heirs)...)
		})
	}
}

func TestNobodyIsAppointedIfNoBotWouldInherit(t *testing.T) {
	withPager(t, "person first", []string{"erin", "carol"}, func(n *night) {
		alice := n.PrepareClient(fronttest.InterfaceByName("terminal"), "pager")
		alice.Do(fronttest.CanPart, "pager")
		alice.AssertNotShown("moderat")
		n.assertModeratorsOfPager("erin")
	})
}

func TestLastPersonIsAskedAndScriptIsWarned(t *testing.T) {
	const question, warning = "You are the last person in #pager, so its alerts would ring nobody", "so its alerts ring nobody"
	for _, iface := range interfacesThatPart() {
		withPager(t, iface.Name, []string{"carol", "erin"}, func(n *night) {
			n.ApplyAdmin(fsm.Disallow{Identity: testkey.ID("erin")})
			n.ApplyAsUser("alice", fsm.Invite{Room: "#pager", Who: testkey.ID("dave")})
			alice := n.PrepareClient(iface, "pager")
			alice.Do(fronttest.CanPart, "pager")
			switch {
			case iface.HasAbilities(fronttest.IsBridge): // IRC clients send PART by themselves, so it confirms nothing.
				alice.Do(fronttest.CanPart, "pager")
				alice.AssertShown(question + ".*type: /quote MONIKER #pager part.*" + question)
				n.AssertEqual("alice is a member after the question", n.IsAliceInRoom("pager"), true)
				alice.Input("MONIKER #pager part\n")
				n.WaitIdle()
			case iface.HasAbilities(fronttest.HasHuman):
				alice.AssertShown(question)
				n.AssertEqual("alice is a member after the question", n.IsAliceInRoom("pager"), true)
				alice.Do(fronttest.CanPart, "pager")
				alice.AssertShown(warning)
			default:
				alice.AssertShown(warning)
			}
			n.AssertEqual("alice is a member", n.IsAliceInRoom("pager"), false)
		})
	}
}

func TestScriptGetsWarningOfLastPersonOnStderr(t *testing.T) {
	withPager(t, "scripts", []string{"carol"}, func(n *night) {
		for _, interfaceName := range []string{"part", "ssh -T"} {
			n.JoinRoom("alice", "pager")
			alice := n.PrepareClient(fronttest.InterfaceByName(interfaceName), "ops")
			alice.Do(fronttest.CanPart, "pager")
			alice.AssertShown(`You were the last person in #pager, so its alerts ring nobody\.`)
			n.AssertEqual("the warning is on stdout", strings.Contains(alice.Stdout.String(), "last person"), false)
		}
	})
}

func TestOthersAreNotAskedAboutAlerts(t *testing.T) {
	for name, c := range map[string]struct {
		others  []string
		prepare func(*night)
	}{
		"a colleague without push stays": {[]string{"carol", "erin"}, func(*night) {}},
		"the bot is locked out":          {[]string{"carol"}, func(n *night) { n.ApplyAdmin(fsm.Disallow{Identity: testkey.ID("carol")}) }},
		"she is a bot":                   {[]string{"carol"}, func(n *night) { n.ApplyAdmin(fsm.MarkBot{Who: testkey.ID("alice"), Bot: true}) }},
		"she is outside a private room": {[]string{"carol"}, func(n *night) {
			n.ApplyAsUser("alice", fsm.SetPrivate{Room: "#pager", On: true})
			n.ApplyAsUser("alice", fsm.Part{Room: "#pager"})
		}},
	} {
		for _, interfaceName := range []string{"terminal", "bot for a person"} {
			withPager(t, name+" "+interfaceName, c.others, func(n *night) {
				c.prepare(n)
				alice := n.PrepareClient(fronttest.InterfaceByName(interfaceName), "ops")
				alice.Do(fronttest.CanPart, "pager")
				alice.AssertNotShown("last person")
				n.AssertEqual("alice is a member", n.IsAliceInRoom("pager"), false)
			})
		}
	}
}

func TestAnswerAboutAlertsDoesNotConfirmClosingRoom(t *testing.T) {
	withPager(t, "bot leaves", []string{"carol"}, func(n *night) {
		n.Post("carol", "pager", "db2 is down")
		alice := n.PrepareClient(fronttest.InterfaceByName("terminal"), "pager")
		alice.Do(fronttest.CanPart, "pager")
		n.ApplyAsUser("carol", fsm.Part{Room: "#pager"})
		alice.Do(fronttest.CanPart, "pager")
		alice.AssertShown("You are the last person.*You are the last member")
		n.AssertEqual("alice is a member", n.IsAliceInRoom("pager"), true)
	})
}
