package sshfront

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/lease"
	"moniker/sshfront/record"
)

func TestNoTerminal(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	p := h.come("alice", "alice", false)
	p.types("one\ntwo\n/wohis\nthree") // the end of input ends a line
	p.in.Close()
	if got := p.ends(); got != 1 { // one of them was refused, and a program sees only that
		t.Errorf("exit status %d", got)
	}
	out := p.out.String()
	for _, want := range []string{"#lobby on n1. Here: alice.\n", "10:30    alice  one\n", "10:30    alice  two\n", "10:30    alice  three\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	if strings.ContainsAny(out, "\x1b\r\a") || strings.Contains(out, "> ") {
		t.Errorf("a prompt or an escape in %q", out)
	}
	if got := p.err.String(); !strings.HasPrefix(got, "/wohis is not a command. ") {
		t.Errorf("stderr %q", got)
	}
	if n := w.state("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

// The exit status must not be 0 for a line that may not have been sent.
func TestPipedLineWithoutAnAnswerIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h := startServer(t, w.n1, func(c *Config) { c.Limits.Commit = time.Second / 2 })
		p := h.come("alice", "alice", false)
		p.sees("#lobby on n1. Here: alice.")
		w.hold()
		defer w.release()
		p.types("one\ntwo\n")
		p.in.Close()
		if got := p.ends(); got != 4 {
			t.Errorf("exit status %d", got)
		}
		if got := p.err.String(); !strings.Contains(got, "Not sent: two") || !strings.Contains(got, "It is not known whether this was sent: one") {
			t.Errorf("stderr %q", got)
		}
	})
}

// A user who has typed /nick must not believe that it was done because the node stopped.
func TestUnansweredCommandIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h := startServer(t, w.n1, nil)
		p := h.come("alice", "alice", false)
		p.sees("#lobby on n1")
		w.hold()
		p.types("/nick nova\n/names\n")
		until(t, "asked for", func() bool { return w.waiting() == 1 })
		h.stop()
		if exit := p.ends(); exit != 4 {
			t.Errorf("exit status %d, want 4: not known", exit)
		}
		if got := p.err.String(); got != "It is not known whether your last command was done.\nNot sent: /names\n"+
			"Your input was not read to its end, because n1 is stopping. The rest was not sent.\n" {
			t.Errorf("%q", got)
		}
		w.release()
	})
}

func TestManyPipedLinesAreAllSent(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	p := h.come("alice", "alice", false)
	var b strings.Builder
	for i := range 300 {
		fmt.Fprintf(&b, "line %d\n", i)
	}
	p.types(b.String())
	p.in.Close()
	p.ends()
	if n := strings.Count(p.out.String(), "alice  line "); n != 300 {
		t.Errorf("%d lines of 300\n%s", n, p.err.String())
	}
}

func TestProgramWithoutANameFails(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	h.inLobby("alice")
	for user, want := range map[string]string{
		"alice": "alice belongs to another key, and its owner is here.\n", "no name": `" " cannot be in a name`,
	} {
		p := h.come(user, "mallory", false)
		if got := p.ends(); got != 1 {
			t.Errorf("exit status %d", got)
		}
		if !strings.Contains(p.err.String(), want) || p.out.String() != "" {
			t.Errorf("stderr %q, stdout %q", p.err.String(), p.out.String())
		}
	}
}

func TestPtySizeZero(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	p := h.open(h.dial("alice", "alice"), true, 0, 0)
	p.sees("it\r\nstays yours longer")
	h.must(p.session.WindowChange(1<<31-1, 1<<31-1))
	p.types("hello\r")
	p.sees("alice  hello")
	h.must(p.session.WindowChange(0, 0))
	p.types("again\r")
	p.sees("alice  again")
}

func TestDumbTerminalGetsNoEscapes(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	p := h.session(h.dial("alice", "alice"))
	h.must(p.session.RequestPty("dumb", 24, 80, nil))
	h.must(p.session.Shell())
	p.sees("Here: alice.")
	p.types("hello\n")
	if s := p.sees("alice  hello\r\n"); strings.ContainsAny(s, "\x1b") {
		t.Errorf("an escape in %q", s)
	}
}

// A table is narrow enough that the terminal need not wrap it.
func TestTablesFitADumbTerminal(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	bob := h.inOps("bob")
	bob.types("/topic the disks of n3, and who is on call until noon\r")
	bob.sees("--  bob set the topic")
	for width, row := range map[int]string{
		57: "#ops           -          1          1  the disks of ...\r\n",
		97: "#ops    -          1          1         the disks of n3, and who is on call until noon\r\n",
	} {
		p := h.session(h.dial("alice", "alice"))
		h.must(p.session.RequestPty("dumb", 24, width, nil))
		h.must(p.session.Shell())
		p.sees("#lobby on n1.")
		p.types("/rooms\n")
		p.sees(row)
	}
}

