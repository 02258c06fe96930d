package exec_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
)

// runAndCollectPosts runs a command and returns the messages that it posted to the lobby.
func runAndCollectPosts(h *fronttest.Server, w *fakecluster.Cluster, command, input string) (posted []string, status int, stderr string) {
	h.T.Helper()
	before := len(w.PostedTexts("#lobby"))
	status, _, stderr = h.ExecWithInput("ci", command, input)
	return w.PostedTexts("#lobby")[before:], status, stderr
}

func TestSendParsesCommandLineVariants(t *testing.T) {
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
		{"send lobby", "disk \x1b[01;31m\x1b[KERROR\x1b[m\x1b[K\r\r\n\r 9%\r100%\r\n", "disk ERROR\n\n 9%\n100%"},
		{"send lobby", "[db3\r] backup FAILED\n", "[db3\n] backup FAILED"},
		{"send lobby", "\xff\xfea\x00\r\x00\n\x00\xe9\x00", "a\né"},
		{"send lobby", "all:\n\tcc -o a\ta.c\n", "all:\n\tcc -o a\ta.c"},
	} {
		if posted, status, stderr := runAndCollectPosts(h, w, c.command, c.input); status != 0 || stderr != "" || !slices.Equal(posted, []string{c.said}) {
			t.Errorf("%q: said %q, %d %q", c.command, posted, status, stderr)
		}
	}
	for command, reason := range map[string]string{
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
		if posted, status, stderr := runAndCollectPosts(h, w, command, ""); status != 2 || !strings.Contains(stderr, reason) || len(posted) > 0 {
			t.Errorf("%q: said %q, %d %q", command, posted, status, stderr)
		}
	}
	if posted, status, stderr := runAndCollectPosts(h, w, "send --lines=false --lines lobby", "a\nb\n"); status != 0 ||
		len(posted) != 2 || !strings.Contains(stderr, "--lines is given more than once") {
		t.Errorf("a repeated option: said %q, %d %q", posted, status, stderr)
	}
	if _, _, stderr := runAndCollectPosts(h, w, "send ops hi", ""); !strings.Contains(stderr, "ssh HOST join ops") {
		t.Errorf("a missing room: %q", stderr)
	}
	if posted, status, stderr := runAndCollectPosts(h, w, "send lobby", "ok\n\x1b$B%S%k%I\x1b(B\n"); status != 1 ||
		len(posted) > 0 || !strings.Contains(stderr, "line 2 is not UTF-8") {
		t.Errorf("ISO-2022-JP: said %q, %d %q", posted, status, stderr)
	}
}

func TestSendWithPTYRequiresTextArgument(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.NewSession(h.Dial("ci", "ci"))
	h.Must(p.Session.RequestPty("xterm", 0, 0, nil))
	h.Must(p.Session.Start("send lobby"))
	if status, shown := p.WaitExit(), p.Out.String()+p.Err.String(); status != 2 || !strings.Contains(shown, "ssh -T") {
		t.Errorf("status %d, output %q, want status 2 and a hint to ssh -T", status, shown)
	}
}

func TestSendCommandWarnsIfGivenBothTextAndPipedInput(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.PauseCommits() // so that the piped text has arrived before the message is accepted
	c := h.Dial("ci", "ci")
	p := h.NewSession(c)
	h.Must(p.Session.Start("send lobby Backup failed:"))
	p.Type("the log\n")
	_, _, err := c.SendRequest("ping", true, nil)
	h.Must(err)
	w.ResumeCommits()
	if status := p.WaitExit(); status != 0 || !strings.Contains(p.Err.String(), "what is piped in was not") ||
		!slices.Equal(w.PostedTexts("#lobby"), []string{"Backup failed:"}) {
		t.Errorf("status %d, stderr %q, posts %q, want status 0, a warning about the piped input, and only the argument posted", status, p.Err.String(), w.PostedTexts("#lobby"))
	}
}

func TestPipedStreamSurvivesInvalidBytesAndCarriageReturns(t *testing.T) {
	long.SkipIfShort(t, "it waits for five pauses in real time")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.NewSession(h.Dial("ci", "ci"))
	h.Must(p.Session.Start("send lobby"))
	for i, piece := range []string{"\xe4 first\n", "a\r10%", "\r", "caf\xe9\n", "b\n"} {
		p.Type(piece)
		fakecluster.WaitUntil(t, "the line is sent", func() bool { return len(w.PostedTexts("#lobby")) > i })
	}
	p.In.Close()
	status, want := p.WaitExit(), []string{"\ufffd first", "a", "10%", "caf\ufffd", "b"}
	if posted := w.PostedTexts("#lobby"); status != 1 || !slices.Equal(posted, want) || strings.Count(p.Err.String(), "line 1 is not UTF-8") != 1 {
		t.Errorf("said %q, %d %q", posted, status, p.Err.String())
	}
}

func TestPipedInputIsSentEvenIfItNeverPauses(t *testing.T) {
	fronttest.MarkRealTimeTest(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.NewSession(h.Dial("ci", "ci"))
	h.Must(p.Session.Start("send lobby"))
	written := 0
	fakecluster.WaitUntil(t, "the first lines are sent", func() bool {
		p.Type("y\n")
		written += 2
		return len(w.PostedTexts("#lobby")) > 0
	})
	if written > 1_000_000 {
		t.Errorf("the lines have waited for a full buffer")
	}
}

func TestDifferentTextIsSentEvenIfIdempotencyKeyIsReused(t *testing.T) {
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
		posted, status, stderr := runAndCollectPosts(h, w, "send --lines --id nightly lobby", c.input)
		if status != 0 || strings.Join(posted, "|") != c.said || !strings.Contains(stderr, c.stderr) || c.stderr == "" && stderr != "" {
			t.Errorf("%q: said %q, %d %q", c.input, posted, status, stderr)
		}
	}
}

