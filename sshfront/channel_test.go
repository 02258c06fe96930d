package sshfront_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/lease"
	"moniker/sshfront"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestSessionWithoutPTYPostsLinesAndPrintsPlainText(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.LogInWithKey("alice", "alice", false)
	p.Type("one\ntwo\n/wohis\nthree") // EOF terminates the last line
	p.In.Close()
	if got := p.WaitExit(); got != 1 { // one line was refused, and a script sees only the exit status
		t.Errorf("exit status %d", got)
	}
	out := p.Out.String()
	for _, want := range []string{"#lobby on n1. Here: alice.\n", "10:30    alice  one\n", "10:30    alice  two\n", "10:30    alice  three\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	if strings.ContainsAny(out, "\x1b\r\a") || strings.Contains(out, "> ") {
		t.Errorf("a prompt or an escape in %q", out)
	}
	if got := p.Err.String(); !strings.HasPrefix(got, "/wohis is not a command. ") {
		t.Errorf("stderr %q", got)
	}
	if n := w.NickStatus("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

// The exit status must not be 0 for a line that may not have been sent.
func TestUnknownOutcomeOfPipedLineIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Commit = time.Second / 2 })
		p := h.LogInWithKey("alice", "alice", false)
		p.WaitForText("#lobby on n1. Here: alice.")
		w.PauseCommits()
		defer w.ResumeCommits()
		p.Type("one\ntwo\n")
		p.In.Close()
		if got := p.WaitExit(); got != 4 {
			t.Errorf("exit status %d", got)
		}
		if got := p.Err.String(); !strings.Contains(got, "Not sent: two") || !strings.Contains(got, "It is not known whether this was sent: one") {
			t.Errorf("stderr %q", got)
		}
	})
}

// The node stops while /nick is in flight. The user must not be led to believe that the command succeeded.
func TestUnknownOutcomeOfSlashCommandIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		p := h.LogInWithKey("alice", "alice", false)
		p.WaitForText("#lobby on n1")
		w.PauseCommits()
		p.Type("/nick nova\n/names\n")
		fakecluster.WaitUntil(t, "asked for", func() bool { return w.PendingProposals() == 1 })
		h.Stop()
		if exit := p.WaitExit(); exit != 4 {
			t.Errorf("exit status %d, want 4: not known", exit)
		}
		if got := p.Err.String(); got != "It is not known whether your last command was done.\nNot sent: /names\n"+
			"Your input was not read to its end, because n1 is stopping. The rest was not sent.\n" {
			t.Errorf("stderr is %q, want the unknown outcome, the unsent line and the unread input reported", got)
		}
		w.ResumeCommits()
	})
}

func TestManyPipedLinesAreAllSent(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.LogInWithKey("alice", "alice", false)
	var b strings.Builder
	for i := range 300 {
		fmt.Fprintf(&b, "line %d\n", i)
	}
	p.Type(b.String())
	p.In.Close()
	p.WaitExit()
	if n := strings.Count(p.Out.String(), "alice  line "); n != 300 {
		t.Errorf("%d lines of 300\n%s", n, p.Err.String())
	}
}

func TestPipedSessionFailsIfNicknameIsRefused(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	h.LogInToLobby("alice")
	for user, want := range map[string]string{
		"alice": "alice belongs to another key, and its owner is connected.\n", "no nickname": `" " cannot be in a nickname`,
	} {
		p := h.LogInWithKey(user, "mallory", false)
		if got := p.WaitExit(); got != 1 {
			t.Errorf("exit status %d", got)
		}
		if !strings.Contains(p.Err.String(), want) || p.Out.String() != "" {
			t.Errorf("stderr %q, stdout %q", p.Err.String(), p.Out.String())
		}
	}
}

func TestZeroOrHugePTYSizeIsTolerated(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.OpenShell(h.Dial("alice", "alice"), true, 0, 0)
	p.WaitForText("#lobby alice> ")
	p.Type("/xyzzy\r")
	p.WaitForText("message, type\r\ntwo slashes") // The first row has 80 columns.
	h.Must(p.Session.WindowChange(1<<31-1, 1<<31-1))
	p.Type("hello\r")
	p.WaitForText("alice  hello")
	h.Must(p.Session.WindowChange(0, 0))
	p.Type("again\r")
	p.WaitForText("alice  again")
}

