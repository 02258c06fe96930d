package timeline_test

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// It is not known that the user has seen her own private message, and it is known that she has
// seen a later line of the room. She has missed neither, so both stand above the marker, in
// the order in which they were written.
func TestOwnMessagesStandInTheirOrder(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	bob := fronttest.StartServer(t, w.N2, nil).Arrive("bob")
	bob.Sees("#lobby bob> ")
	alice.Types("/msg bob between us\r")
	bob.Sees("between us")
	bob.Types("one\r")
	alice.Sees("bob  one")
	var sid id.Session
	var one id.Event
	w.N1.View(func(st *fsm.State) {
		sid = st.Lease().Of(testkey.ID("alice"))[0]
		last := st.History().Last("#lobby", 1)
		one = last[0].ID
	})
	w.OK(w.N1.Inc, fsm.Detach{Session: sid, Reads: []fsm.Position{{Session: sid.Number, Place: "#lobby", At: one}}})
	bob.Types("two\r")
	bob.Sees("bob  two")
	again := h.InLobby("alice").Out.String()
	for _, text := range []string{"between us", "  one", "-- 1 message since", "  two"} {
		_, rest, found := strings.Cut(again, text)
		if !found {
			t.Fatalf("%q does not stand in its place:\n%s", text, again)
		}
		again = rest
	}
}

func TestLoginWithADraftInAConversationShowsMentionsLast(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	alice.Types("/query bob\rold\rhalf")
	alice.Sees("[to bob]  old")
	alice.Sees("@bob alice> half")
	alice.Client.Close()
	fakecluster.Until(t, "alice has left", func() bool { return len(w.State("alice").Live) == 0 })
	bob.Types("alice: in the lobby\r")
	bob.Sees("bob  alice: in the lobby")

	alice = h.Arrive("alice")
	shown := alice.Sees("@bob alice> half")
	if _, last, _ := strings.Cut(shown, "[to bob]  old"); !strings.Contains(last, "alice: in the lobby") || !strings.Contains(last, "#lobby 1>") {
		t.Errorf("alice is shown\n%s", shown)
	}
}
