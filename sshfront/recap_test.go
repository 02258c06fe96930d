package sshfront

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
)

// It is not known that the user has seen her own private message, and it is known that she has
// seen a later line of the room. She has missed neither, so both stand above the marker, in
// the order in which they were written.
func TestOwnMessagesStandInTheirOrder(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	bob := startServer(t, w.n2, nil).arrive("bob")
	bob.sees("#lobby bob> ")
	alice.types("/msg bob between us\r")
	bob.sees("between us")
	bob.types("one\r")
	alice.sees("bob  one")
	var sid id.Session
	var one id.Event
	w.n1.View(func(st *fsm.State) {
		sid = st.Lease().Of(idOf("alice"))[0]
		last := st.History().Last("#lobby", 1)
		one = last[0].ID
	})
	w.ok(w.n1.inc, fsm.Detach{Session: sid, Reads: []fsm.Position{{Session: sid.Number, Place: "#lobby", At: one}}})
	bob.types("two\r")
	bob.sees("bob  two")
	again := h.inLobby("alice").out.String()
	for _, text := range []string{"between us", "  one", "-- 1 message since", "  two"} {
		_, rest, found := strings.Cut(again, text)
		if !found {
			t.Fatalf("%q does not stand in its place:\n%s", text, again)
		}
		again = rest
	}
}

func TestLoginWithADraftInAConversationShowsMentionsLast(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice, bob := h.inLobby("alice"), h.inLobby("bob")
	alice.types("/query bob\rold\rhalf")
	alice.sees("[to bob]  old")
	alice.sees("@bob alice> half")
	alice.client.Close()
	until(t, "alice has left", func() bool { return len(w.state("alice").Live) == 0 })
	bob.types("alice: in the lobby\r")
	bob.sees("bob  alice: in the lobby")

	alice = h.arrive("alice")
	shown := alice.sees("@bob alice> half")
	if _, last, _ := strings.Cut(shown, "[to bob]  old"); !strings.Contains(last, "alice: in the lobby") || !strings.Contains(last, "#lobby 1>") {
		t.Errorf("alice is shown\n%s", shown)
	}
}