func TestOnlySessions(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	c := h.dial("alice", "alice")
	if _, _, err := c.OpenChannel("direct-tcpip", nil); err == nil {
		t.Error("a tunnel was opened")
	}
	if ok, _, err := c.SendRequest("tcpip-forward", true, nil); ok || err != nil {
		t.Errorf("a forward was answered %v, %v", ok, err)
	}
	p := h.open(c, true, 80, 24)
	p.sees("#lobby alice> ")
	for _, r := range []string{"subsystem", "x11-req", "auth-agent-req@openssh.com", "shell", "pty-req", "env"} {
		if ok, err := p.session.SendRequest(r, true, nil); ok || err != nil {
			t.Errorf("%s was answered %v, %v", r, ok, err)
		}
	}
	p.types("still here\r")
	p.sees("alice  still here")
}

// Each session on a shared connection is a terminal of its own. The end of one leaves the others.
func TestSessionsShareAConnection(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	c := h.dial("alice", "alice")
	var all []*testUser
	for range maxSessions {
		p := h.open(c, true, 80, 24)
		p.sees("#lobby alice> ")
		all = append(all, p)
	}
	if _, err := c.NewSession(); err == nil || !strings.Contains(err.Error(), "a connection can have 10 sessions at a time") {
		t.Errorf("one more: %v", err)
	}
	all[0].types("hello\r")
	for _, p := range all {
		p.sees("alice  hello")
	}
	all[0].types("\x04")
	if got := all[0].ends(); got != 0 {
		t.Errorf("exit status %d", got)
	}
	var p *testUser
	until(t, "let in again on the same connection", func() bool {
		s, err := c.NewSession()
		if err != nil {
			return false
		}
		p = &testUser{t: t, client: c, session: s}
		s.Stdout, s.Stderr = &p.out, &p.err
		return true
	})
	h.must(p.session.Run("who"))
	if got := p.out.String(); !strings.Contains(got, "alice") {
		t.Errorf("who says %q", got)
	}
	all[1].types("again\r")
	all[2].sees("alice  again")
	w.ok(w.n1.inc, fsm.Ban{What: ban.Out, Subject: string(idOf("alice"))})
	for _, p := range all[1:] {
		if got := p.ends(); got != 1 {
			t.Errorf("exit status %d of a banned user", got)
		}
	}
}

// `ssh -tt TAKEN@HOST </dev/null` ends its input before the answer comes.
func TestEndOfInputBeforeANameIsRefused(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	w.hold()
	p := h.come("alice", "mallory", true)
	p.in.Close()
	until(t, "asked for", func() bool { return w.waiting() == 1 })
	w.release()
	if got := p.ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	p.sees("alice belongs to another key, and its owner is here.")
	p.sawNot("no answer from the other nodes")
}

