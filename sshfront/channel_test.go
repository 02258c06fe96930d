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
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
)

func TestNoTerminal(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.Come("alice", "alice", false)
	p.Types("one\ntwo\n/wohis\nthree") // the end of input ends a line
	p.In.Close()
	if got := p.Ends(); got != 1 { // one of them was refused, and a program sees only that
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
	if n := w.State("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

// The exit status must not be 0 for a line that may not have been sent.
func TestPipedLineWithoutAnAnswerIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Commit = time.Second / 2 })
		p := h.Come("alice", "alice", false)
		p.Sees("#lobby on n1. Here: alice.")
		w.Hold()
		defer w.Release()
		p.Types("one\ntwo\n")
		p.In.Close()
		if got := p.Ends(); got != 4 {
			t.Errorf("exit status %d", got)
		}
		if got := p.Err.String(); !strings.Contains(got, "Not sent: two") || !strings.Contains(got, "It is not known whether this was sent: one") {
			t.Errorf("stderr %q", got)
		}
	})
}

// A user who has typed /nick must not believe that it was done because the node stopped.
func TestUnansweredCommandIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		p := h.Come("alice", "alice", false)
		p.Sees("#lobby on n1")
		w.Hold()
		p.Types("/nick nova\n/names\n")
		fakecluster.Until(t, "asked for", func() bool { return w.Waiting() == 1 })
		h.Stop()
		if exit := p.Ends(); exit != 4 {
			t.Errorf("exit status %d, want 4: not known", exit)
		}
		if got := p.Err.String(); got != "It is not known whether your last command was done.\nNot sent: /names\n"+
			"Your input was not read to its end, because n1 is stopping. The rest was not sent.\n" {
			t.Errorf("%q", got)
		}
		w.Release()
	})
}

func TestManyPipedLinesAreAllSent(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.Come("alice", "alice", false)
	var b strings.Builder
	for i := range 300 {
		fmt.Fprintf(&b, "line %d\n", i)
	}
	p.Types(b.String())
	p.In.Close()
	p.Ends()
	if n := strings.Count(p.Out.String(), "alice  line "); n != 300 {
		t.Errorf("%d lines of 300\n%s", n, p.Err.String())
	}
}

func TestProgramWithoutANameFails(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	h.InLobby("alice")
	for user, want := range map[string]string{
		"alice": "alice belongs to another key, and its owner is here.\n", "no name": `" " cannot be in a name`,
	} {
		p := h.Come(user, "mallory", false)
		if got := p.Ends(); got != 1 {
			t.Errorf("exit status %d", got)
		}
		if !strings.Contains(p.Err.String(), want) || p.Out.String() != "" {
			t.Errorf("stderr %q, stdout %q", p.Err.String(), p.Out.String())
		}
	}
}

func TestPtySizeZero(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.Open(h.Dial("alice", "alice"), true, 0, 0)
	p.Sees("it\r\nstays yours longer")
	h.Must(p.Session.WindowChange(1<<31-1, 1<<31-1))
	p.Types("hello\r")
	p.Sees("alice  hello")
	h.Must(p.Session.WindowChange(0, 0))
	p.Types("again\r")
	p.Sees("alice  again")
}