func TestRetriedSendResumesOnlyIfEarlierTextIsUnchanged(t *testing.T) {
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
		posted, status, stderr := runAndCollectPosts(h, w, "send --id log lobby", c.input)
		if len(posted) != c.said || status != c.status || status == 1 && !strings.Contains(stderr, "Use another id") {
			t.Errorf("text %d: %d messages, %d %q", i, len(posted), status, stderr)
		}
	}
}

func TestPipedAndPastedCodeArrivesVerbatim(t *testing.T) {
	const code = "ls *foo* _bar_ :tada:\na\tb\nlonger\tc"
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	h.ExecWithInput("a-long-name", "send lobby", code+"\n")
	const indent = "\r\n                "
	bob.WaitForText("a-long-name" + indent + "ls *foo* _bar_ :tada:" + indent + "a       b" + indent + "longer  c")
	if _, out, _ := h.ExecWithInput("bob", "tail -n 1 --raw lobby", ""); out != code+"\n" {
		t.Errorf("tail --raw prints %q", out)
	}
	h.LogInToLobby("carol").WaitForText("ls *foo* _bar_ :tada:") // from the history
	h.ExecWithInput("ci", "send --markdown lobby", "done :tada:")
	bob.WaitForText("done 🎉")

	bob.Type("\x1b[200~make :tada:\r\tcc *a*\x1b[201~")
	bob.WaitForText("make :tada:⏎\r\n⇥cc *a*")
	bob.Type("\r")
	bob.WaitForText("bob  make :tada:" + indent + "        cc *a*")
	if posted := w.PostedTexts("#lobby"); posted[len(posted)-1] != "make :tada:\n\tcc *a*" {
		t.Errorf("said %q", posted)
	}
	bob.Type("\x1b[A again\r")
	bob.WaitForText("bob  make :tada:" + indent + "        cc *a* again")
	bob.Type("/msg carol look: \x1b[200~:tada:\rb\x1b[201~\r")
	bob.WaitForText("look: :tada:\r\n")
	bob.Type("\x1b[200~code :tada:\rb\x1b[201~\nwhy?\r")
	bob.WaitForText("bob  code :tada:")
	bob.Type("typed :tada:\nrows\r")
	bob.WaitForText("typed 🎉")
}

func TestTerminalOffersToSplitLongPasteIntoMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		bob := h.LogInToLobby("bob")
		var lines []string
		for n := range 130 {
			lines = append(lines, fmt.Sprint("line ", n))
		}
		lines[60], lines[120] = "/me is no command here", "//nor this"
		text := strings.Join(lines, "\n")
		bob.Type("\x1b[200~" + text + "\x1b[201~\r")
		bob.WaitForText("Enter sends it as 3 messages")
		bob.Type("\x03first\r")
		bob.WaitForText("bob  first")
		bob.Type("\x1b[200~" + text + "\x1b[201~\r/msg nobody a secret\r") // the /msg must not become part of the paste
		bob.WaitForText("No user has the nickname nobody")
		bob.Type("\r")
		fakecluster.WaitUntil(t, "the parts are sent", func() bool { return len(w.PostedTexts("#lobby")) == 4 })
		bob.Type("last\r")
		bob.WaitForText("bob  last")
		if posted := w.PostedTexts("#lobby"); len(posted) != 5 || strings.Join(posted, "\n") != "first\n"+text+"\nlast" {
			t.Errorf("said %q", posted)
		}
		bob.Type("\x1b[200~" + strings.Repeat(text, 20) + "\x1b[201~\r")
		bob.WaitForText("ssh HOST send ROOM < FILE")
	})
}

func TestColourEscapesAreStrippedFromPipedLines(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.LogInWithKey("ci", "ci", false)
	p.Type("\x1b[1mbold\x1b(B\x1b[m\ttext\n\x1b$B%S%k\x1b(B\n")
	p.In.Close()
	if status, posted := p.WaitExit(), w.PostedTexts("#lobby"); status != 1 || !slices.Equal(posted, []string{"bold\ttext"}) {
		t.Errorf("said %q, %d", posted, status)
	}
}

func TestSplitPasteIsPostedOnceAcrossNodeFailure(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	text := strings.Repeat("a\n", 60) + "/me waves\n" + strings.Repeat("b\n", 59) + "  /msg bob the end"
	alice.Type("\x1b[200~" + text + "\x1b[201~\r")
	alice.WaitForText("Enter sends it as 3 messages")
	w.PauseCommits()
	alice.Type("\r")
	fakecluster.WaitUntil(t, "proposed", func() bool { return w.PendingProposals() > 0 })
	alice.MakeNodeUnreachable("n1")
	w.ResumeCommits()
	alice.WaitForText("reconnected to n2")
	alice.Type("last\r")
	alice.WaitForText("alice  last")
	if posted := w.PostedTexts("#lobby"); strings.Join(posted, "\n") != text+"\nlast" {
		t.Errorf("said %q", posted)
	}
}
