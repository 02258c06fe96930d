package features

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/bot"
	"moniker/fsm/setting"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// withOwnCall runs a test in which alice has typed a call in #ops, and the team's other members are bob and carol.
func withOwnCall(t *testing.T, interfaceName string, test func(f *fronttest.Fixture, alice *fronttest.Client)) {
	t.Helper()
	t.Run(interfaceName, func(t *testing.T) {
		fronttest.WithFixture(t, func(f *fronttest.Fixture) {
			f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
			alice := f.Open(fronttest.InterfaceByName(interfaceName), f.MustDial(), "ops")
			alice.Do(fronttest.CanPost, "@all db2 is down")
			test(f, alice)
		})
	})
}

func countRolls(c *fronttest.Client) int {
	return strings.Count(c.Text(), "have answered alice's call")
}

func TestTerminalPrintsRollOnceWhenAllHaveAnswered(t *testing.T) {
	for _, name := range []string{"terminal", "moniker chat"} {
		withOwnCall(t, name, func(f *fronttest.Fixture, alice *fronttest.Client) {
			alice.AssertShown("/rollcall #ops shows who has answered")
			f.Post("bob", "ops", "coming")
			f.Wait(30 * time.Second)
			f.AssertEqual("rolls before the last answer", countRolls(alice), 0)
			f.Post("carol", "ops", "on my way")
			f.WaitIdle()
			alice.AssertShown(`on my way.*2 of 2 have answered alice's call of [\w ]*\d\d:\d\d in #ops\.`)
			f.Wait(3 * time.Minute)
			f.AssertEqual("rolls", countRolls(alice), 1)
		})
	}
}

func TestTerminalPrintsRollAfterTwoMinutesInAnyRoom(t *testing.T) {
	withOwnCall(t, "terminal", func(f *fronttest.Fixture, alice *fronttest.Client) {
		second := f.Open(fronttest.InterfaceByName("terminal"), f.MustDial(), "ops")
		f.Post("bob", "ops", "coming")
		f.ApplyAsUser("bob", fsm.Post{Room: "#spare", Text: "coming"})
		alice.Do(fronttest.CanJoin, "inc-db")
		alice.Input("half a line")
		f.Wait(105 * time.Second)
		f.AssertEqual("early rolls", countRolls(alice), 0)
		f.Wait(15 * time.Second)
		alice.AssertShown(`1 of 2 have answered alice's call of .* in #ops\. Missing: carol\.`)
		f.Wait(3 * time.Minute)
		f.AssertEqual("rolls", countRolls(alice), 1)
		f.AssertEqual("rolls at her other terminal", countRolls(second), 0)
		alice.Do(fronttest.CanPost, " and its end")
		f.AssertEqual("the draft", f.TextsPostedByAlice("inc-db"), []string{"half a line and its end"})
	})
}

func TestLaterCallOfSameRoomTakesOverRoll(t *testing.T) {
	withOwnCall(t, "terminal", func(f *fronttest.Fixture, alice *fronttest.Client) {
		f.Post("bob", "ops", "coming")
		alice.Do(fronttest.CanPost, "@all db3 is down too")
		f.Post("carol", "ops", "coming")
		f.Wait(3 * time.Minute)
		f.AssertEqual("rolls", countRolls(alice), 1)
		alice.AssertShown(`Missing: bob\.`)
	})
}

func TestRefusedCallLeavesRollOfEarlierCall(t *testing.T) {
	withOwnCall(t, "terminal", func(f *fronttest.Fixture, alice *fronttest.Client) {
		f.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
		f.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 0))
		f.Post("bob", "ops", "coming")
		alice.Do(fronttest.CanPost, "@all this one is too soon")
		f.Wait(3 * time.Minute)
		f.AssertEqual("rolls", countRolls(alice), 1)
		alice.AssertShown(`called a short time ago.*Missing: carol\.`)
	})
}

func TestNoRollIsPrintedForProgramsOrDeletedCalls(t *testing.T) {
	for name, line := range map[string]string{"ssh -T": "hello", "bot": "hello", "terminal": "/delete"} {
		withOwnCall(t, name, func(f *fronttest.Fixture, alice *fronttest.Client) {
			alice.Do(fronttest.CanPost, line)
			f.Wait(3 * time.Minute)
			alice.AssertRunning()
			f.AssertEqual("rolls of "+name, countRolls(alice), 0)
		})
	}
}

