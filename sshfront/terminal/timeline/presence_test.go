package timeline_test

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestJoinsAndLeavesShareALine(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	head := `
Welcome, alice. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice.
`
	alice.Type("hm")
	bob := h.LogInToLobby("bob")
	carol := h.LogInToLobby("carol")
	alice.WaitForScreen(head + `10:30       --  bob and carol joined
#lobby alice> hm`)
	bob.Type("/quit\r")
	bob.WaitExit()
	alice.WaitForScreen(head + `10:30       --  bob joined and went offline, carol joined
#lobby alice> hm`)
	carol.Type("only us\r")
	alice.WaitForScreen(head + `10:30       --  bob joined and went offline, carol joined
10:30    carol  only us
#lobby alice> hm`)
	w.AdvanceAndRenew(id.Minute)
	carol.Type("\x04")
	carol.WaitExit() // No leave is shown yet, because she may reconnect during the grace period.
	h.LogInToLobby("dave")
	alice.WaitForScreen(head + `10:30       --  bob joined and went offline, carol joined
10:30    carol  only us
10:31       --  dave joined
#lobby alice> hm`)
	w.AdvanceAndRenew(11 * id.Minute)
	alice.WaitForScreen(head + `10:30       --  bob joined and went offline, carol joined
10:30    carol  only us
10:31       --  dave joined, carol went offline
#lobby alice> hm`)
}

func TestEndOfGracePeriodOfRegisteredUserIsShownOnlyToPrograms(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.RegistrationAuto, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	pipe := h.LogInWithKey("pipe", "pipe", false)
	pipe.WaitForText("Here: alice, pipe.\n")
	ken, lena := h.LogInToLobby("ken"), h.LogInToLobby("lena")
	ken.Type("\x04")
	ken.WaitExit()
	fakecluster.WaitUntil(t, "ken is in the grace period", func() bool { return w.NickStatus("ken").State == lease.Grace })
	w.AdvanceAndRenew(11 * id.Minute)
	pipe.WaitForText("--  ken left\n")
	lena.Type("bye\r/quit\r")
	alice.WaitForText("--  lena went offline")
	if got := alice.Out.String(); strings.Count(got, "went offline") != strings.Count(got, "--  lena went offline") {
		t.Errorf("alice's terminal shows\n%s", got)
	}
}

func TestJoinAnnouncementStopsUpdatingAfterCoalescingPeriod(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Gather = time.Millisecond })
	alice := h.LogInToLobby("alice")
	h.LogInToLobby("bob")
	fakecluster.WaitUntil(t, "told of bob", func() bool { return strings.Contains(alice.Out.String(), "bob joined\r\n") })
	h.LogInToLobby("carol")
	alice.WaitForScreen(`
Welcome, alice. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice.
10:30       --  bob joined
10:30       --  carol joined
#lobby alice>`)
}

func TestPipeClientGetsOneLinePerJoin(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	pipe := h.LogInWithKey("pipe", "pipe", false)
	pipe.WaitForText("Here: pipe.\n")
	bob := h.LogIn("bob")
	pipe.WaitForText("10:30       --  bob joined\n")
	bob.Type("/quit\r")
	pipe.WaitForText("10:30       --  bob left\n")
}

func TestDateMarkerIsShownWhenDayChanges(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	bob := h.LogIn("bob")
	alice.WaitForText("bob joined")
	bob.Type("good night\r")
	alice.WaitForText("good night")
	w.AdvanceAndRenew(14 * id.Hour)
	bob.Type("good morning\r")
	alice.WaitForScreen(`
Welcome, alice. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice.
10:30       --  bob joined
10:30      bob  good night
-- Wed 7 Jan -------------------------------------------------------------------
00:30      bob  good morning
#lobby alice>`)
	carol := h.LogIn("carol")
	carol.WaitForScreen(`
Welcome, carol. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice, bob, carol.
-- Tue 6 Jan -------------------------------------------------------------------
10:30      bob  good night
-- Wed 7 Jan -------------------------------------------------------------------
00:30      bob  good morning
#lobby carol>`)
	carol.Type("/history 2\r")
	carol.WaitForScreen(`
Welcome, carol. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice, bob, carol.
-- Tue 6 Jan -------------------------------------------------------------------
10:30      bob  good night
-- Wed 7 Jan -------------------------------------------------------------------
00:30      bob  good morning
#lobby carol> /history 2
-- Tue 6 Jan -------------------------------------------------------------------
10:30      bob  good night
-- Wed 7 Jan -------------------------------------------------------------------
00:30      bob  good morning
#lobby carol>`)
}

// A login after /quit is announced as a join. Claiming the same nickname with /nick is announced only as a rename.
func TestLoginAfterQuitIsAnnouncedAsJoin(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	pipe := h.LogInWithKey("pipe", "pipe", false)
	pipe.WaitForText("Here: pipe.\n")
	bob := h.LogInToLobby("bob")
	bob.Type("/quit\r")
	bob.WaitExit()
	pipe.WaitForText("--  bob left\n")
	pipe.Out.Clear()
	bob = h.LogInToLobby("bob")
	pipe.WaitForText("--  bob joined\n")
	bob.Type("/quit\r")
	bob.WaitExit()
	rob := h.LogInWithKey("rob", "bob", true)
	rob.WaitForText("#lobby rob> ")
	pipe.WaitForText("--  rob joined\n")
	pipe.Out.Clear()
	rob.Type("/nick bob\rback\r")
	pipe.WaitForText("bob  back\n")
	if got := pipe.Out.String(); strings.Contains(got, "joined") || !strings.Contains(got, "--  rob is now bob\n") {
		t.Errorf("/nick is told as\n%s", got)
	}
}

func TestRecipientRenameIsShownEvenIfDirectMessagesAreRestricted(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	hana, carl := h.LogIn("hana"), h.LogIn("carl")
	carl.WaitForText("#lobby carl> ")
	hana.Type("/set private known\r")
	hana.WaitForText("only users you share")
	hana.Type("/query carl\r")
	hana.WaitForText("@carl hana> ")
	carl.Type("/nick carlo\r")
	hana.WaitForText("carl is now carlo")
}
