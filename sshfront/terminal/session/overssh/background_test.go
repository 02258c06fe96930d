package overssh

import (
	"strings"
	"testing"

	"moniker/sshfront/terminal/line"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// A colour terminal is asked for its background exactly once, and its response is not treated as typed text.
func TestTerminalIsAskedOnceForItsBackground(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogIn("bob")
	p := h.NewSession(h.Dial("alice", "alice"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.WaitForText(line.AskBackground)
	if n := strings.Count(bob.Out.String(), line.AskBackground); n != 0 {
		t.Errorf("somebody without colours was asked %d times", n)
	}
	p.Type("he\x1b]11;rgb:1e1e/1e1e")
	p.Type("/2e2e\x1b\\llo\r")
	p.WaitForText("hello")
	if out := p.Out.String(); strings.Contains(out, "rgb") || strings.Count(out, line.AskBackground) != 1 {
		t.Errorf("the output is %q, want one query for the background, and no echo of its answer", out)
	}
}