func TestDumbTerminalGetsNoEscapes(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.Session(h.Dial("alice", "alice"))
	h.Must(p.Session.RequestPty("dumb", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Sees("Here: alice.")
	p.Types("hello\n")
	if s := p.Sees("alice  hello\r\n"); strings.ContainsAny(s, "\x1b") {
		t.Errorf("an escape in %q", s)
	}
}

// A table is narrow enough that the terminal need not wrap it.
func TestTablesFitADumbTerminal(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	bob := h.InOps("bob")
	bob.Types("/topic the disks of n3, and who is on call until noon\r")
	bob.Sees("--  bob set the topic")
	for width, row := range map[int]string{
		57: "#ops           -          1          1  the disks of ...\r\n",
		97: "#ops    -          1          1         the disks of n3, and who is on call until noon\r\n",
	} {
		p := h.Session(h.Dial("alice", "alice"))
		h.Must(p.Session.RequestPty("dumb", 24, width, nil))
		h.Must(p.Session.Shell())
		p.Sees("#lobby on n1.")
		p.Types("/rooms\n")
		p.Sees(row)
	}
}

func TestOnlySessions(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	c := h.Dial("alice", "alice")
	if _, _, err := c.OpenChannel("direct-tcpip", nil); err == nil {
		t.Error("a tunnel was opened")
	}
	if ok, _, err := c.SendRequest("tcpip-forward", true, nil); ok || err != nil {
		t.Errorf("a forward was answered %v, %v", ok, err)
	}
	p := h.Open(c, true, 80, 24)
	p.Sees("#lobby alice> ")
	for _, r := range []string{"subsystem", "x11-req", "auth-agent-req@openssh.com", "shell", "pty-req", "env"} {
		if ok, err := p.Session.SendRequest(r, true, nil); ok || err != nil {
			t.Errorf("%s was answered %v, %v", r, ok, err)
		}
	}
	p.Types("still here\r")
	p.Sees("alice  still here")
}

// Each session on a shared connection is a terminal of its own. The end of one leaves the others.
func TestSessionsShareAConnection(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	c := h.Dial("alice", "alice")
	var all []*fronttest.User
	for range sshfront.MaxSessions {
		p := h.Open(c, true, 80, 24)
		p.Sees("#lobby alice> ")
		all = append(all, p)
	}
	if _, err := c.NewSession(); err == nil || !strings.Contains(err.Error(), "a connection can have 10 sessions at a time") {
		t.Errorf("one more: %v", err)
	}
	all[0].Types("hello\r")
	for _, p := range all {
		p.Sees("alice  hello")
	}
	all[0].Types("\x04")
	if got := all[0].Ends(); got != 0 {
		t.Errorf("exit status %d", got)
	}
	var p *fronttest.User
	fakecluster.Until(t, "let in again on the same connection", func() bool {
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
	all[1].Types("again\r")
	all[2].Sees("alice  again")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("alice"))})
	for _, p := range all[1:] {
		if got := p.Ends(); got != 1 {
			t.Errorf("exit status %d of a banned user", got)
		}
	}
}

// `ssh -tt TAKEN@HOST </dev/null` ends its input before the answer comes.
func TestEndOfInputBeforeANameIsRefused(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	w.Hold()
	p := h.Come("alice", "mallory", true)
	p.In.Close()
	fakecluster.Until(t, "asked for", func() bool { return w.Waiting() == 1 })
	w.Release()
	if got := p.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	p.Sees("alice belongs to another key, and its owner is here.")
	p.SawNot("no answer from the other nodes")
}

func TestAdminIsForOperators(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Admin = func(_ context.Context, r sshfront.AdminRequest) int {
			in, _ := io.ReadAll(r.Stdin)
			fmt.Fprintf(r.Stdout, "%q by %s from %s, %d cells: %s", r.Args, r.Who, r.Address, r.Width, in)
			fmt.Fprint(r.Stderr, "hint")
			return 3
		}
	})
	status, out, stderr := h.Runs("alice", "admin nick list")
	if status != 1 || out != "" || !strings.HasPrefix(stderr, "moniker: admin is for operators, and this key is not one's.\n  your key   "+string(testkey.ID("alice"))) {
		t.Errorf("%d %q %q", status, out, stderr)
	}
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	status, out, stderr = h.Runs("alice", `admin nick show "a b"`)
	if want := fmt.Sprintf(`["nick" "show" "a b"] by %s from 127.0.0.1, 0 cells: `, testkey.ID("alice")); status != 3 || out != want || stderr != "hint" {
		t.Errorf("%d %q %q", status, out, stderr)
	}
	if names := w.State("x"); names.State != lease.Free {
		t.Errorf("admin claimed a name: %+v", names)
	}
}

