package timeline_test

import (
	"strings"
	"testing"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestLoginPrintsMentionsBelowRestoredDirectConversation(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	alice.Type("/query bob\rold\rhalf")
	alice.WaitForText("[to bob]  old")
	alice.WaitForText("@bob alice> half")
	alice.Client.Close()
	fakecluster.WaitUntil(t, "alice has left", func() bool { return len(w.NickStatus("alice").Live) == 0 })
	bob.Type("alice: in the lobby\r")
	bob.WaitForText("bob  alice: in the lobby")

	alice = h.LogIn("alice")
	shown := alice.WaitForText("@bob alice> half")
	if _, last, _ := strings.Cut(shown, "[to bob]  old"); !strings.Contains(last, "alice: in the lobby") || strings.Contains(last, "#lobby 1>") {
		t.Errorf("alice is shown\n%s", shown)
	}
}
