package sshfront

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// adds runs a command, and returns the texts that it has added to the lobby.
func (h *testServer) adds(w *world, command, input string) (said []string, status int, stderr string) {
	h.t.Helper()
	before := len(w.said("#lobby"))
	status, _, stderr = h.pipes("ci", command, input)
	return w.said("#lobby")[before:], status, stderr
}

func TestSendReadsItsLineAsPeopleWriteIt(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	for _, c := range []struct{ command, input, said string }{
		{"send lobby\u00a0do not deploy", "", "do not deploy"},
		{"send\tlobby\u3000text", "", "text"},
		{`"send" "lobby" 'text'`, "", "'text'"},
		{`send --id "nightly build" “#lobby” secret result`, "", "secret result"},
		{"send --id=-x -- lobby -- text", "", "-- text"},
		{"send lobby -", "disk is full\n", "disk is full"},
		{"send lobby - an item", "", "- an item"},
		{"send lobby --force is needed, not --json", "", "--force is needed, not --json"},
		{"send lobby --", "", "--"},
		{"send lobby   a:\n  b:", "", "  a:\n  b:"},
		{"send lobby \x1b[1mbold\x1b[m", "", "bold"},
		{"send lobby", "disk \x1b[01;31m\x1b[KERROR\x1b[m\x1b[K\r\r\n\r 9%\r100%\r\n", "disk ERROR\n100%"},
		{"send lobby", "all:\n\tcc -o a\ta.c\n", "all:\n\tcc -o a\ta.c"},
	} {
		if said, status, stderr := h.adds(w, c.command, c.input); status != 0 || stderr != "" || !slices.Equal(said, []string{c.said}) {
			t.Errorf("%q: said %q, %d %q", c.command, said, status, stderr)
		}
	}
	for command, why := range map[string]string{
		"send lobby --lines":          "options stand before ROOM",
		"send lobby --id":             "options stand before ROOM",
		"send lobby --id a --json -":  "options stand before ROOM",
		"send lobby --json hello":     "write -- before ROOM",
		"send lobby --id=5 hello":     "options stand before ROOM",
		"send lobby -- --json hello":  "options stand before ROOM",
		"send lobby - --json":         "options stand before ROOM",
		"send lobby -h":               "options stand before ROOM",
		"send --id a --id b lobby hi": "--id is given twice",
		"tail -n 1 -n 2 lobby":        "--lines is given twice",
		`send "lobby hi`:              "a quote is not closed",
	} {
		if said, status, stderr := h.adds(w, command, ""); status != 2 || !strings.Contains(stderr, why) || len(said) > 0 {
			t.Errorf("%q: said %q, %d %q", command, said, status, stderr)
		}
	}
	if _, _, stderr := h.adds(w, "send ops hi", ""); !strings.Contains(stderr, "ssh HOST join ops") {
		t.Errorf("a missing room: %q", stderr)
	}
	if said, status, stderr := h.adds(w, "send lobby", "ok\n\x1b$B%S%k%I\x1b(B\n"); status != 1 || len(said) > 0 || !strings.Contains(stderr, "line 2 is neither") {
		t.Errorf("ISO-2022-JP: said %q, %d %q", said, status, stderr)
	}
}

func TestSendAtATerminalNeedsText(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	p := h.session(h.dial("ci", "ci"))
	h.must(p.session.RequestPty("xterm", 0, 0, nil))
	h.must(p.session.Start("send lobby"))
	if status, shown := p.ends(), p.out.String()+p.err.String(); status != 2 || !strings.Contains(shown, "ssh -T") {
		t.Errorf("%d %q", status, shown)
	}
}

func TestPipedTextBesideTextIsReported(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	w.hold() // so that the piped text has arrived before the message is accepted
	c := h.dial("ci", "ci")
	p := h.session(c)
	h.must(p.session.Start("send lobby Backup failed:"))
	p.types("the log\n")
	_, _, err := c.SendRequest("ping", true, nil)
	h.must(err)
	w.release()
	if status := p.ends(); status != 0 || !strings.Contains(p.err.String(), "what is piped in was not") || !slices.Equal(w.said("#lobby"), []string{"Backup failed:"}) {
		t.Errorf("%d %q %q", status, p.err.String(), w.said("#lobby"))
	}
}

func TestStreamContinuesAfterBadBytesAndRedraws(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	p := h.session(h.dial("ci", "ci"))
	h.must(p.session.Start("send lobby"))
	for i, piece := range []string{"\xe4 first\n", "a\n\r10%", "\r50%\r100%\n", "caf\xe9\n", "b\n"} {
		p.types(piece)
		until(t, "the line is sent", func() bool { return len(w.said("#lobby")) > i })
	}
	p.in.Close()
	status, want := p.ends(), []string{"\ufffd first", "a", "100%", "caf\ufffd", "b"}
	if said := w.said("#lobby"); status != 1 || !slices.Equal(said, want) || strings.Count(p.err.String(), "line 1 is neither") != 1 {
		t.Errorf("said %q, %d %q", said, status, p.err.String())
	}
}

func TestStreamThatNeverPausesIsSent(t *testing.T) {
	waitsInRealTime(t)
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	p := h.session(h.dial("ci", "ci"))
	h.must(p.session.Start("send lobby"))
	written := 0
	until(t, "the first lines are sent", func() bool {
		p.types("y\n")
		written += 2
		return len(w.said("#lobby")) > 0
	})
	if written > 1_000_000 {
		t.Errorf("the lines have waited for a full buffer")
	}
}

