package timeline_test

import (
	"strings"
	"testing"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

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
	if _, last, _ := strings.Cut(shown, "[to bob]  old"); !strings.Contains(last, "alice: in the lobby") || strings.Contains(last, "#lobby 1>") {
		t.Errorf("alice is shown\n%s", shown)
	}
}
