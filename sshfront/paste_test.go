package sshfront

import (
	"strings"
	"testing"
	"time"
)

func TestKeysWorkAfterAnUnfinishedPaste(t *testing.T) {
	h := startServer(t, newWorld(t).n1, func(c *Config) { c.Limits.Paste = time.Nanosecond })
	alice := h.inLobby("alice")
	alice.types("\x1b[200~cut off")
	alice.sees("#lobby alice> cut off")
	alice.types("\r")
	alice.sees("alice  cut off")
	alice.types("\x1b[200~again\rand more")
	alice.sees("again⏎\r\nand more")
	alice.types("\x03")
	alice.types("after\r")
	if s := alice.sees("alice  after"); strings.Contains(s, "alice  again") {
		t.Errorf("what was dropped is said:\n%s", s)
	}
}
