package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"moniker/test/child"
)

const (
	pollEvery = 20 * time.Millisecond
	deadline  = time.Minute // for everything that is waited for: other tests use the machine too
)

// eventually polls until ok returns true, and fails the test after the deadline.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	late := time.NewTimer(deadline)
	defer late.Stop()
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for !ok() {
		select {
		case <-poll.C:
		case <-late.C:
			t.Fatalf("not within %s: %s", deadline, what)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// output is a buffer that may be read while a process writes to it.
type output struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}

// last returns the end of the output, for people who look for the reason of a failure.
func (o *output) last() string {
	const most = 3000
	s := o.String()
	return s[max(0, len(s)-most):]
}

// environment returns the environment of the test without the variables that the
// program reads.
func environment(more ...string) []string {
	var env []string
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		switch name {
		case "MONIKER_TOKEN", "MONIKER_METRICS", "SSH_AUTH_SOCK", "NO_COLOR":
			continue
		}
		env = append(env, v)
	}
	env = append(env, "MONIKER_INIT_WAIT=0") // no other cluster knows the ports of a test
	return append(env, more...)
}

// process is a program that runs in the background.
type process struct {
	cmd      *exec.Cmd
	out, err output
	done     chan struct{} // closed when the process has ended
}

// start runs a program in the background. The test kills it at its end.
func start(t *testing.T, program string, env []string, args ...string) *process {
	t.Helper()
	p := &process{cmd: exec.Command(program, args...)}
	p.cmd.Env, p.cmd.Stdout, p.cmd.Stderr = environment(env...), &p.out, &p.err
	p.start(t)
	return p
}

func (p *process) start(t *testing.T) {
	t.Helper()
	p.done = make(chan struct{})
	child.EndWithParent(p.cmd) // nodes of a killed test would keep the recorded addresses
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.cmd.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		p.cmd.Process.Kill()
		<-p.done
		if t.Failed() {
			t.Logf("%s ended with:\n%s%s", strings.Join(p.cmd.Args, " "), p.out.last(), p.err.last())
		}
	})
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// stop sends a signal, waits for the end of the process and returns its exit status.
func (p *process) stop(t *testing.T, sig syscall.Signal) int {
	t.Helper()
	p.cmd.Process.Signal(sig)
	eventually(t, fmt.Sprintf("%s ends after %s", strings.Join(p.cmd.Args, " "), sig), p.ended)
	return p.cmd.ProcessState.ExitCode()
}

// result is what a finished command wrote, and its exit status.
type result struct {
	exit     int
	out, err string
}

func (r result) String() string {
	return fmt.Sprintf("exit status %d\nstdout:\n%s\nstderr:\n%s", r.exit, r.out, r.err)
}

// run runs a program to its end.
func run(t *testing.T, program string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = environment(), &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && (ctx.Err() != nil || !errors.As(err, &exit)) {
		t.Fatalf("%s: %v\n%s%s", strings.Join(cmd.Args, " "), err, &out, &errs)
	}
	return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
}