func TestDumbTerminalGetsNoEscapes(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.NewSession(h.Dial("alice", "alice"))
	h.Must(p.Session.RequestPty("dumb", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.WaitForText("Here: alice.")
	p.Type("hello\n")
	if s := p.WaitForText("alice  hello\r\n"); strings.ContainsAny(s, "\x1b") {
		t.Errorf("an escape in %q", s)
	}
}

// Tables on a dumb terminal must be narrow enough that their rows do not wrap.
func TestTablesFitDumbTerminal(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	bob := h.LogInToOps("bob")
	bob.Type("/topic the disks of n3, and who is on call until noon\r")
	bob.WaitForText("--  bob set the topic")
	for width, row := range map[int]string{
		57: "#ops           -          1          1  the disks of ...\r\n",
		97: "#ops    -          1          1         the disks of n3, and who is on call until noon\r\n",
	} {
		p := h.NewSession(h.Dial("alice", "alice"))
		h.Must(p.Session.RequestPty("dumb", 24, width, nil))
		h.Must(p.Session.Shell())
		p.WaitForText("#lobby on n1.")
		p.Type("/rooms\n")
		p.WaitForText(row)
	}
}

func TestUnsupportedChannelsAndRequestsAreRefused(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	c := h.Dial("alice", "alice")
	if _, _, err := c.OpenChannel("direct-tcpip", nil); err == nil {
		t.Error("a tunnel was opened")
	}
	if ok, _, err := c.SendRequest("tcpip-forward", true, nil); ok || err != nil {
		t.Errorf("a forward was answered %v, %v", ok, err)
	}
	p := h.OpenShell(c, true, 80, 24)
	p.WaitForText("#lobby alice> ")
	for _, r := range []string{"subsystem", "x11-req", "auth-agent-req@openssh.com", "shell", "pty-req", "env"} {
		if ok, err := p.Session.SendRequest(r, true, nil); ok || err != nil {
			t.Errorf("%s was answered %v, %v", r, ok, err)
		}
	}
	p.Type("still here\r")
	p.WaitForText("alice  still here")
}

// Each session on a shared connection is a separate terminal. Ending one session does not affect the others.
func TestSessionsShareConnection(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	c := h.Dial("alice", "alice")
	var all []*fronttest.User
	for range sshfront.MaxSessions {
		p := h.OpenShell(c, true, 80, 24)
		p.WaitForText("#lobby alice> ")
		all = append(all, p)
	}
	if _, err := c.NewSession(); err == nil || !strings.Contains(err.Error(), "a connection can have 10 sessions at a time") {
		t.Errorf("one more: %v", err)
	}
	all[0].Type("hello\r")
	for _, p := range all {
		p.WaitForText("alice  hello")
	}
	all[0].Type("\x04")
	if got := all[0].WaitExit(); got != 0 {
		t.Errorf("exit status %d", got)
	}
	var p *fronttest.User
	fakecluster.WaitUntil(t, "let in again on the same connection", func() bool {
		s, err := c.NewSession()
		if err != nil {
			return false
		}
		p = &fronttest.User{T: t, Client: c, Session: s}
		s.Stdout, s.Stderr = &p.Out, &p.Err
		return true
	})
	h.Must(p.Session.Run("who"))
	if got := p.Out.String(); !strings.Contains(got, "alice") {
		t.Errorf("who says %q", got)
	}
	all[1].Type("again\r")
	all[2].WaitForText("alice  again")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("alice"))})
	for _, p := range all[1:] {
		if got := p.WaitExit(); got != 1 {
			t.Errorf("exit status %d of a banned user", got)
		}
	}
}

// `ssh -tt TAKEN@HOST </dev/null` closes its input before the nickname claim is refused.
func TestNicknameRefusalIsShownAfterEarlyEOF(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	w.PauseCommits()
	p := h.LogInWithKey("alice", "mallory", true)
	p.In.Close()
	fakecluster.WaitUntil(t, "asked for", func() bool { return w.PendingProposals() == 1 })
	w.ResumeCommits()
	if got := p.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	p.WaitForText("alice belongs to another key, and its owner is connected.")
	p.AssertNotShown("no answer from the other nodes")
}

func TestAdminCommandRequiresOperator(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Admin = func(_ context.Context, r sshfront.AdminRequest) int {
			in, _ := io.ReadAll(r.Stdin)
			fmt.Fprintf(r.Stdout, "%q by %s from %s, %d cells: %s", r.Args, r.Who, r.Address, r.Width, in)
			fmt.Fprint(r.Stderr, "hint")
			return 3
		}
	})
	status, out, stderr := h.Exec("alice", "admin nick list")
	if status != 1 || out != "" || !strings.HasPrefix(stderr, "moniker: admin needs an operator's key.\n  your key   "+string(testkey.ID("alice"))) {
		t.Errorf("status %d, stdout %q, stderr %q, want status 1 and a refusal that names the key", status, out, stderr)
	}
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	status, out, stderr = h.Exec("alice", `admin nick show "a b"`)
	if want := fmt.Sprintf(`["nick" "show" "a b"] by %s from 127.0.0.1, 0 cells: `, testkey.ID("alice")); status != 3 || out != want || stderr != "hint" {
		t.Errorf("status %d, stdout %q, stderr %q, want 3, %q and the hint", status, out, stderr, want)
	}
	if names := w.NickStatus("x"); names.State != lease.Free {
		t.Errorf("admin claimed a name: %+v", names)
	}
}

