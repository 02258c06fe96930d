package session_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func TestQueryIsAPlace(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	alice.Sees("#lobby alice> ")
	bob.Sees("#lobby bob> ")
	alice.Types("/query bob\rfor you\r/me waves\r")
	alice.Sees("Private conversation with bob, who is connected. /query goes back to #lobby.")
	alice.Sees("@bob alice> ")
	alice.Sees("[to bob]  for you")
	bob.Sees("[alice]  for you\r\n")
	bob.Sees("[alice]  * alice waves\r\n")
	bob.Types("hello all\ralice: come\r")
	alice.Sees(">#lobby bob  alice: come") // as in any other room
	alice.Sees(" #lobby 2> ")
	alice.SawNot("bob  hello all")
	bob.Types("/reply back to you\r")
	alice.Sees("[bob]  back to you")
	alice.Types("/query\r")
	alice.Sees("bob  hello all")
	bob.Types("/query alice\r\x04")
	bob.Ends()
	alice.Types("/query bob\r")
	alice.Sees("Private conversation with bob, who is not connected and will see it at the next\r\nlogin. /query goes back to #lobby.")
}

// A line for one user never reaches the next owner of their name.
func TestPrivateLineComesBackIfTheNameHasANewOwner(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	alice.Sees("#lobby alice> ")
	bob.Sees("#lobby bob> ")
	alice.Types("/query bob\r")
	alice.Sees("@bob alice> ")
	bob.Types("/nick robert\r")
	bob.Sees("#lobby robert> ")
	alice.Sees("--  bob is now robert")
	bob.Types("/release bob\r")
	bob.Sees("bob is free now.")
	mallory := h.InLobby("mallory")
	mallory.Types("/nick bob\r")
	mallory.Sees("#lobby bob> ")
	alice.Types("between us\r")
	alice.Sees("[to robert]  between us")
	alice.Sees("@robert alice> ")
	bob.Sees("[alice]  between us")
	bob.Types("/release\r")
	bob.Ends()
	fakecluster.Until(t, "free", func() bool { return w.State("robert").State == lease.Free })
	alice.Types("are you there\r")
	alice.Sees("robert left at ")
	alice.Sees("@robert alice> are you there")
	mallory.Types("/names\r")
	mallory.Sees("#lobby, 2:")
	mallory.SawNot("between us")
}

// The name changes its owner between the typing and the commit.
func TestPrivateLineComesBackIfTheNameChangesItsOwnerMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.Arrive("alice"), h.Arrive("bob")
		bob.Sees("#lobby bob> ")
		alice.Types("/query bob\r")
		alice.Sees("@bob alice> ")
		w.Hold()
		bob.Types("/release\r")
		fakecluster.Until(t, "on its way", func() bool { return w.Waiting() == 1 })
		alice.Types("late\r")
		fakecluster.Until(t, "on its way", func() bool { return w.Waiting() == 2 })
		alice.Types("later\r")
		alice.Sees(" waiting  later")
		w.Release()
		alice.Sees("No user has that name. What you typed is back in your prompt.")
		alice.Sees("@bob alice> late")
		alice.Types("\x03")
		alice.Sees("@bob alice> later")
	})
}

func TestFocusHidesOtherPlaces(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob, carol := h.Arrive("alice"), h.Arrive("bob"), h.Arrive("carol")
	for _, p := range []*fronttest.User{alice, bob} {
		p.Types("/join ops\r")
		p.Sees("#ops on n1. Here: ")
	}
	carol.Sees("#lobby carol> ")
	alice.Types("/focus\r")
	alice.Sees("Only #ops is shown now")
	carol.Types("alice: are you there\r/msg alice psst\r")
	alice.Sees(" @carol 1  #lobby 1>")
	bob.Types("in the room\r")
	alice.Sees("bob  in the room")
	alice.Types("/msg carol not now\r")
	alice.Sees("[to carol]  not now") // one's own line is always seen
	alice.SawNot("psst")
	alice.SawNot("are you there")
	alice.SawNot("\a")
	alice.Types("/focus off\r")
	alice.Sees("Messages elsewhere are shown again.")
	carol.Types("/msg alice and now\r")
	alice.Sees("[carol]  and now")
	alice.Sees("@carol 2") // there is one before it that she has not seen
	alice.Types("/query carol\r")
	alice.Sees("[carol]  psst")
	alice.Types("/query\r/focus\r/join lobby\r")
	alice.Sees("carol  alice: are you there")
	bob.Types("alice: the pager\r")
	alice.Sees(">#ops bob  alice: the pager") // going elsewhere has ended the focus
}

// A private message that was not shown counts as unread at every node.
func TestUnreadConversationsSurviveAReconnect(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob, carol := n1.Arrive("alice"), n1.Arrive("bob"), n1.Arrive("carol")
	for _, p := range []*fronttest.User{alice, bob, carol} {
		p.Sees("> ")
	}
	carol.Types("/msg alice seen\r")
	alice.Sees("[carol]  seen")
	alice.Types("/focus\r")
	alice.Sees("Only #lobby is shown now")
	carol.Types("/msg alice hidden\r")
	alice.Sees(" @carol 1")
	alice.Types("\x04")
	alice.Ends()
	bob.Types("/msg alice last\r")
	bob.Sees("[to alice]  last")
	bob.Types(strings.Repeat("noise\r", 20))
	fakecluster.Until(t, "said", func() bool {
		n := 0
		w.N1.View(func(st *fsm.State) { n = len(st.History().Last("#lobby", 99)) })
		return n == 20
	})

	alice = n2.Arrive("alice")
	alice.Sees("-- 2 messages for you; /mentions")
	alice.Sees("[carol]  hidden")
	alice.Sees("[bob]  last")
	alice.SawNot("seen")
	alice.Types("\x04")
	alice.Ends()

	alice = n1.InLobby("alice") // both have been read
	alice.Types("/names\r")
	alice.Sees("#lobby, 3: alice, bob, carol")
	alice.SawNot("hidden")
	alice.SawNot("@bob")
}