func TestPendingRollDoesNotDelayQuit(t *testing.T) {
	withOwnCall(t, "terminal", func(_ *fronttest.Fixture, alice *fronttest.Client) {
		alice.Do(fronttest.CanQuit, "")
		alice.AssertExited(0, "")
	})
}

func TestBotThatOffersRollcallLeavesOtherWaysToRoll(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
		f.ApplyAsUser("bob", fsm.SetBot{Bot: true, Commands: []bot.Command{{Name: "rollcall"}}})
		alice := f.Open(fronttest.InterfaceByName("terminal"), f.MustDial(), "ops")
		alice.Do(fronttest.CanPost, "@all db2 is down")
		alice.AssertShown("To see who has answered: ssh HOST rollcall ops")
		f.RunCommand("rollcall ops").AssertExited(1, "Missing: carol")
		f.Wait(2 * time.Minute)
		alice.AssertShown("Missing: carol")
	})
}

func TestRollSuggestsCallOnlyAtTerminalAndIfItRings(t *testing.T) {
	for _, c := range []struct {
		name, iface string
		change      func(*fronttest.Fixture)
		suggests    bool
	}{
		{"connected", "terminal", func(*fronttest.Fixture) {}, true},
		{"program", "ssh -T", func(*fronttest.Fixture) {}, false},
		{"nothing alerts her", "terminal", func(f *fronttest.Fixture) { f.ApplyAsUser("carol", fsm.SetAway{Away: true}) }, false},
		{"all have answered", "terminal", func(f *fronttest.Fixture) { f.Post("carol", "ops", "here") }, false},
		{"open server", "terminal", func(f *fronttest.Fixture) {
			f.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
			f.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 0))
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			withOwnCall(t, c.iface, func(f *fronttest.Fixture, alice *fronttest.Client) {
				f.Post("bob", "ops", "coming")
				c.change(f)
				alice.Do(fronttest.CanPost, "/rollcall")
				alice.AssertShown("have answered alice's call")
				f.AssertEqual("suggests /call", strings.Contains(alice.Text(), "Missing: carol. To ring one of them again: /call NAME TEXT"), c.suggests)
				f.AssertEqual("names /call", strings.Contains(alice.Text(), "/call NAME"), c.suggests)
			})
		})
	}
}

func TestOnlyLoginAtTerminalRemovesMarkThatProgramHasSet(t *testing.T) {
	mark := fsm.SetBot{Bot: true}
	for _, c := range []struct {
		name, iface                  string
		offer                        fsm.SetBot
		byOperator, isRunning, stays bool
	}{
		{name: "terminal", iface: "terminal", offer: mark},
		{name: "moniker chat", iface: "moniker chat", offer: mark},
		{name: "pipe", iface: "ssh -T", offer: mark, stays: true},
		{name: "bridge", iface: "bot for a person", offer: mark, stays: true},
		{name: "operator's mark", iface: "terminal", offer: mark, byOperator: true, stays: true},
		{name: "running program", iface: "terminal", offer: mark, isRunning: true, stays: true},
		{name: "commands", iface: "terminal", offer: fsm.SetBot{Bot: true, Commands: []bot.Command{{Name: "deploy"}}}, stays: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.OtherSessions["alice"], _ = f.Attach("alice")
				f.ApplyAsUser("alice", c.offer)
				if c.byOperator {
					f.ApplyAdmin(fsm.MarkBot{Who: testkey.ID("alice"), Bot: true})
				}
				if c.isRunning {
					f.Open(fronttest.InterfaceByName("bot"), f.MustDial(), "ops")
				}
				alice := f.Open(fronttest.InterfaceByName(c.iface), f.MustDial(), "ops")
				f.Cluster.N1.View(func(st *fsm.State) {
					_, isBot := st.Bots().Get(testkey.ID("alice"))
					f.AssertEqual("is a bot", isBot, c.stays)
				})
				f.AssertEqual("is told", strings.Contains(alice.Text(), "You no longer count as a bot"), !c.stays)
			})
		})
	}
}
