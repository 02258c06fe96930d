package queue_test

import (
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

// vanish cuts the connection of a user, and waits until the cluster knows.
func vanish(p *fronttest.User, w *fakecluster.World, name string) {
	p.T.Helper()
	p.Client.Close()
	fakecluster.Until(p.T, "in grace", func() bool { return w.State(name).State == lease.Grace })
}

const inPrompt = " when your connection was lost is in your prompt."

func TestDraftWaitsForTheNextLogin(t *testing.T) {
	for place, enter := range map[string]string{"#lobby": "", "#ops": "/join #ops\r", "@bob": "/query bob\r"} {
		t.Run(place, func(t *testing.T) {
			w := fakecluster.New(t)
			h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
			h2.InLobby("bob")
			alice := h1.InLobby("alice")
			alice.Types(enter)
			alice.Sees(place + " alice> ")
			alice.Types("half a li")
			alice.Sees(place + " alice> half a li")
			vanish(alice, w, "alice")

			alice = h2.Arrive("alice")
			alice.Sees("What you had typed for " + place + inPrompt)
			alice.Sees(place + " alice> half a li")
			fakecluster.Until(t, "handed over", func() bool { return !w.KeptDraft("alice") })
		})
	}
}

func TestDraftIsSentOnceToItsRoom(t *testing.T) {
	w := fakecluster.New(t)
	h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob, alice := h2.InLobby("bob"), h1.InLobby("alice")
	alice.Types("half a li")
	alice.Sees("alice> half a li")
	vanish(alice, w, "alice")
	alice = h2.Arrive("alice")
	alice.Sees("alice> half a li")
	alice.Types("\x1b[F") // a key that is no text, as of a user who goes on with the line
	alice.Types("ne\r")
	bob.Sees("alice  half a line")
	vanish(alice, w, "alice")
	alice = h1.InLobby("alice")
	alice.SawNot(inPrompt)
}

func TestDraftIsNotKeptAfterAPlannedEnd(t *testing.T) {
	for name, leave := range map[string]func(*fakecluster.World, *fronttest.User){
		"a kick": func(w *fakecluster.World, _ *fronttest.User) {
			w.OK(w.N1.Inc, fsm.Kick{Session: w.State("alice").Live[0]})
		},
		"Ctrl-D": func(_ *fakecluster.World, alice *fronttest.User) { alice.Types("\x15\x04") },
		"/quit":  func(_ *fakecluster.World, alice *fronttest.User) { alice.Types("\x15/quit\r") },
	} {
		t.Run(name, func(t *testing.T) {
			w := fakecluster.New(t)
			h := fronttest.StartServer(t, w.N1, nil)
			alice := h.InLobby("alice")
			alice.Types("half a li")
			alice.Sees("alice> half a li")
			leave(w, alice)
			alice.Ends()
			if w.KeptDraft("alice") {
				t.Error("the draft is kept")
			}
		})
	}
}

// A draft for a room that its author cannot enter any more is in no prompt.
func TestDraftForAClosedRoomIsInTheHistory(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob, alice := h.InLobby("bob"), h.InLobby("alice")
	bob.Types("/join #ops\r")
	bob.Sees("#ops bob> ")
	alice.Types("/join #ops\r")
	alice.Sees("#ops alice> ")
	alice.Types("half a li")
	alice.Sees("#ops alice> half a li")
	vanish(alice, w, "alice")
	bob.Types("/kick alice\r")
	bob.Sees("alice was kicked by bob")
	alice = h.InLobby("alice")
	alice.Sees("What you typed for #ops was not sent. To get it back, press Up.")
	alice.SawNot("alice> half")
	alice.Types("\x1b[A")
	alice.Sees("#lobby alice> half a li")
}

// The draft of a client that stands still is at the next login, too. Where it is still in the
// prompt, it is not shown again.
func TestDraftDuringAStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.Restless(t)
		h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice, tap := h1.Tapped("alice")
		alice.Sees("#lobby alice> ")
		alice.Types("half a li")
		alice.Sees("alice> half a li")
		tap.Shut()
		fakecluster.Until(t, "kept", func() bool { return w.KeptDraft("alice") })
		tap.Open()
		alice.Sees("Nothing was said.")
		fakecluster.Until(t, "forgotten", func() bool { return !w.KeptDraft("alice") })
		tap.Shut()
		fakecluster.Until(t, "kept", func() bool { return w.KeptDraft("alice") })
		other := h2.Arrive("alice")
		other.Sees("What you had typed for #lobby" + inPrompt)
		other.Sees("#lobby alice> half a li")
	})
}
