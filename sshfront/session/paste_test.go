package session_test

import (
	"strings"
	"testing"
	"time"

	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func TestKeysWorkAfterAnUnfinishedPaste(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Paste = time.Nanosecond })
	alice := h.InLobby("alice")
	alice.Types("\x1b[200~cut off")
	alice.Sees("#lobby alice> cut off")
	alice.Types("\r")
	alice.Sees("alice  cut off")
	alice.Types("\x1b[200~again\rand more")
	alice.Sees("again⏎\r\nand more")
	alice.Types("\x03")
	alice.Types("after\r")
	if s := alice.Sees("alice  after"); strings.Contains(s, "alice  again") {
		t.Errorf("what was dropped is said:\n%s", s)
	}
}
