package sshfront

import (
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/lease"
)

// keptDraft reports whether the state has a draft of a user.
func (w *world) keptDraft(who string) (kept bool) {
	w.n1.View(func(st *fsm.State) { _, kept = st.Drafts().Of(idOf(who)) })
	return kept
}

// vanish cuts the connection of a user, and waits until the cluster knows.
func (p *testUser) vanish(w *world, name string) {
	p.t.Helper()
	p.client.Close()
	until(p.t, "in grace", func() bool { return w.state(name).State == lease.Grace })
}

const inPrompt = " when your connection was lost is in your prompt."

func TestDraftWaitsForTheNextLogin(t *testing.T) {
	for place, enter := range map[string]string{"#lobby": "", "#ops": "/join #ops\r", "@bob": "/query bob\r"} {
		t.Run(place, func(t *testing.T) {
			w := newWorld(t)
			h1, h2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
			h2.inLobby("bob")
			alice := h1.inLobby("alice")
			alice.types(enter)
			alice.sees(place + " alice> ")
			alice.types("half a li")
			alice.sees(place + " alice> half a li")
			alice.vanish(w, "alice")

			alice = h2.arrive("alice")
			alice.sees("What you had typed for " + place + inPrompt)
			alice.sees(place + " alice> half a li")
			until(t, "handed over", func() bool { return !w.keptDraft("alice") })
		})
	}
}

func TestDraftIsSentOnceToItsRoom(t *testing.T) {
	w := newWorld(t)
	h1, h2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	bob, alice := h2.inLobby("bob"), h1.inLobby("alice")
	alice.types("half a li")
	alice.sees("alice> half a li")
	alice.vanish(w, "alice")
	alice = h2.arrive("alice")
	alice.sees("alice> half a li")
	alice.types("\x1b[F") // a key that is no text, as of a user who goes on with the line
	alice.types("ne\r")
	bob.sees("alice  half a line")
	alice.vanish(w, "alice")
	alice = h1.inLobby("alice")
	alice.sawNot(inPrompt)
}

func TestDraftIsNotKeptAfterAPlannedEnd(t *testing.T) {
	for name, leave := range map[string]func(*world, *testUser){
		"a kick": func(w *world, _ *testUser) { w.ok(w.n1.inc, fsm.Kick{Session: w.state("alice").Live[0]}) },
		"Ctrl-D": func(_ *world, alice *testUser) { alice.types("\x15\x04") },
		"/quit":  func(_ *world, alice *testUser) { alice.types("\x15/quit\r") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			h := startServer(t, w.n1, nil)
			alice := h.inLobby("alice")
			alice.types("half a li")
			alice.sees("alice> half a li")
			leave(w, alice)
			alice.ends()
			if w.keptDraft("alice") {
				t.Error("the draft is kept")
			}
		})
	}
}

// A draft for a room that its author cannot enter any more is in no prompt.
func TestDraftForAClosedRoomIsInTheHistory(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	bob, alice := h.inLobby("bob"), h.inLobby("alice")
	bob.types("/join #ops\r")
	bob.sees("#ops bob> ")
	alice.types("/join #ops\r")
	alice.sees("#ops alice> ")
	alice.types("half a li")
	alice.sees("#ops alice> half a li")
	alice.vanish(w, "alice")
	bob.types("/kick alice\r")
	bob.sees("alice was kicked by bob")
	alice = h.inLobby("alice")
	alice.sees("What you typed for #ops was not sent. To get it back, press Up.")
	alice.sawNot("alice> half")
	alice.types("\x1b[A")
	alice.sees("#lobby alice> half a li")
}

// The draft of a client that stands still is at the next login, too. Where it is still in the
// prompt, it is not shown again.
func TestDraftDuringAStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := restless(t)
		h1, h2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
		alice, tap := h1.tapped("alice")
		alice.sees("#lobby alice> ")
		alice.types("half a li")
		alice.sees("alice> half a li")
		tap.shut()
		until(t, "kept", func() bool { return w.keptDraft("alice") })
		tap.open()
		alice.sees("Nothing was said.")
		until(t, "forgotten", func() bool { return !w.keptDraft("alice") })
		tap.shut()
		until(t, "kept", func() bool { return w.keptDraft("alice") })
		other := h2.arrive("alice")
		other.sees("What you had typed for #lobby" + inPrompt)
		other.sees("#lobby alice> half a li")
	})
}