func TestEnvironmentIsBounded(t *testing.T) {
	h := &channel{}
	set := func(name, value string) bool {
		return h.setenv(ssh.Marshal(&struct{ Name, Value string }{name, value}))
	}
	for name, want := range map[string]bool{"LANG": true, "LC_ALL": true, "TZ": true, "NO_COLOR": true, "COLORTERM": true, "PATH": false, "LD_PRELOAD": false} {
		if got := set(name, "x"); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
	if set("TZ", strings.Repeat("x", 10_000)) {
		t.Error("a long value was kept")
	}
	for i := range 1000 {
		set(fmt.Sprint("LC_", i), "x")
	}
	if len(h.term.Env) > maxEnv {
		t.Errorf("%d variables kept", len(h.term.Env))
	}
}

// runs runs one command and returns its exit status and output.
func (h *testServer) runs(somebody, cmd string) (int, string, string) {
	h.t.Helper()
	c := h.dial("x", somebody)
	defer c.Close()
	p := h.session(c)
	h.must(p.session.Start(cmd))
	p.in.Close()
	status := p.ends()
	return status, p.out.String(), p.err.String()
}

func TestAdminIsForOperators(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, func(c *Config) {
		c.Admin = func(_ context.Context, r AdminRequest) int {
			in, _ := io.ReadAll(r.Stdin)
			fmt.Fprintf(r.Stdout, "%q by %s from %s, %d cells: %s", r.Args, r.Who, r.Address, r.Width, in)
			fmt.Fprint(r.Stderr, "hint")
			return 3
		}
	})
	status, out, stderr := h.runs("alice", "admin nick list")
	if status != 1 || out != "" || !strings.HasPrefix(stderr, "moniker: admin is for operators, and this key is not one's.\n  your key   "+string(idOf("alice"))) {
		t.Errorf("%d %q %q", status, out, stderr)
	}
	w.ok(w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
	status, out, stderr = h.runs("alice", `admin nick show "a b"`)
	if want := fmt.Sprintf(`["nick" "show" "a b"] by %s from 127.0.0.1, 0 cells: `, idOf("alice")); status != 3 || out != want || stderr != "hint" {
		t.Errorf("%d %q %q", status, out, stderr)
	}
	if names := w.state("x"); names.State != lease.Free {
		t.Errorf("admin claimed a name: %+v", names)
	}
}

func TestLostConnectionIsNotTheEndOfAdminsInput(t *testing.T) {
	w := newWorld(t)
	w.ok(w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
	results := make(chan error, 2)
	h := startServer(t, w.n1, func(c *Config) {
		c.Admin = func(_ context.Context, r AdminRequest) int {
			_, err := r.Stdin.Read(make([]byte, 1))
			results <- err
			_, err = io.ReadAll(r.Stdin)
			results <- err
			return 0
		}
	})
	for _, lost := range []bool{false, true} {
		c := h.dial("x", "alice")
		p := h.session(c)
		h.must(p.session.Start("admin allow sync"))
		io.WriteString(p.in, "a key\n")
		h.must(<-results)
		if lost {
			c.Close()
		} else {
			p.in.Close()
		}
		if err := <-results; (err != nil) != lost {
			t.Errorf("lost: %v, and the input ends with %v", lost, err)
		}
	}
}

func TestInterruptEndsACommandOnATerminal(t *testing.T) {
	w := newWorld(t)
	w.ok(w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
	h := startServer(t, w.n1, func(c *Config) {
		c.Admin = func(ctx context.Context, r AdminRequest) int {
			fmt.Fprintf(r.Stdout, "watching %d\n", r.Width)
			<-ctx.Done()
			return 0
		}
	})
	p := h.session(h.dial("x", "alice"))
	h.must(p.session.RequestPty("xterm", 24, 72, nil))
	h.must(p.session.Start("admin watch"))
	p.sees("watching 72\r\n")
	p.types("\x03")
	if got := p.ends(); got != 0 {
		t.Errorf("exit status %d", got)
	}
}

func TestEndOfInputCancelsNoCommandOnATerminal(t *testing.T) {
	newKeyboard(link{}).watch(strings.NewReader(""), func() { t.Error("cancelled") })
}

func TestWhoAlignsWideNames(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("小红")
	h.inLobby("bob")
	_, out, _ := h.runs("carol", "who")
	if want := "NAME  SINCE (UTC)  NODES  AWAY\nbob   10:30:00     n1     -\n小红  10:30:00     n1     -\n"; out != want {
		t.Errorf("%s", out)
	}
}

func TestWho(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	bob := h.arrive("bob")
	bob.types("/away lunch\r")
	bob.sees("You are away")
	startServer(t, w.n2, nil).arrive("alice").sees("#lobby alice> ")
	status, out, _ := h.runs("carol", "who")
	if want := "NAME   SINCE (UTC)  NODES  AWAY\nalice  10:30:00     n2     -\nbob    10:30:00     n1     0 s\n"; status != 0 || out != want {
		t.Errorf("%d\n%s", status, out)
	}
	status, out, _ = h.runs("carol", "who --json")
	var rows []record.User
	if err := json.Unmarshal([]byte(out), &rows); err != nil || status != 0 || len(rows) != 2 || strings.Count(out, "\n") != 1 {
		t.Fatalf("%d %v\n%s", status, err, out)
	}
	if r := rows[0]; r.Nick != "alice" || r.Owner != idOf("alice") || r.Sessions[0].Node != "n2" || r.Sessions[0].Since != record.Time(born.UnixMicro()) || r.Away != nil {
		t.Errorf("%+v", r)
	}
	if r := rows[1]; r.Away == nil || *r.Away != 0 {
		t.Errorf("%+v", r)
	}
}

func TestUnknownCommandListsTheCommands(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	for _, cmd := range []string{"frobnicate now", `"open`, "who --yaml", ""} {
		if status, out, stderr := h.runs("alice", cmd); status != 2 || out != "" || !strings.HasPrefix(stderr, "moniker: ") {
			t.Errorf("%q: %d %q %q", cmd, status, out, stderr)
		}
	}
}

// The lines behind it are sent.
func TestOnlyTheLongPipedLineIsRefused(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	p := h.come("alice", "alice", false)
	p.types(strings.Repeat("y", 4001) + "\nsecond\nthird\n")
	p.in.Close()
	if got := p.ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	if said := w.texts(); said != "second|third" {
		t.Errorf("said %q", said)
	}
	if got := p.err.String(); got != "4,001 characters; a message holds 4,000. It was not sent.\n" {
		t.Errorf("stderr %q", got)
	}
}

// A script must not believe that the name is free.
func TestUnansweredPipedReleaseIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h := startServer(t, w.n1, func(c *Config) { c.Limits.Commit = time.Second / 2 })
		p := h.come("alice", "alice", false)
		p.sees("Here: alice.")
		w.hold()
		p.types("/release\n")
		if got := p.ends(); got != 4 {
			t.Errorf("exit status %d", got)
		}
		if got := p.err.String(); got != "It is not known yet whether alice is free.\n" {
			t.Errorf("stderr %q", got)
		}
	})
}
