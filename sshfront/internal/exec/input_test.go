package exec_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/test/long"
)

// adds runs a command, and returns the texts that it has added to the lobby.
func adds(h *fronttest.Server, w *fakecluster.World, command, input string) (said []string, status int, stderr string) {
	h.T.Helper()
	before := len(w.Said("#lobby"))
	status, _, stderr = h.Pipes("ci", command, input)
	return w.Said("#lobby")[before:], status, stderr
}

func TestSendReadsItsLineAsPeopleWriteIt(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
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
		if said, status, stderr := adds(h, w, c.command, c.input); status != 0 || stderr != "" || !slices.Equal(said, []string{c.said}) {
			t.Errorf("%q: said %q, %d %q", c.command, said, status, stderr)
		}
	}
	for command, why := range map[string]string{
		"send lobby --lines":         "options stand before ROOM",
		"send lobby --id":            "options stand before ROOM",
		"send lobby --id a --json -": "options stand before ROOM",
		"send lobby --json hello":    "write -- before ROOM",
		"send lobby --id=5 hello":    "options stand before ROOM",
		"send lobby -- --json hello": "options stand before ROOM",
		"send lobby - --json":        "options stand before ROOM",
		"send lobby -h":              "options stand before ROOM",
		`send "lobby hi`:             "a quote is not closed",
	} {
		if said, status, stderr := adds(h, w, command, ""); status != 2 || !strings.Contains(stderr, why) || len(said) > 0 {
			t.Errorf("%q: said %q, %d %q", command, said, status, stderr)
		}
	}
	if said, status, stderr := adds(h, w, "send --lines=false --lines lobby", "a\nb\n"); status != 0 || len(said) != 2 || !strings.Contains(stderr, "--lines is given more than once") {
		t.Errorf("a repeated option: said %q, %d %q", said, status, stderr)
	}
	if _, _, stderr := adds(h, w, "send ops hi", ""); !strings.Contains(stderr, "ssh HOST join ops") {
		t.Errorf("a missing room: %q", stderr)
	}
	if said, status, stderr := adds(h, w, "send lobby", "ok\n\x1b$B%S%k%I\x1b(B\n"); status != 1 || len(said) > 0 || !strings.Contains(stderr, "line 2 is neither") {
		t.Errorf("ISO-2022-JP: said %q, %d %q", said, status, stderr)
	}
}

func TestSendAtATerminalNeedsText(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.Session(h.Dial("ci", "ci"))
	h.Must(p.Session.RequestPty("xterm", 0, 0, nil))
	h.Must(p.Session.Start("send lobby"))
	if status, shown := p.Ends(), p.Out.String()+p.Err.String(); status != 2 || !strings.Contains(shown, "ssh -T") {
		t.Errorf("%d %q", status, shown)
	}
}

func TestPipedTextBesideTextIsReported(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.Hold() // so that the piped text has arrived before the message is accepted
	c := h.Dial("ci", "ci")
	p := h.Session(c)
	h.Must(p.Session.Start("send lobby Backup failed:"))
	p.Types("the log\n")
	_, _, err := c.SendRequest("ping", true, nil)
	h.Must(err)
	w.Release()
	if status := p.Ends(); status != 0 || !strings.Contains(p.Err.String(), "what is piped in was not") || !slices.Equal(w.Said("#lobby"), []string{"Backup failed:"}) {
		t.Errorf("%d %q %q", status, p.Err.String(), w.Said("#lobby"))
	}
}

func TestStreamContinuesAfterBadBytesAndRedraws(t *testing.T) {
	long.SkipIfShort(t, "it waits for five pauses in real time")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.Session(h.Dial("ci", "ci"))
	h.Must(p.Session.Start("send lobby"))
	for i, piece := range []string{"\xe4 first\n", "a\n\r10%", "\r50%\r100%\n", "caf\xe9\n", "b\n"} {
		p.Types(piece)
		fakecluster.Until(t, "the line is sent", func() bool { return len(w.Said("#lobby")) > i })
	}
	p.In.Close()
	status, want := p.Ends(), []string{"\ufffd first", "a", "100%", "caf\ufffd", "b"}
	if said := w.Said("#lobby"); status != 1 || !slices.Equal(said, want) || strings.Count(p.Err.String(), "line 1 is neither") != 1 {
		t.Errorf("said %q, %d %q", said, status, p.Err.String())
	}
}

