package e2e

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// waitTimeout limits the wait for anything that a healthy cluster does in under a second. It is generous, because
// other tests share the machine.
const waitTimeout = time.Minute * slower

// stopLimit is the time in which a process must exit after a signal. It is below the product's timeouts of 30 s, so
// that a shutdown which waits for such a timeout fails the test.
const stopLimit = 20 * time.Second * slower

// assertNever fails the test if the condition becomes true within the given duration.
func assertNever(t *testing.T, during time.Duration, what string, happened func() bool) {
	t.Helper()
	if rig.WaitUntil(during, happened) {
		t.Fatalf("within %s: %s", during, what)
	}
}

// spawn starts a process, which the caller must stop.
func spawn(name string, env []string, args ...string) (*rig.Process, error) {
	return rig.Start(rig.Command(env, append([]string{name}, args...)...))
}

// startPiped starts a command whose input stays open until the caller closes it.
func startPiped(t *testing.T, cmd *exec.Cmd) (*rig.Process, io.WriteCloser) {
	t.Helper()
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	p, err := rig.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return p, in
}

// interrupt sends SIGINT to a process, and kills the process if it does not exit in time.
func interrupt(p *rig.Process) error { return p.Stop(os.Interrupt, stopLimit) }

// run runs a short-lived command and waits for it to exit.
func run(t *testing.T, env []string, stdin, name string, args ...string) rig.Result {
	t.Helper()
	cmd := rig.Command(env, append([]string{name}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	return rig.Run(t, cmd, waitTimeout)
}

// runMoniker runs the binary under test and waits for it to exit.
func runMoniker(t *testing.T, env []string, args ...string) rig.Result {
	t.Helper()
	return run(t, env, "", program, args...)
}

// isolatedEnv returns an environment that hides the developer's SSH keys and agent, and sends race detector reports
// to raceLogPath.
func isolatedEnv(home, raceLogPath string, more ...string) []string {
	var env []string
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		switch name {
		case "HOME", "XDG_DATA_HOME", "SSH_AUTH_SOCK", "SSH_ASKPASS", "DISPLAY", "MONIKER_TOKEN", "MONIKER_CI",
			"MONIKER_LONG", "NO_COLOR", "TERM", "TZ", "GORACE", "LC_ALL":
			continue
		}
		env = append(env, v)
	}
	env = append(env, "LC_MESSAGES=C")       // the tests expect English
	env = append(env, "MONIKER_INIT_WAIT=0") // Skip the wait in which --init looks for an existing cluster, because no cluster uses the test's ports.
	// The go command needs its usual caches.
	for _, v := range []string{"GOCACHE", "GOMODCACHE", "GOPATH"} {
		if os.Getenv(v) != "" {
			continue
		}
		if out, err := exec.Command("go", "env", v).Output(); err == nil {
			env = append(env, v+"="+strings.TrimSpace(string(out)))
		}
	}
	return append(append(env, "HOME="+home, "TERM=xterm-256color", "GORACE=atexit_sleep_ms=20 log_path="+raceLogPath), more...)
}

// isAlive reports whether a process is running. It returns false for a zombie process.
func isAlive(pid int) bool {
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
	run(t, os.Environ(), "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", filepath.Base(path), "-f", path).Want(t, 0)
}

// fingerprint returns the fingerprint of a public key as OpenSSH prints it.
func fingerprint(t *testing.T, path string) string {
	t.Helper()
	r := run(t, os.Environ(), "", "ssh-keygen", "-lf", path).Want(t, 0, "SHA256:")
	return strings.Fields(r.Out)[1]
}