func TestAdminStdinDistinguishesLostConnectionFromEOF(t *testing.T) {
	w := fakecluster.New(t)
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	results := make(chan error, 2)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Admin = func(_ context.Context, r sshfront.AdminRequest) int {
			_, err := r.Stdin.Read(make([]byte, 1))
			results <- err
			_, err = io.ReadAll(r.Stdin)
			results <- err
			return 0
		}
	})
	for _, lost := range []bool{false, true} {
		c := h.Dial("x", "alice")
		p := h.NewSession(c)
		h.Must(p.Session.Start("admin allow sync"))
		io.WriteString(p.In, "a key\n")
		h.Must(<-results)
		if lost {
			c.Close()
		} else {
			p.In.Close()
		}
		if err := <-results; (err != nil) != lost {
			t.Errorf("lost: %v, and the input ends with %v", lost, err)
		}
	}
}

func TestCtrlCEndsCommandOnTerminal(t *testing.T) {
	w := fakecluster.New(t)
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Admin = func(ctx context.Context, r sshfront.AdminRequest) int {
			fmt.Fprintf(r.Stdout, "watching %d\n", r.Width)
			<-ctx.Done()
			return 0
		}
	})
	p := h.NewSession(h.Dial("x", "alice"))
	h.Must(p.Session.RequestPty("xterm", 24, 72, nil))
	h.Must(p.Session.Start("admin watch"))
	p.WaitForText("watching 72\r\n")
	p.Type("\x03")
	if got := p.WaitExit(); got != 0 {
		t.Errorf("exit status %d", got)
	}
}

func TestWhoCommandAlignsWideNicknames(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("小红")
	h.LogInToLobby("bob")
	_, out, _ := h.Exec("carol", "who")
	if want := "NAME  SINCE (UTC)  NODES  AWAY\nbob   10:30:00     n1     -\n小红  10:30:00     n1     -\n"; out != want {
		t.Errorf("the output is\n%s\nwant\n%s", out, want)
	}
}

func TestWhoCommandListsUsersAsTableOrJSON(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogIn("bob")
	bob.Type("/away lunch\r")
	bob.WaitForText("You are away")
	fronttest.StartServer(t, w.N2, nil).LogIn("alice").WaitForText("#lobby alice> ")
	status, out, _ := h.Exec("carol", "who")
	if want := "NAME   SINCE (UTC)  NODES  AWAY\nalice  10:30:00     n2     -\nbob    10:30:00     n1     0 s\n"; status != 0 || out != want {
		t.Errorf("%d\n%s", status, out)
	}
	status, out, _ = h.Exec("carol", "who --json")
	var rows []record.User
	if err := json.Unmarshal([]byte(out), &rows); err != nil || status != 0 || len(rows) != 2 || strings.Count(out, "\n") != 1 {
		t.Fatalf("%d %v\n%s", status, err, out)
	}
	if r := rows[0]; r.Nick != "alice" || r.Owner != testkey.ID("alice") || r.Sessions[0].Node != "n2" ||
		r.Sessions[0].Since != record.Time(fake.Born().UnixMicro()) || r.Away != nil {
		t.Errorf("the first row is %+v, want alice on n2, not away", r)
	}
	if r := rows[1]; r.Away == nil || *r.Away != 0 {
		t.Errorf("the second row is %+v, want a user who has just gone away", r)
	}
}

func TestInvalidCommandExitsWithUsageError(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	for _, cmd := range []string{"frobnicate now", `"open`, "who --yaml", ""} {
		if status, out, stderr := h.Exec("alice", cmd); status != 2 || out != "" || !strings.HasPrefix(stderr, "moniker: ") {
			t.Errorf("%q: %d %q %q", cmd, status, out, stderr)
		}
	}
}

// The overlong line is refused, and the lines after it are still sent.
func TestOverlongPipedLineDoesNotBlockLaterLines(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.LogInWithKey("alice", "alice", false)
	p.Type(strings.Repeat("y", 4001) + "\nsecond\nthird\n")
	p.In.Close()
	if got := p.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	if said := w.LobbyTexts(); said != "second|third" {
		t.Errorf("said %q", said)
	}
	if got := p.Err.String(); got != "4,001 characters; a message holds 4,000. It was not sent.\n" {
		t.Errorf("stderr %q", got)
	}
}

// The commit of /release times out. A script must not be led to believe that the nickname is free.
func TestPipedSlashReleaseReportsUnknownOutcomeOnTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Commit = time.Second / 2 })
		p := h.LogInWithKey("alice", "alice", false)
		p.WaitForText("Here: alice.")
		w.PauseCommits()
		p.Type("/release\n")
		if got := p.WaitExit(); got != 4 {
			t.Errorf("exit status %d", got)
		}
		if got := p.Err.String(); got != "It is not known yet whether alice is free.\n" {
			t.Errorf("stderr %q", got)
		}
	})
}
