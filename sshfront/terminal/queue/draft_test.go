package queue_test

import (
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// dropConnection closes a user's connection and waits until their nickname is in its grace period.
func dropConnection(p *fronttest.User, w *fakecluster.Cluster, name string) {
	p.T.Helper()
	p.Client.Close()
	fakecluster.WaitUntil(p.T, "in grace", func() bool { return w.NickStatus(name).State == lease.Grace })
}

const inPrompt = " when your connection was lost is in your prompt."

func TestDraftIsRestoredAtNextLogin(t *testing.T) {
	for place, enter := range map[string]string{"#lobby": "", "#ops": "/join #ops\r", "@bob": "/query bob\r"} {
		t.Run(place, func(t *testing.T) {
			w := fakecluster.New(t)
			h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
			h2.LogInToLobby("bob")
			alice := h1.LogInToLobby("alice")
			alice.Type(enter)
			alice.WaitForText(place + " alice> ")
			alice.Type("half a li")
			alice.WaitForText(place + " alice> half a li")
			dropConnection(alice, w, "alice")

			alice = h2.LogIn("alice")
			alice.WaitForText("What you had typed for " + place + inPrompt)
			alice.WaitForText(place + " alice> half a li")
			fakecluster.WaitUntil(t, "handed over", func() bool { return !w.HasDraft("alice") })
		})
	}
}

func TestSentDraftIsNotRestoredAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		bob, alice := h2.LogInToLobby("bob"), h1.LogInToLobby("alice")
		alice.Type("half a li")
		alice.WaitForText("alice> half a li")
		dropConnection(alice, w, "alice")
		alice = h2.LogIn("alice")
		alice.WaitForText("alice> half a li")
		alice.Type("\x1b[F") // The End key shows that the user wants to continue the restored line.
		alice.Type("ne\r")
		bob.WaitForText("alice  half a line")
		dropConnection(alice, w, "alice")
		alice = h1.LogInToLobby("alice")
		alice.AssertNotShown(inPrompt)
	})
}

func TestDraftIsNotSavedAfterQuitOrKick(t *testing.T) {
	for name, leave := range map[string]func(*fakecluster.Cluster, *fronttest.User){
		"a kick": func(w *fakecluster.Cluster, _ *fronttest.User) {
			w.MustApply(w.N1.Inc, fsm.Kick{Session: w.NickStatus("alice").Live[0]})
		},
		"Ctrl-D": func(_ *fakecluster.Cluster, alice *fronttest.User) { alice.Type("\x15\x04") },
		"/quit":  func(_ *fakecluster.Cluster, alice *fronttest.User) { alice.Type("\x15/quit\r") },
	} {
		t.Run(name, func(t *testing.T) {
			w := fakecluster.New(t)
			h := fronttest.StartServer(t, w.N1, nil)
			alice := h.LogInToLobby("alice")
			alice.Type("half a li")
			alice.WaitForText("alice> half a li")
			leave(w, alice)
			alice.WaitExit()
			if w.HasDraft("alice") {
				t.Error("the draft is kept")
			}
		})
	}
}

// If the user can no longer enter the room of a saved draft, the draft goes into the prompt history instead of the
// prompt.
func TestDraftForInaccessibleRoomMovesToPromptHistory(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob, alice := h.LogInToLobby("bob"), h.LogInToLobby("alice")
	bob.Type("/join #ops\r")
	bob.WaitForText("#ops bob> ")
	alice.Type("/join #ops\r")
	alice.WaitForText("#ops alice> ")
	alice.Type("half a li")
	alice.WaitForText("#ops alice> half a li")
	dropConnection(alice, w, "alice")
	bob.Type("/kick alice\r")
	bob.WaitForText("alice was kicked by bob")
	alice = h.LogInToLobby("alice")
	alice.WaitForText("What you typed for #ops was not sent. To get it back, press Up.")
	alice.AssertNotShown("alice> half")
	alice.Type("\x1b[A")
	alice.WaitForText("#lobby alice> half a li")
}

// The draft of a stalled client is saved for the next login. If the client recovers, the saved copy is discarded,
// because the draft is still in its prompt.
func TestDraftIsSavedWhileClientIsStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.NewShortKeepaliveCluster(t)
		h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice, tap := h1.LogInPausable("alice")
		alice.WaitForText("#lobby alice> ")
		alice.Type("half a li")
		alice.WaitForText("alice> half a li")
		tap.Pause()
		fakecluster.WaitUntil(t, "kept", func() bool { return w.HasDraft("alice") })
		tap.Resume()
		alice.WaitForText("Back after")
		fakecluster.WaitUntil(t, "forgotten", func() bool { return !w.HasDraft("alice") })
		tap.Pause()
		fakecluster.WaitUntil(t, "kept", func() bool { return w.HasDraft("alice") })
		other := h2.LogIn("alice")
		other.WaitForText("What you had typed for #lobby" + inPrompt)
		other.WaitForText("#lobby alice> half a li")
	})
}
