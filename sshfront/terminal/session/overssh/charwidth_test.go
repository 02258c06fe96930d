package overssh

import (
	"strings"
	"testing"

	"github.com/clipperhouse/displaywidth"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// Some terminals draw ambiguous-width characters in two cells. If a row of them overflowed, the rest of the text
// would start in the first column and look like a message from another user.
func TestAmbiguousWidthTextCannotForgeMessageLine(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	forged := strings.Repeat("“", 31) + "aa10:50     小红  我同意停机"
	for _, answer := range []string{"", "\x1b[1;4R"} { // Test both before and after the terminal answers the width probe.
		alice.Type(answer)
		bob.Type(forged + "\r")
		alice.WaitForText("同意停机")
	}
	wide := displaywidth.Options{EastAsianWidth: true, ControlSequences: true}
	for row := range strings.SplitSeq(alice.Out.String(), "\r\n") {
		row = row[strings.LastIndexByte(row, '\r')+1:] // Skip the prompt that this row overwrote.
		if n := wide.String(row); strings.Contains(row, "“") && n > 80 {
			t.Errorf("%d cells: %q", n, row)
		}
	}
	alice.Type("\x1b[1;3R") // An unsolicited cursor position report is ignored.
	alice.Type("hello\r")
	bob.WaitForText("alice  hello")
}

func TestNonUTF8TerminalIsWarnedAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	alice.Type("\x1b[1;5R")
	alice.WaitForText("Your terminal does not send UTF-8.")
	alice.Type("/nick \xd0\xa1\r\xd0\xa1\rhello\r") // The GB18030 encoding of 小 is also the valid UTF-8 encoding of Cyrillic С.
	bob.WaitForText("alice  hello")
	if s := bob.Out.String(); strings.Contains(s, "С") || strings.Count(alice.Out.String(), "Your terminal does not") != 1 {
		t.Errorf("bob reads %s\nalice reads %s", s, alice.Out.String())
	}
}
