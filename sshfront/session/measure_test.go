package session_test

import (
	"strings"
	"testing"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

// On a terminal that draws ambiguous characters in two cells, a row of them is twice as long. The
// rest of the text would start in the first column, as a message of another user does.
func TestNobodyForgesALineOnAWideTerminal(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	forged := strings.Repeat("“", 31) + "aa10:50     小红  我同意停机"
	for _, answer := range []string{"", "\x1b[1;4R"} { // before the terminal has answered, and after it
		alice.Types(answer)
		bob.Types(forged + "\r")
		alice.Sees("同意停机")
	}
	wide := displaywidth.Options{EastAsianWidth: true, ControlSequences: true}
	for row := range strings.SplitSeq(alice.Out.String(), "\r\n") {
		row = row[strings.LastIndexByte(row, '\r')+1:] // the prompt was there before
		if n := wide.String(row); strings.Contains(row, "“") && n > 80 {
			t.Errorf("%d cells: %q", n, row)
		}
	}
	alice.Types("\x1b[1;3R") // no question was asked, so this is no answer
	alice.Types("hello\r")
	bob.Sees("alice  hello")
}

func TestTerminalWithoutUTF8IsToldAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	alice.Types("\x1b[1;5R")
	alice.Sees("Your terminal does not send UTF-8.")
	alice.Types("/nick \xd0\xa1\r\xd0\xa1\rhello\r") // 小 in GB18030 is С in UTF-8
	bob.Sees("alice  hello")
	if s := bob.Out.String(); strings.Contains(s, "С") || strings.Count(alice.Out.String(), "Your terminal does not") != 1 {
		t.Errorf("bob reads %s\nalice reads %s", s, alice.Out.String())
	}
}
