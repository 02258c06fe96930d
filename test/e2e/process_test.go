package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"moniker/test/child"
)

const (
	pollEvery = 20 * time.Millisecond * slower
	// waitMax is the deadline for things that a healthy cluster does in less than a second. The
	// machine also runs other tests.
	waitMax = 20 * time.Second * slower
)

// eventually polls until ok returns true, and fails the test after the deadline.
func eventually(t *testing.T, within time.Duration, what string, ok func() bool) {
	t.Helper()
	if !holdsWithin(within, ok) {
		t.Fatalf("not within %s: %s", within, what)
	}
}

func holdsWithin(within time.Duration, ok func() bool) bool {
	late := time.NewTimer(within)
	defer late.Stop()
	look := time.NewTicker(pollEvery)
	defer look.Stop()
	for !ok() {
		select {
		case <-look.C:
		case <-late.C:
			return ok()
		}
	}
	return true
}

// never checks for a while that something does not happen.
func never(t *testing.T, during time.Duration, what string, happened func() bool) {
	t.Helper()
	if holdsWithin(during, happened) {
		t.Fatalf("within %s: %s", during, what)
	}
}

// text is the output of a process.
type text struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *text) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(p)
}

func (o *text) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}

func (o *text) has(s string) bool { return strings.Contains(o.String(), s) }

// process is a process that a test started.
type process struct {
	cmd      *exec.Cmd
	out, err text
	done     chan struct{} // closed when it has ended
}

// spawn starts a process. The caller must end it with process.end.
func spawn(name string, env []string, args ...string) (*process, error) {
	c := &process{cmd: exec.Command(name, args...), done: make(chan struct{})}
	c.cmd.Env, c.cmd.Stdout, c.cmd.Stderr = env, &c.out, &c.err
	c.cmd.WaitDelay = 20 * time.Second // child processes may keep the pipes open
	child.EndWithParent(c.cmd)
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		c.cmd.Wait()
		close(c.done)
	}()
	return c, nil
}

func (c *process) pid() int { return c.cmd.Process.Pid }

func (c *process) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// wait returns the exit status. ok is false if the process did not end in time.
func (c *process) wait(within time.Duration) (exit int, ok bool) {
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case <-c.done:
		return c.cmd.ProcessState.ExitCode(), true
	case <-late.C:
		return 0, false
	}
}

// end interrupts the process as Ctrl-C does, and kills it if it does not end.
func (c *process) end() error {
	if c.ended() {
		return nil
	}
	c.cmd.Process.Signal(syscall.SIGINT)
	if _, ok := c.wait(waitMax); ok {
		return nil
	}
	c.cmd.Process.Kill()
	c.wait(waitMax)
	return fmt.Errorf("process %d did not end on SIGINT within %s", c.pid(), waitMax)
}

// result is the result of a short command.
type result struct {
	exit     int
	out, err string
}

func (r result) String() string {
	return fmt.Sprintf("exit %d\nstdout:\n%s\nstderr:\n%s", r.exit, r.out, r.err)
}

// run runs a short command to its end.
func run(t *testing.T, env []string, stdin, name string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*waitMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	var out, errs text
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = env, strings.NewReader(stdin), &out, &errs
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	r := result{out: out.String(), err: errs.String()}
	var exit *exec.ExitError
	if err != nil && (ctx.Err() != nil || !errors.As(err, &exit)) {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, r)
	}
	r.exit = cmd.ProcessState.ExitCode()
	return r
}

// wants checks the exit status, and text in stdout or, if the exit status is not 0, in stderr.
func (r result) wants(t *testing.T, exit int, words ...string) result {
	t.Helper()
	where := r.out
	if exit != 0 {
		where = r.err
	}
	for _, w := range words {
		if r.exit != exit || !strings.Contains(where, w) {
			t.Fatalf("want exit %d and %q, got %s", exit, w, r)
		}
	}
	if r.exit != exit {
		t.Fatalf("want exit %d, got %s", exit, r)
	}
	return r
}

// moniker runs the program.
func moniker(t *testing.T, env []string, args ...string) result {
	t.Helper()
	return run(t, env, "", program, args...)
}

// environment returns environment variables without the user's keys and agent, and with a file for
// the reports of the race detector.
func environment(home, races string, more ...string) []string {
	var env []string
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		switch name {
		case "HOME", "SSH_AUTH_SOCK", "SSH_ASKPASS", "DISPLAY", "MONIKER_TOKEN", "NO_COLOR", "TERM", "TZ", "GORACE":
			continue
		}
		env = append(env, v)
	}
	env = append(env, "MONIKER_INIT_WAIT=0") // no other cluster knows the ports of a test
	// The go command needs its usual caches.
	for _, v := range []string{"GOCACHE", "GOMODCACHE", "GOPATH"} {
		if os.Getenv(v) != "" {
			continue
		}
		if said, err := exec.Command("go", "env", v).Output(); err == nil {
			env = append(env, v+"="+strings.TrimSpace(string(said)))
		}
	}
	return append(append(env, "HOME="+home, "TERM=xterm-256color", "GORACE=atexit_sleep_ms=20 log_path="+races), more...)
}

// alive reports whether a process runs. Zombies do not count.
func alive(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		if _, noProc := os.Stat("/proc/self/stat"); noProc == nil {
			return false
		}
		return syscall.Kill(pid, 0) == nil
	}
	_, rest, _ := strings.Cut(string(stat[bytes.LastIndexByte(stat, ')'):]), " ")
	return !strings.HasPrefix(rest, "Z") && !strings.HasPrefix(rest, "X")
}

// keygen creates a key with ssh-keygen.
func keygen(t *testing.T, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	run(t, os.Environ(), "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", filepath.Base(path), "-f", path).wants(t, 0)
}

// fingerprint returns the fingerprint of a public key as OpenSSH prints it.
func fingerprint(t *testing.T, path string) string {
	t.Helper()
	r := run(t, os.Environ(), "", "ssh-keygen", "-lf", path).wants(t, 0, "SHA256:")
	return strings.Fields(r.out)[1]
}
