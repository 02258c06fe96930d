package overssh

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestQueryCommandSwitchesToDirectConversation(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob := h.LogIn("alice"), h.LogIn("bob")
	alice.WaitForText("#lobby alice> ")
	bob.WaitForText("#lobby bob> ")
	alice.Type("/query bob\rfor you\r/me waves\r")
	alice.WaitForText("DM with bob, who is connected. /query goes back to #lobby.")
	alice.WaitForText("@bob alice> ")
	alice.WaitForText("[to bob]  for you")
	bob.WaitForText("[alice]  for you\r\n")
	bob.WaitForText("[alice]  * alice waves\r\n")
	bob.Type("hello all\ralice: come\r")
	alice.WaitForText(">#lobby bob  alice: come") // Mentions from other places are shown, as they are in a room.
	alice.WaitForText(" #lobby 2> ")
	alice.AssertNotShown("bob  hello all")
	bob.Type("/reply back to you\r")
	alice.WaitForText("[bob]  back to you")
	alice.Type("/query\r")
	alice.WaitForText("bob  hello all")
	bob.Type("/query alice\r\x04")
	bob.WaitExit()
	alice.Type("/query bob\r")
	alice.WaitForText("DM with bob, who is offline and will see it at the next login. /query goes back\r\nto #lobby.")
}

// A direct message for one user never reaches the next owner of their nickname.
func TestDirectMessageNeverReachesNewNicknameOwner(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogIn("alice"), h.LogIn("bob")
	alice.WaitForText("#lobby alice> ")
	bob.WaitForText("#lobby bob> ")
	alice.Type("/query bob\r")
	alice.WaitForText("@bob alice> ")
	bob.Type("/nick robert\r")
	bob.WaitForText("#lobby robert> ")
	alice.WaitForText("--  bob is now robert")
	bob.Type("/release bob\r")
	bob.WaitForText("bob is free now.")
	mallory := h.LogInToLobby("mallory")
	mallory.Type("/nick bob\r")
	mallory.WaitForText("#lobby bob> ")
	alice.Type("between us\r")
	alice.WaitForText("[to robert]  between us")
	alice.WaitForText("@robert alice> ")
	bob.WaitForText("[alice]  between us")
	bob.Type("/release\r")
	bob.WaitExit()
	fakecluster.WaitUntil(t, "free", func() bool { return w.NickStatus("robert").State == lease.Free })
	alice.Type("are you there\r")
	alice.WaitForText("robert went offline at ")
	alice.WaitForText("@robert alice> are you there")
	mallory.Type("/names\r")
	mallory.WaitForText("#lobby, 2:")
	mallory.AssertNotShown("between us")
}

// The recipient releases the nickname after the message is typed and before it is committed.
func TestInFlightDirectMessageReturnsToPromptIfNicknameIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.LogIn("alice"), h.LogIn("bob")
		bob.WaitForText("#lobby bob> ")
		alice.Type("/query bob\r")
		alice.WaitForText("@bob alice> ")
		w.PauseCommits()
		bob.Type("/release\r")
		fakecluster.WaitUntil(t, "on its way", func() bool { return w.PendingProposals() == 1 })
		alice.Type("late\r")
		fakecluster.WaitUntil(t, "on its way", func() bool { return w.PendingProposals() == 2 })
		alice.Type("later\r")
		alice.WaitForText(" waiting  later")
		w.ResumeCommits()
		alice.WaitForText("No user has that nickname. What you typed is back in your prompt.")
		alice.WaitForText("@bob alice> late")
		alice.Type("\x03")
		alice.WaitForText("@bob alice> later")
	})
}

func TestFocusModeHidesMessagesFromOtherPlaces(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob, carol := h.LogIn("alice"), h.LogIn("bob"), h.LogIn("carol")
	for _, p := range []*fronttest.User{alice, bob} {
		p.Type("/join ops\r")
		p.WaitForText("#ops on n1. Here: ")
	}
	carol.WaitForText("#lobby carol> ")
	alice.Type("/focus\r")
	alice.WaitForText("Only #ops is shown now")
	carol.Type("alice: are you there\r/msg alice psst\r")
	alice.WaitForText(" @carol 1  #lobby 1>")
	bob.Type("in the room\r")
	alice.WaitForText("bob  in the room")
	alice.Type("/msg carol not now\r")
	alice.WaitForText("[to carol]  not now") // The user's own messages are shown even in focus mode.
	alice.AssertNotShown("psst")
	alice.AssertNotShown("are you there")
	alice.AssertNotShown("\a")
	alice.Type("/focus off\r")
	alice.WaitForText("Messages elsewhere are shown again.")
	carol.Type("/msg alice and now\r")
	alice.WaitForText("[carol]  and now")
	alice.WaitForText("@carol 2") // The message stays unread, because alice has not seen the one before it.
	alice.Type("/query carol\r")
	alice.WaitForText("[carol]  psst")
	alice.Type("/query\r/focus\r/join lobby\r")
	alice.WaitForText("carol  alice: are you there")
	bob.Type("alice: the pager\r")
	alice.WaitForText(">#ops bob  alice: the pager") // Switching rooms has turned focus mode off.
}

// A direct message that was not shown counts as unread on every node.
func TestUnreadConversationsSurviveAReconnect(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob, carol := n1.LogIn("alice"), n1.LogIn("bob"), n1.LogIn("carol")
	for _, p := range []*fronttest.User{alice, bob, carol} {
		p.WaitForText("> ")
	}
	carol.Type("/msg alice seen\r")
	alice.WaitForText("[carol]  seen")
	alice.Type("/focus\r")
	alice.WaitForText("Only #lobby is shown now")
	carol.Type("/msg alice hidden\r")
	alice.WaitForText(" @carol 1")
	alice.Type("\x04")
	alice.WaitExit()
	bob.Type("/msg alice last\r")
	bob.WaitForText("[to alice]  last")
	bob.Type(strings.Repeat("noise\r", 20))
	fakecluster.WaitUntil(t, "said", func() bool {
		n := 0
		w.N1.View(func(st *fsm.State) { n = len(st.History().Last("#lobby", 99)) })
		return n == 20
	})

	alice = n2.LogIn("alice")
	alice.WaitForText("-- 2 messages for you; /mentions")
	alice.WaitForText("[carol]  hidden")
	alice.WaitForText("[bob]  last")
	alice.AssertNotShown("seen")
	alice.Type("\x04")
	alice.WaitExit()

	alice = n1.LogInToLobby("alice") // Both messages were read in the previous session.
	alice.Type("/names\r")
	alice.WaitForText("#lobby, 3: alice, bob, carol")
	alice.AssertNotShown("hidden")
	alice.AssertNotShown("@bob")
}
