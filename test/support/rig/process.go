package rig

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// pipeDelay is how long to wait for the output pipes to close after a process has exited. Its child processes may
// still hold them open.
const pipeDelay = 20 * time.Second

// Process is a child process. Its methods may be called from any goroutine, even after the process has exited.
type Process struct {
	Out, Err Output // standard output and standard error, unless the command redirects them

	cmd     *exec.Cmd
	done    chan struct{}
	waitErr error     // the result of exec.Cmd.Wait; valid once the done channel is closed
	endedAt time.Time // when the process ended; valid once the done channel is closed
}

// Command returns a command with the given environment and command line.
func Command(env []string, line ...string) *exec.Cmd {
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = env
	return cmd
}

// Start starts a command. The caller must end the process with Kill or Stop, or wait for it.
func Start(cmd *exec.Cmd) (*Process, error) { return StartWithFunc(cmd, (*exec.Cmd).Start) }

// StartWithFunc starts a command by calling the given function instead of cmd.Start, for example to enter a namespace
// first. The caller must end the process or wait for it.
func StartWithFunc(cmd *exec.Cmd, start func(*exec.Cmd) error) (*Process, error) {
	p := &Process{}
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Out
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Err
	}
	if err := p.start(cmd, start, func() {}); err != nil {
		return nil, err
	}
	return p, nil
}

// start starts the process. The Done channel is closed after the process has exited and readOutput has returned.
func (p *Process) start(cmd *exec.Cmd, start func(*exec.Cmd) error, readOutput func()) error {
	p.cmd, p.done = cmd, make(chan struct{})
	if cmd.WaitDelay == 0 {
		cmd.WaitDelay = pipeDelay
	}
	killOnParentExit(cmd)
	if err := start(cmd); err != nil {
		return err
	}
	go func() {
		defer close(p.done)
		readOutput()
		p.waitErr = cmd.Wait()
		p.endedAt = time.Now()
	}()
	return nil
}

// String returns the command line.
func (p *Process) String() string { return strings.Join(p.cmd.Args, " ") }

// Pid returns the process id.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Signal sends a signal. It fails if the process has ended.
func (p *Process) Signal(sig os.Signal) error { return p.cmd.Process.Signal(sig) }

// Done returns a channel that is closed when the process has ended and its output is complete.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended reports whether the process has exited and its output is complete.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// EndedAt returns when the process ended, or the zero time while it runs.
func (p *Process) EndedAt() time.Time {
	if !p.Ended() {
		return time.Time{}
	}
	return p.endedAt
}

// ExitCode returns the exit status. It is -1 while the process runs, and if a signal ended it.
func (p *Process) ExitCode() int {
	if !p.Ended() {
		return -1
	}
	return p.cmd.ProcessState.ExitCode()
}

// Wait returns the exit status. ok is false if the process did not end in time.
func (p *Process) Wait(timeout time.Duration) (exit int, ok bool) {
	select {
	case <-p.done:
		return p.ExitCode(), true
	case <-time.After(timeout):
		return -1, false
	}
}

// Kill kills the process and waits for it to exit.
func (p *Process) Kill() {
	p.Signal(os.Kill)
	<-p.done
}

// KillOnCleanup kills a process at the end of the test, and logs its last output if the test has failed.
func KillOnCleanup(t testing.TB, p *Process) {
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s ended with:\n%s%s", p, p.Out.Tail(), p.Err.Tail())
		}
	})
}

// Stop sends a signal and waits for the end of the process. If that takes too long, Stop kills the
// process and returns an error.
func (p *Process) Stop(sig os.Signal, timeout time.Duration) error {
	p.Signal(sig)
	if _, ok := p.Wait(timeout); ok {
		return nil
	}
	p.Kill()
	return fmt.Errorf("%s did not end within %s of the signal %q", p, timeout, sig)
}

// AwaitOutput waits until the process has printed the text to standard output. It returns an error if the process has
// exited or the timeout expires.
func (p *Process) AwaitOutput(text string, timeout time.Duration) error {
	switch printed := WaitUntil(timeout, func() bool { return p.Ended() || p.Out.Has(text) }); {
	case p.Ended():
		return fmt.Errorf("%s has ended with status %d:\n%s%s", p, p.ExitCode(), &p.Out, &p.Err)
	case !printed:
		return fmt.Errorf("%s has not printed %q within %s:\n%s%s", p, text, timeout, &p.Out, &p.Err)
	}
	return nil
}

// Result is the exit status and the output of a command that has ended.
type Result struct {
	Exit     int
	Out, Err string
}

func (r Result) String() string {
	return fmt.Sprintf("exit status %d\nstdout:\n%s\nstderr:\n%s", r.Exit, r.Out, r.Err)
}

// Want fails the test unless the command exited with the given status and printed all the texts. It searches standard
// output if the status is 0, and standard error otherwise.
func (r Result) Want(t testing.TB, exit int, texts ...string) Result {
	t.Helper()
	if r.Exit != exit {
		t.Fatalf("want exit status %d, got %s", exit, r)
	}
	printed := r.Out
	if exit != 0 {
		printed = r.Err
	}
	for _, text := range texts {
		if !strings.Contains(printed, text) {
			t.Fatalf("want %q, got %s", text, r)
		}
	}
	return r
}

// Run runs a command to completion. It fails the test if the command does not start or times out. A non-zero exit
// status does not fail the test.
func Run(t testing.TB, cmd *exec.Cmd, timeout time.Duration) Result {
	t.Helper()
	p, err := Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	_, ok := p.Wait(timeout)
	p.Kill()
	r := Result{p.ExitCode(), p.Out.String(), p.Err.String()}
	if !ok {
		t.Fatalf("%s did not end within %s: %s", p, timeout, r)
	}
	if _, exited := errors.AsType[*exec.ExitError](p.waitErr); p.waitErr != nil && !exited {
		t.Fatalf("%s: %v: %s", p, p.waitErr, r)
	}
	return r
}
