package timeline_test

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func TestJoinsAndLeavesShareALine(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	head := `
Welcome, alice. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
#lobby on n1. Here: alice.
`
	alice.Types("hm")
	bob := h.InLobby("bob")
	carol := h.InLobby("carol")
	alice.Shows(head + `10:30       --  bob and carol joined
#lobby alice> hm`)
	bob.Types("/quit\r")
	bob.Ends()
	alice.Shows(head + `10:30       --  bob joined and left, carol joined
#lobby alice> hm`)
	carol.Types("only us\r")
	alice.Shows(head + `10:30       --  bob joined and left, carol joined
10:30    carol  only us
#lobby alice> hm`)
	w.Pass(id.Minute)
	carol.Types("\x04")
	carol.Ends() // and may be back at once: that is no leave
	h.InLobby("dave")
	alice.Shows(head + `10:30       --  bob joined and left, carol joined
10:30    carol  only us
10:31       --  dave joined
#lobby alice> hm`)
	w.Pass(11 * id.Minute)
	alice.Shows(head + `10:30       --  bob joined and left, carol joined
10:30    carol  only us
10:31       --  dave joined, carol left
#lobby alice> hm`)
}

func TestLineOfJoinsIsFinishedAfterAMinute(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Gather = time.Millisecond })
	alice := h.InLobby("alice")
	h.InLobby("bob")
	fakecluster.Until(t, "told of bob", func() bool { return strings.Contains(alice.Out.String(), "bob joined\r\n") })
	h.InLobby("carol")
	alice.Shows(`
Welcome, alice. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
#lobby on n1. Here: alice.
10:30       --  bob joined
10:30       --  carol joined
#lobby alice>`)
}

func TestProgramGetsALineForEachJoin(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	pipe := h.Come("pipe", "pipe", false)
	pipe.Sees("Here: pipe.\n")
	bob := h.Arrive("bob")
	pipe.Sees("10:30       --  bob joined\n")
	bob.Types("/quit\r")
	pipe.Sees("10:30       --  bob left\n")
}

func TestScreenOfANewDay(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	bob := h.Arrive("bob")
	alice.Sees("bob joined")
	bob.Types("good night\r")
	alice.Sees("good night")
	w.Pass(14 * id.Hour)
	bob.Types("good morning\r")
	alice.Shows(`
Welcome, alice. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
#lobby on n1. Here: alice.
10:30       --  bob joined
10:30      bob  good night
-- Wed 7 Jan -------------------------------------------------------------------
00:30      bob  good morning
#lobby alice>`)
	carol := h.Arrive("carol")
	carol.Shows(`
Welcome, carol. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
#lobby on n1. Here: alice, bob, carol.
-- Tue 6 Jan -------------------------------------------------------------------
10:30      bob  good night
-- Wed 7 Jan -------------------------------------------------------------------
00:30      bob  good morning
#lobby carol>`)
	carol.Types("/history 2\r")
	carol.Shows(`
Welcome, carol. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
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

// A user who said goodbye joins again when they come back, but not when they go back to that name.
func TestReturnAfterQuitIsTold(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	pipe := h.Come("pipe", "pipe", false)
	pipe.Sees("Here: pipe.\n")
	bob := h.InLobby("bob")
	bob.Types("/quit\r")
	bob.Ends()
	pipe.Sees("--  bob left\n")
	pipe.Out.Clear()
	bob = h.InLobby("bob")
	pipe.Sees("--  bob joined\n")
	bob.Types("/quit\r")
	bob.Ends()
	rob := h.Come("rob", "bob", true)
	rob.Sees("#lobby rob> ")
	pipe.Sees("--  rob joined\n")
	pipe.Out.Clear()
	rob.Types("/nick bob\rback\r")
	pipe.Sees("bob  back\n")
	if got := pipe.Out.String(); strings.Contains(got, "joined") || !strings.Contains(got, "--  rob is now bob\n") {
		t.Errorf("/nick is told as\n%s", got)
	}
}

func TestRenameIsShownInAConversationWithAUserWhoMayNotWriteYet(t *testing.T) {
	w := fakecluster.New(t)
	w.OK(0, fsm.RaiseLevel{Level: fsm.Newest})
	h := fronttest.StartServer(t, w.N1, nil)
	hana, carl := h.Arrive("hana"), h.Arrive("carl")
	carl.Sees("#lobby carl> ")
	hana.Types("/set private known\r")
	hana.Sees("only users you share")
	hana.Types("/query carl\r")
	hana.Sees("@carl hana> ")
	carl.Types("/nick carlo\r")
	hana.Sees("carl is now carlo")
}
