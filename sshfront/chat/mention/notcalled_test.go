package mention_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/setting"
	"moniker/test/support/fronttest"
)

func TestInputWithLateCallWordIsPostedAndFails(t *testing.T) {
	for first, want := range map[string]int{"db2 is down @all": 1, "@all db2 is down": 0, "ssh root@all": 0} {
		t.Run(first, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
				client := f.Open(fronttest.InterfaceByName("ssh -T"), f.MustDial(), "ops")
				client.Do(fronttest.CanPost, first)
				client.Do(fronttest.CanPost, "db3 too")
				client.Do(fronttest.CanQuit, "")
				f.AssertEqual("posted", f.TextsPostedByAlice("ops"), []string{first, "db3 too"})
				f.AssertEqual("the exit status after "+first, client.ExitStatuses(), []int{want})
			})
		})
	}
}

func TestBotLearnsThatItHasNotCalled(t *testing.T) {
	for _, c := range []struct {
		fields           string
		ifAllowed, ifNot bool // whether "done" has not_called, if calls are allowed and if they are turned off
	}{
		{`"do":"say","room":"#ops","text":"db2 is down @all"`, true, true},
		{`"do":"command","room":"#ops","text":"/me is down @all"`, true, true},
		{`"do":"say","room":"#ops","text":"@all db2 is down"`, false, true},
		{`"do":"say","room":"#ops","text":"db2 is down @all","call":true`, false, true},
		{`"do":"say","to":"bob","text":"db2 is down","call":true`, false, true},
		{`"do":"say","to":"bob","text":"db2 is down @all"`, false, false},
		{`"do":"say","room":"#ops","text":"db2 is down @all","verbatim":true`, false, false},
		{`"do":"say","room":"#ops","text":"@here db2 is down"`, false, false},
	} {
		for isAllowed, want := range map[bool]bool{true: c.ifAllowed, false: c.ifNot} {
			t.Run(fmt.Sprint(c.fields, " allowed: ", isAllowed), func(t *testing.T) {
				fronttest.WithFixture(t, func(f *fronttest.Fixture) {
					f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
					if !isAllowed {
						f.ApplyAdmin(fronttest.SettingCommand(setting.Here, 0))
					}
					bot := f.Open(fronttest.InterfaceByName("bot"), f.MustDial(), "ops")
					for range 2 { // a retry gets the same answer
						bot.Out.Clear()
						bot.Input(`{"id":"7",` + c.fields + "}\n")
						f.WaitIdle()
						bot.AssertShown(`"event":"done"`)
						if strings.Contains(bot.Text(), `"not_called":true`) != want {
							t.Errorf("want not_called: %t, got %s", want, bot.Text())
						}
					}
				})
			})
		}
	}
}