func TestIDThatIsUsedForOtherTextLosesNothing(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	for _, c := range []struct{ input, said, stderr string }{
		{"backup\nok\n", "backup|ok", ""},
		{"backup\nFAILED\n", "backup|FAILED", ""},
		{"backup\nFAILED\n", "", "skipped 2 messages"},
		{"backup\nok\n", "backup|ok", ""},
		{"backup\n", "backup", ""},
		{"backup\nlate\n", "late", "skipped 1 message "},
	} {
		said, status, stderr := h.adds(w, "send --lines --id nightly lobby", c.input)
		if status != 0 || strings.Join(said, "|") != c.said || !strings.Contains(stderr, c.stderr) || c.stderr == "" && stderr != "" {
			t.Errorf("%q: said %q, %d %q", c.input, said, status, stderr)
		}
	}
}

func TestIDOfALongTextSkipsOnlyThatText(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	lines := func(n int, letter string) string { return strings.Repeat(strings.Repeat(letter, 2999)+"\n", n) }
	for i, c := range []struct {
		input        string
		said, status int
	}{
		{lines(400, "a"), 400, 0},
		{lines(410, "a"), 10, 0},
		{lines(405, "a"), 0, 1},
		{lines(390, "a") + lines(30, "b"), 0, 1},
		{lines(400, "b"), 400, 0},
	} {
		said, status, stderr := h.adds(w, "send --id log lobby", c.input)
		if len(said) != c.said || status != c.status || status == 1 && !strings.Contains(stderr, "Use another id") {
			t.Errorf("text %d: %d messages, %d %q", i, len(said), status, stderr)
		}
	}
}

func TestCodeArrivesAsItIs(t *testing.T) {
	const code = "ls *foo* _bar_ :tada:\na\tb\nlonger\tc"
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	bob := h.inLobby("bob")
	h.pipes("a-long-name", "send lobby", code+"\n")
	const indent = "\r\n                "
	bob.sees("a-long-name" + indent + "ls *foo* _bar_ :tada:" + indent + "a       b" + indent + "longer  c")
	if _, out, _ := h.pipes("bob", "tail -n 1 --raw lobby", ""); out != code+"\n" {
		t.Errorf("tail --raw prints %q", out)
	}
	h.inLobby("carol").sees("ls *foo* _bar_ :tada:") // from the history
	h.pipes("ci", "send --markdown lobby", "done :tada:")
	bob.sees("done 🎉")

	bob.types("\x1b[200~make :tada:\r\tcc *a*\x1b[201~")
	bob.sees("make :tada:⏎\r\n⇥cc *a*")
	bob.types("\r")
	bob.sees("bob  make :tada:" + indent + "        cc *a*")
	if said := w.said("#lobby"); said[len(said)-1] != "make :tada:\n\tcc *a*" {
		t.Errorf("said %q", said)
	}
	bob.types("\x1b[A again\r")
	bob.sees("bob  make :tada:" + indent + "        cc *a* again")
	bob.types("/msg carol look: \x1b[200~:tada:\rb\x1b[201~\r")
	bob.sees("look: :tada:\r\n")
	bob.types("\x1b[200~code :tada:\rb\x1b[201~\nwhy?\r")
	bob.sees("bob  code :tada:")
	bob.types("typed :tada:\nrows\r")
	bob.sees("typed 🎉")
}

func TestLongPasteIsOfferedAsSeveralMessages(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	bob := h.inLobby("bob")
	var lines []string
	for n := range 130 {
		lines = append(lines, fmt.Sprint("line ", n))
	}
	lines[60], lines[120] = "/me is no command here", "//nor this"
	text := strings.Join(lines, "\n")
	bob.types("\x1b[200~" + text + "\x1b[201~\r")
	bob.sees("Enter sends it as 3 messages")
	bob.types("\x03first\r")
	bob.sees("bob  first")
	bob.types("\x1b[200~" + text + "\x1b[201~\r/msg nobody a secret\r") // it must not become a part of the paste
	bob.sees("Nobody has the name nobody")
	bob.types("\r")
	until(t, "the parts are sent", func() bool { return len(w.said("#lobby")) == 4 })
	bob.types("last\r")
	bob.sees("bob  last")
	if said := w.said("#lobby"); len(said) != 5 || strings.Join(said, "\n") != "first\n"+text+"\nlast" {
		t.Errorf("said %q", said)
	}
	bob.types("\x1b[200~" + strings.Repeat(text, 20) + "\x1b[201~\r")
	bob.sees("ssh HOST send ROOM < FILE")
}

func TestPipedLinesLoseColoursWhole(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	p := h.come("ci", "ci", false)
	p.types("\x1b[1mbold\x1b(B\x1b[m\ttext\n\x1b$B%S%k\x1b(B\n")
	p.in.Close()
	if status, said := p.ends(), w.said("#lobby"); status != 1 || !slices.Equal(said, []string{"bold\ttext"}) {
		t.Errorf("said %q, %d", said, status)
	}
}

func TestPartsOfAPasteAreSaidOnceWhenTheNodeDies(t *testing.T) {
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	text := strings.Repeat("a\n", 60) + "/me waves\n" + strings.Repeat("b\n", 59) + "  /msg bob the end"
	alice.types("\x1b[200~" + text + "\x1b[201~\r")
	alice.sees("Enter sends it as 3 messages")
	w.hold()
	alice.types("\r")
	until(t, "proposed", func() bool { return w.waiting() > 0 })
	alice.kill("n1")
	w.release()
	alice.sees("reconnected to n2")
	alice.types("last\r")
	alice.sees("alice  last")
	if said := w.said("#lobby"); strings.Join(said, "\n") != text+"\nlast" {
		t.Errorf("said %q", said)
	}
}
