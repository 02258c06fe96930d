package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/queue"
)

func TestDraftForAUserWithoutANameGoesIntoTheHistory(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		o.Press(alice, "/query bob\r", "for bob", "\x1b2")
		o.Press(o.Bob, "/release\r")
		alice.Sees("was not sent. To get it back")
		o.Press(alice, fronttest.KeyUp)
		o.Shows(&alice.Out, "#dev alice> for bob")
	})
}

func TestDraftsOfTwoLostTerminalsWaitInTheirPlaces(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		one, two := o.H1.InLobby("alice"), o.H2.InLobby("alice")
		o.Press(one, "same", "\x1b2", "same", "\x1b3", "ops one", "\x1b1", "/query bob\r", "for bob")
		o.Press(two, "/join #own\r", "for own", "\x1b3", "ops two", "\x1b4")
		two.Client.Close()
		synctest.Wait()
		vanish(one, o.World, "alice")
		alice := o.H1.Arrive("alice")
		alice.Sees("You have a draft in #lobby, #ops, #dev, #own.")
		o.Shows(&alice.Out, "@bob alice> for bob")
		o.Press(alice, "\x1b1", "\r", "\x1b2", "\r", "\x1b3", "\r", "\r", "\x1b4", "\r")
		o.Has("#lobby", "same")
		o.Has("#dev", "same")
		o.Has("#ops", "ops one", "ops two")
		o.Has("#own", "for own")
	})
}

func TestDraftBehindAMoveIsNotKeptForThePlaceBefore(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		o.Hold()
		o.Press(alice, "one\r/query bob\rfor bob")
		alice.Client.Close()
		synctest.Wait()
		o.Release()
		synctest.Wait()
		alice = o.H1.InLobby("alice")
		alice.Sees("What you typed for another place was not sent.")
		o.Shows(&alice.Out, "#lobby alice>")
	})
}

func TestDraftsSurviveAClosedLaptop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := fronttest.Office{World: fronttest.Restless(t), T: t}
		alice, tap := fronttest.StartServer(t, o.N1, nil).Tapped("alice")
		alice.Sees("#lobby alice> ")
		o.Press(alice, "/join #dev\r", "for dev", "\x1b1")
		tap.Shut()
		fakecluster.Until(t, "kept", func() bool { return o.KeptDraft("alice") })
		tap.Open()
		fakecluster.Until(t, "forgotten", func() bool { return !o.KeptDraft("alice") })
		o.Press(alice, "\x1b2")
		o.Shows(&alice.Out, "#dev alice> for dev")
	})
}

func TestDraftIsNotPutIntoANewRoomOfTheSameName(t *testing.T) {
	for _, away := range []bool{false, true} {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
			alice.Sees("#lobby alice> ")
			o.Press(alice, "\x1b3", "secret", "\x1b1")
			if away {
				alice.Kill("n2")
				alice.Kill("n1")
			}
			o.Press(o.Bob, "/kick alice\r/part\r/join #ops\r")
			script := o.H2.Session(o.H2.Dial("alice", "alice"))
			o.H2.Must(script.Session.Run("join ops"))
			alice.Revive("n2")
			alice.Sees("What you typed for #ops was not sent. To get it back, press Up.")
			o.Press(alice, "", "\x1b3")
			o.Shows(&alice.Out, "#ops alice>")
		})
	}
}

func TestDraftsOfATerminalAreBounded(t *testing.T) {
	for size, fit := range map[int]int{1: queue.MaxDrafts, 15_000: 3} {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := o.H1.InLobby("alice")
			for n := range fit + 1 {
				alice.SawNot("press Up")
				o.Press(alice, fmt.Sprintf("/join #room%d\r", n), strings.Repeat("x", size)+"\x1b1")
			}
			alice.Sees("What you typed for #room0 was not sent. To get it back, press Up.")
		})
	}
}
