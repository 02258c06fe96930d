package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/sshfront/terminal/queue"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestDraftMovesToPromptHistoryWhenRecipientReleasesNickname(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "/query bob\r", "for bob", "\x1b2")
		o.Press(o.Bob, "/release\r")
		alice.WaitForText("was not sent. To get it back")
		o.Press(alice, fronttest.KeyUp)
		o.AssertPrompt(&alice.Out, "#dev alice> for bob")
	})
}

func TestDraftsFromTwoTerminalsAreEachRestoredInTheirOwnPlace(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		one, two := o.H1.LogInToLobby("alice"), o.H2.LogInToLobby("alice")
		o.Press(one, "same", "\x1b2", "same", "\x1b3", "ops one", "\x1b1", "/query bob\r", "for bob")
		o.Press(two, "/join #own\r", "for own", "\x1b3", "ops two", "\x1b4")
		two.Client.Close()
		synctest.Wait()
		dropConnection(one, o.Cluster, "alice")
		alice := o.H1.LogIn("alice")
		alice.WaitForText("You have a draft in #lobby, #ops, #dev, #own.")
		o.AssertPrompt(&alice.Out, "@bob alice> for bob")
		o.Press(alice, "\x1b1", "\r", "\x1b2", "\r", "\x1b3", "\r", "\r", "\x1b4", "\r")
		o.AssertAlicePosted("#lobby", "same")
		o.AssertAlicePosted("#dev", "same")
		o.AssertAlicePosted("#ops", "ops one", "ops two")
		o.AssertAlicePosted("#own", "for own")
	})
}

func TestDraftTypedDuringPlaceSwitchIsNotSavedForOldPlace(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.PauseCommits()
		o.Press(alice, "one\r/query bob\rfor bob")
		alice.Client.Close()
		synctest.Wait()
		o.ResumeCommits()
		synctest.Wait()
		alice = o.H1.LogInToLobby("alice")
		alice.WaitForText("What you typed for another room or DM was not sent.")
		o.AssertPrompt(&alice.Out, "#lobby alice>")
	})
}

func TestDraftsSurviveWhileClientIsSuspended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := fronttest.TwoNodeFixture{Cluster: fronttest.NewShortKeepaliveCluster(t), T: t}
		alice, tap := fronttest.StartServer(t, o.N1, nil).LogInPausable("alice")
		alice.WaitForText("#lobby alice> ")
		o.Press(alice, "/join #dev\r", "for dev", "\x1b1")
		tap.Pause()
		fakecluster.WaitUntil(t, "kept", func() bool { return o.HasDraft("alice") })
		tap.Resume()
		fakecluster.WaitUntil(t, "forgotten", func() bool { return !o.HasDraft("alice") })
		o.Press(alice, "\x1b2")
		o.AssertPrompt(&alice.Out, "#dev alice> for dev")
	})
}

func TestDraftIsNotRestoredInRecreatedRoom(t *testing.T) {
	for _, away := range []bool{false, true} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
			alice.WaitForText("#lobby alice> ")
			o.Press(alice, "\x1b3", "secret", "\x1b1")
			if away {
				alice.MakeNodeUnreachable("n2")
				alice.MakeNodeUnreachable("n1")
			}
			o.Press(o.Bob, "/kick alice\r/part\r/join #ops\r")
			script := o.H2.NewSession(o.H2.Dial("alice", "alice"))
			o.H2.Must(script.Session.Run("join ops"))
			alice.MakeNodeReachable("n2")
			alice.WaitForText("What you typed for #ops was not sent. To get it back, press Up.")
			o.Press(alice, "", "\x1b3")
			o.AssertPrompt(&alice.Out, "#ops alice>")
		})
	}
}

func TestDraftsPerTerminalAreBounded(t *testing.T) {
	for size, fit := range map[int]int{1: queue.MaxDrafts, 15_000: 3} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := o.H1.LogInToLobby("alice")
			for n := range fit + 1 {
				alice.AssertNotShown("press Up")
				o.Press(alice, fmt.Sprintf("/join #room%d\r", n), strings.Repeat("x", size)+"\x1b1")
			}
			alice.WaitForText("What you typed for #room0 was not sent. To get it back, press Up.")
		})
	}
}
