package session_test

import (
	"strings"
	"testing"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/line"
)

// The colours for a dark background are used once the terminal has answered. Its answer is not
// taken for typed text.
func TestTerminalIsAskedOnceForItsBackground(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.Arrive("bob")
	p := h.Session(h.Dial("alice", "alice"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Sees(line.AskBackground)
	if n := strings.Count(bob.Out.String(), line.AskBackground); n != 0 {
		t.Errorf("somebody without colours was asked %d times", n)
	}
	p.Types("he\x1b]11;rgb:1e1e/1e1e")
	p.Types("/2e2e\x1b\\llo\r")
	p.Sees("hello")
	if out := p.Out.String(); strings.Contains(out, "rgb") || strings.Count(out, line.AskBackground) != 1 {
		t.Errorf("%q", out)
	}
}
