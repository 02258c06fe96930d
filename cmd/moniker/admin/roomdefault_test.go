package admin

import (
	"testing"
	"testing/synctest"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/sshfront"
)

func TestDefaultRoomIsListedAuditedAndWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newClusterWithUsers(t)
		watch := f.startWatch(f.commands(), sshfront.AdminRequest{}, "")
		const joins = "New users join #news. Existing users can type: /join #news\n"
		expectExactOutput(t, f.run(noTerminal, "room default News"), cli.Done, "", "#news is a new room, open to all. Operators moderate it.\n"+joins)
		expectExactOutput(t, f.run(noTerminal, "room default #news"), cli.Done, "", joins)
		for line, want := range map[string]string{
			"room list": "yes      -\n", "room list --json": `"default":true`, "room show news": "; default room", "audit": "room default News",
		} {
			expectOutputContains(t, f.run(noTerminal, line), cli.Done, want)
		}
		expectExactOutput(t, f.run(noTerminal, "room default news --off"), cli.Done, "", "#news had no members, so it is closed.\n")
		synctest.Wait()
		events := watch.stop()
		for _, want := range []string{"default on", "default off", "in #news"} {
			expectOutputContains(t, events, cli.Done, want)
		}
	})
}

func TestDefaultRoomOffAsksOnlyBeforeClosingHistory(t *testing.T) {
	f, u := newClusterWithUsers(t)
	f.run(noTerminal, "room default news")
	u[0].join("#news")
	u[0].post("#news", "hello")
	expectExactOutput(t, f.run(noTerminal, "room default news --off"), cli.Done, "", "New users do not join #news. Its members stay.\n")
	f.run(noTerminal, "room default news")
	u[0].apply(fsm.Part{Room: "#news"}.By)
	expectOutputContains(t, f.run(noTerminal, "room default news --off"), cli.Failed, "closes it, with 1 message.")
	expectExactOutput(t, f.run(noTerminal, "room keep news 1y"), cli.Done, "", "#news keeps messages for 365 d. That erases 0 messages now.\n")
	expectOutputContains(t, f.run(noTerminal, "room default news --off"), cli.Failed, "The messages are erased")
	expectOutputContains(t, f.run(noTerminal, "room default news --off --yes"), cli.Done, "it is closed")
}

func TestDefaultRoomRefusalsNameTheirCause(t *testing.T) {
	f, u := newClusterWithUsers(t)
	u[0].join("#hr")
	u[0].apply(fsm.SetPrivate{Room: "#hr", On: true}.By)
	f.run(noTerminal, "setting set limit.all.rooms 2")
	for args, want := range map[string]string{
		"hr": "#hr is private", "lobby": "every new user joins #lobby", "lobby --off": "cannot be changed",
		"l0bby": "looks like #lobby", "news --off": "there is no room #news", "news": "limit.all.rooms",
	} {
		expectOutputContains(t, f.run(noTerminal, "room default "+args), cli.Failed, want)
	}
}
