package features

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// withAlerts runs a test in which carol is the bot of #ops. Its people are alice, bob, dave and erin.
func withAlerts(t *testing.T, test func(*night)) {
	withNight(t, "alerts", pushstate.Working, func(n *night) {
		n.ApplyAdmin(fsm.MarkBot{Who: testkey.ID("carol"), Bot: true})
		test(n)
	})
}

func (n *night) alert(text string) id.Event {
	return n.ApplyAsUser("carol", fsm.Post{Room: "#ops", Text: text, Form: fsm.Here | fsm.Call})
}

func TestPersonsRollCountsAnswersToEarlierAlerts(t *testing.T) {
	withAlerts(t, func(n *night) {
		n.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, messagesInMemory))
		n.alert("db2 is down, see #spare")
		n.tap("dave", "#ops")
		n.Post("bob", "spare", "looking")
		n.Cluster.AdvanceAndRenew(5 * id.Minute)
		n.ApplyAsUser("erin", fsm.React{Place: "#ops", Of: n.alert("the replica lags"), Text: "ok", On: true})
		n.Cluster.AdvanceAndRenew(5 * id.Minute)
		var last id.Event
		for range 2 * messagesInMemory {
			last = n.alert("checkout fails")
		}

		const storm = `3 of 4 have answered the calls of carol in #ops since 10:30\. Coming: dave\. Missing: alice\.`
		n.enter("terminal", "/rollcall").AssertShown(storm + ` For an all-clear in #ops, write the names of those who are coming\.`)
		irc := n.enter("irc")
		irc.Input("MONIKER #ops rollcall\n")
		n.WaitIdle()
		irc.AssertShown(`3 of 4 have answered the calls of carol`)

		const one = `0 of 4 have answered carol's call of 10:40`
		n.enter("terminal", "/rollcall "+fronttest.EventID(last)).AssertShown(one)
		n.enter("ssh -T", "/rollcall").AssertShown(one)
		n.RunCommand("rollcall ops").AssertExited(1, one)
	})
}

func TestDMAfterEarlierAlertCountsInRollOfItsRecipient(t *testing.T) {
	withAlerts(t, func(n *night) {
		n.alert("db2 is down")
		n.ApplyAsUser("dave", fsm.Post{To: "alice", Text: "on my way"})
		n.alert("the replica lags")
		n.enter("terminal", "/rollcall").AssertShown(`1 of 4 .* Missing: alice, bob, erin\.`)
	})
}

func TestWindowOfRollDoesNotGrowWithStorm(t *testing.T) {
	withAlerts(t, func(n *night) {
		n.alert("the disk is filling up")
		n.Post("dave", "ops", "good night")
		for _, want := range []string{
			`1 of 4 have answered the calls of carol in #ops since 10:30\.`,
			`0 of 4 have answered the calls of carol in #ops since 10:44\.`,
		} {
			n.Cluster.AdvanceAndRenew(14 * id.Minute)
			n.alert("the disk is filling up")
			n.enter("terminal", "/rollcall").AssertShown(want)
		}
		n.Cluster.AdvanceAndRenew(16 * id.Minute)
		n.alert("the disk is full")
		n.enter("terminal", "/rollcall").AssertShown(`0 of 4 have answered carol's call of 11:14`)
	})
}

func TestStormHasOnlyCallsOfBots(t *testing.T) {
	withAlerts(t, func(n *night) {
		n.alert("db2 is down")
		n.Post("dave", "ops", "on it")
		n.call("bob", "#ops")
		n.enter("terminal", "/rollcall").AssertShown(`0 of 3 have answered bob's call`)

		n.Post("erin", "ops", "here")
		n.Cluster.AdvanceAndRenew(13*id.Minute + 30*id.Second)
		n.alert("db3 is down")
		n.Cluster.AdvanceAndRenew(id.Minute)
		n.enter("terminal", "/rollcall").AssertShown(`0 of 4 have answered carol's call`)
	})
}

func TestRollOfOpenRoomListsTeamOnlyWhereItIsExpected(t *testing.T) {
	withNight(t, "rooms", pushstate.Working, func(n *night) {
		want := func(missing string) {
			n.Helper()
			n.RunCommand("rollcall pager").AssertExited(1, `Missing: `+missing+`\.$`)
		}
		n.ApplyAdmin(fsm.MarkBot{Who: testkey.ID("carol"), Bot: true})
		n.JoinRoom("alice", "pager")
		n.JoinRoom("carol", "pager")
		n.call("alice", "#pager")
		want("bob, dave, erin")
		n.JoinRoom("dave", "pager")
		want("dave")
		n.ApplyAdmin(fsm.Disallow{Identity: testkey.ID("dave")})
		want("bob, erin")
	})
}
