package rig

import (
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"
)

const deadline = time.Minute

func startShellScript(t *testing.T, script string) *Process {
	t.Helper()
	RequireTools(t, "sh")
	p, err := Start(exec.Command("sh", "-c", script))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p
}

func TestRunningCommandCapturesExitStatusStdoutAndStderr(t *testing.T) {
	RequireTools(t, "sh")
	got := Run(t, exec.Command("sh", "-c", "echo out; echo err >&2; exit 3"), deadline)
	if want := (Result{3, "out\n", "err\n"}); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestStopKillsAProcessThatIgnoresTheSignal(t *testing.T) {
	p := startShellScript(t, "trap '' INT; echo ready; exec sleep 3600")
	if err := p.AwaitOutput("ready", deadline); err != nil {
		t.Fatal(err)
	}
	if _, ok := p.Wait(time.Millisecond); ok || p.Ended() || !p.EndedAt().IsZero() {
		t.Fatal("the process counts as ended while it runs")
	}
	if err := p.Stop(os.Interrupt, time.Millisecond); err == nil || !p.Ended() || p.ExitCode() != -1 {
		t.Errorf("Stop returned %v; ended: %t, exit status %d", err, p.Ended(), p.ExitCode())
	}
}

func TestWaitingForOutputReportsProcessExitOrTimeout(t *testing.T) {
	err := startShellScript(t, "echo the port is in use >&2; exit 1").AwaitOutput("ready", deadline)
	if err == nil || !strings.HasSuffix(err.Error(), "has ended with status 1:\nthe port is in use\n") {
		t.Errorf("after the end: %v", err)
	}
	if err := startShellScript(t, "exec sleep 3600").AwaitOutput("ready", time.Millisecond); err == nil || !strings.Contains(err.Error(), "has not printed") {
		t.Errorf("after the deadline: %v", err)
	}
}

func TestTerminalShowsWhatIsTypedAndPrinted(t *testing.T) {
	RequireTools(t, "sh", "stty")
	term, err := StartInTerminal(exec.Command("sh", "-c", `read name; echo "hello $name"; stty size; exit 4`), 30, 5)
	if err != nil {
		t.Fatal(err)
	}
	defer term.Close()
	if _, err := term.Keyboard.WriteString("alice\r"); err != nil {
		t.Fatal(err)
	}
	if exit, _ := term.Wait(deadline); exit != 4 || term.Screen.Text() != "alice\nhello alice\n5 30" || !term.Out.Has("hello alice\r\n") {
		t.Errorf("exit status %d after %q; the screen is\n%s", exit, &term.Out, term.Screen.Text())
	}
}

func TestProcessOnTerminalGetsSIGHUPUnderNohup(t *testing.T) {
	RequireTools(t, "sh")
	signal.Ignore(syscall.SIGHUP)
	defer signal.Reset(syscall.SIGHUP)
	term, err := StartInTerminal(exec.Command("sh", "-c", `kill -HUP $$; echo survived`), 30, 5)
	if err != nil {
		t.Fatal(err)
	}
	defer term.Close()
	if _, ok := term.Wait(deadline); !ok || term.Out.Has("survived") {
		t.Errorf("SIGHUP did not end the process: %q", &term.Out)
	}
}
