package overssh

import (
	"strings"
	"testing"
	"time"

	"moniker/sshfront"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestKeyboardWorksAfterUnterminatedPaste(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Paste = time.Nanosecond })
	alice := h.LogInToLobby("alice")
	alice.Type("\x1b[200~cut off")
	alice.WaitForText("#lobby alice> cut off")
	alice.Type("\r")
	alice.WaitForText("alice  cut off")
	alice.Type("\x1b[200~again\rand more")
	alice.WaitForText("again⏎\r\nand more")
	alice.Type("\x03")
	alice.Type("after\r")
	if s := alice.WaitForText("alice  after"); strings.Contains(s, "alice  again") {
		t.Errorf("what was dropped is said:\n%s", s)
	}
}