func TestStreamThatNeverPausesIsSent(t *testing.T) {
	fronttest.WaitsInRealTime(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.Session(h.Dial("ci", "ci"))
	h.Must(p.Session.Start("send lobby"))
	written := 0
	fakecluster.Until(t, "the first lines are sent", func() bool {
		p.Types("y\n")
		written += 2
		return len(w.Said("#lobby")) > 0
	})
	if written > 1_000_000 {
		t.Errorf("the lines have waited for a full buffer")
	}
}

func TestIDThatIsUsedForOtherTextLosesNothing(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range []struct{ input, said, stderr string }{
		{"backup\nok\n", "backup|ok", ""},
		{"backup\nFAILED\n", "backup|FAILED", ""},
		{"backup\nFAILED\n", "", "skipped 2 messages"},
		{"backup\nok\n", "backup|ok", ""},
		{"backup\n", "backup", ""},
		{"backup\nlate\n", "late", "skipped 1 message "},
	} {
		said, status, stderr := adds(h, w, "send --lines --id nightly lobby", c.input)
		if status != 0 || strings.Join(said, "|") != c.said || !strings.Contains(stderr, c.stderr) || c.stderr == "" && stderr != "" {
			t.Errorf("%q: said %q, %d %q", c.input, said, status, stderr)
		}
	}
}

func TestIDOfALongTextSkipsOnlyThatText(t *testing.T) {
	long.SkipIfShort(t, "it sends long texts")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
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
		said, status, stderr := adds(h, w, "send --id log lobby", c.input)
		if len(said) != c.said || status != c.status || status == 1 && !strings.Contains(stderr, "Use another id") {
			t.Errorf("text %d: %d messages, %d %q", i, len(said), status, stderr)
		}
	}
}

func TestCodeArrivesAsItIs(t *testing.T) {
	const code = "ls *foo* _bar_ :tada:\na\tb\nlonger\tc"
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InLobby("bob")
	h.Pipes("a-long-name", "send lobby", code+"\n")
	const indent = "\r\n                "
	bob.Sees("a-long-name" + indent + "ls *foo* _bar_ :tada:" + indent + "a       b" + indent + "longer  c")
	if _, out, _ := h.Pipes("bob", "tail -n 1 --raw lobby", ""); out != code+"\n" {
		t.Errorf("tail --raw prints %q", out)
	}
	h.InLobby("carol").Sees("ls *foo* _bar_ :tada:") // from the history
	h.Pipes("ci", "send --markdown lobby", "done :tada:")
	bob.Sees("done 🎉")

	bob.Types("\x1b[200~make :tada:\r\tcc *a*\x1b[201~")
	bob.Sees("make :tada:⏎\r\n⇥cc *a*")
	bob.Types("\r")
	bob.Sees("bob  make :tada:" + indent + "        cc *a*")
	if said := w.Said("#lobby"); said[len(said)-1] != "make :tada:\n\tcc *a*" {
		t.Errorf("said %q", said)
	}
	bob.Types("\x1b[A again\r")
	bob.Sees("bob  make :tada:" + indent + "        cc *a* again")
	bob.Types("/msg carol look: \x1b[200~:tada:\rb\x1b[201~\r")
	bob.Sees("look: :tada:\r\n")
	bob.Types("\x1b[200~code :tada:\rb\x1b[201~\nwhy?\r")
	bob.Sees("bob  code :tada:")
	bob.Types("typed :tada:\nrows\r")
	bob.Sees("typed 🎉")
}

func TestLongPasteIsOfferedAsSeveralMessages(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InLobby("bob")
	var lines []string
	for n := range 130 {
		lines = append(lines, fmt.Sprint("line ", n))
	}
	lines[60], lines[120] = "/me is no command here", "//nor this"
	text := strings.Join(lines, "\n")
	bob.Types("\x1b[200~" + text + "\x1b[201~\r")
	bob.Sees("Enter sends it as 3 messages")
	bob.Types("\x03first\r")
	bob.Sees("bob  first")
	bob.Types("\x1b[200~" + text + "\x1b[201~\r/msg nobody a secret\r") // it must not become a part of the paste
	bob.Sees("Nobody has the name nobody")
	bob.Types("\r")
	fakecluster.Until(t, "the parts are sent", func() bool { return len(w.Said("#lobby")) == 4 })
	bob.Types("last\r")
	bob.Sees("bob  last")
	if said := w.Said("#lobby"); len(said) != 5 || strings.Join(said, "\n") != "first\n"+text+"\nlast" {
		t.Errorf("said %q", said)
	}
	bob.Types("\x1b[200~" + strings.Repeat(text, 20) + "\x1b[201~\r")
	bob.Sees("ssh HOST send ROOM < FILE")
}

func TestPipedLinesLoseColoursWhole(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.Come("ci", "ci", false)
	p.Types("\x1b[1mbold\x1b(B\x1b[m\ttext\n\x1b$B%S%k\x1b(B\n")
	p.In.Close()
	if status, said := p.Ends(), w.Said("#lobby"); status != 1 || !slices.Equal(said, []string{"bold\ttext"}) {
		t.Errorf("said %q, %d", said, status)
	}
}

func TestPartsOfAPasteAreSaidOnceWhenTheNodeDies(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	text := strings.Repeat("a\n", 60) + "/me waves\n" + strings.Repeat("b\n", 59) + "  /msg bob the end"
	alice.Types("\x1b[200~" + text + "\x1b[201~\r")
	alice.Sees("Enter sends it as 3 messages")
	w.Hold()
	alice.Types("\r")
	fakecluster.Until(t, "proposed", func() bool { return w.Waiting() > 0 })
	alice.Kill("n1")
	w.Release()
	alice.Sees("reconnected to n2")
	alice.Types("last\r")
	alice.Sees("alice  last")
	if said := w.Said("#lobby"); strings.Join(said, "\n") != text+"\nlast" {
		t.Errorf("said %q", said)
	}
}