func TestLostConnectionIsNotTheEndOfAdminsInput(t *testing.T) {
	w := fakecluster.New(t)
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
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
		p := h.Session(c)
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

func TestInterruptEndsACommandOnATerminal(t *testing.T) {
	w := fakecluster.New(t)
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Admin = func(ctx context.Context, r sshfront.AdminRequest) int {
			fmt.Fprintf(r.Stdout, "watching %d\n", r.Width)
			<-ctx.Done()
			return 0
		}
	})
	p := h.Session(h.Dial("x", "alice"))
	h.Must(p.Session.RequestPty("xterm", 24, 72, nil))
	h.Must(p.Session.Start("admin watch"))
	p.Sees("watching 72\r\n")
	p.Types("\x03")
	if got := p.Ends(); got != 0 {
		t.Errorf("exit status %d", got)
	}
}

func TestWhoAlignsWideNames(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("小红")
	h.InLobby("bob")
	_, out, _ := h.Runs("carol", "who")
	if want := "NAME  SINCE (UTC)  NODES  AWAY\nbob   10:30:00     n1     -\n小红  10:30:00     n1     -\n"; out != want {
		t.Errorf("%s", out)
	}
}

func TestWho(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.Arrive("bob")
	bob.Types("/away lunch\r")
	bob.Sees("You are away")
	fronttest.StartServer(t, w.N2, nil).Arrive("alice").Sees("#lobby alice> ")
	status, out, _ := h.Runs("carol", "who")
	if want := "NAME   SINCE (UTC)  NODES  AWAY\nalice  10:30:00     n2     -\nbob    10:30:00     n1     0 s\n"; status != 0 || out != want {
		t.Errorf("%d\n%s", status, out)
	}
	status, out, _ = h.Runs("carol", "who --json")
	var rows []record.User
	if err := json.Unmarshal([]byte(out), &rows); err != nil || status != 0 || len(rows) != 2 || strings.Count(out, "\n") != 1 {
		t.Fatalf("%d %v\n%s", status, err, out)
	}
	if r := rows[0]; r.Nick != "alice" || r.Owner != testkey.ID("alice") || r.Sessions[0].Node != "n2" || r.Sessions[0].Since != record.Time(fake.Born().UnixMicro()) || r.Away != nil {
		t.Errorf("%+v", r)
	}
	if r := rows[1]; r.Away == nil || *r.Away != 0 {
		t.Errorf("%+v", r)
	}
}

func TestUnknownCommandListsTheCommands(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	for _, cmd := range []string{"frobnicate now", `"open`, "who --yaml", ""} {
		if status, out, stderr := h.Runs("alice", cmd); status != 2 || out != "" || !strings.HasPrefix(stderr, "moniker: ") {
			t.Errorf("%q: %d %q %q", cmd, status, out, stderr)
		}
	}
}

// The lines behind it are sent.
func TestOnlyTheLongPipedLineIsRefused(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.Come("alice", "alice", false)
	p.Types(strings.Repeat("y", 4001) + "\nsecond\nthird\n")
	p.In.Close()
	if got := p.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	if said := w.Texts(); said != "second|third" {
		t.Errorf("said %q", said)
	}
	if got := p.Err.String(); got != "4,001 characters; a message holds 4,000. It was not sent.\n" {
		t.Errorf("stderr %q", got)
	}
}

// A script must not believe that the name is free.
func TestUnansweredPipedReleaseIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Commit = time.Second / 2 })
		p := h.Come("alice", "alice", false)
		p.Sees("Here: alice.")
		w.Hold()
		p.Types("/release\n")
		if got := p.Ends(); got != 4 {
			t.Errorf("exit status %d", got)
		}
		if got := p.Err.String(); got != "It is not known yet whether alice is free.\n" {
			t.Errorf("stderr %q", got)
		}
	})
}
