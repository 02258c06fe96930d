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

	"moniker/test/rig"
)

// waitMax is the deadline for things that a healthy cluster does in less than a second. The machine
// also runs other tests.
const waitMax = 20 * time.Second * slower

// never checks for a while that something does not happen.
func never(t *testing.T, during time.Duration, what string, happened func() bool) {
	t.Helper()
	if rig.Holds(during, happened) {
		t.Fatalf("within %s: %s", during, what)
	}
}

// command returns a command line with an environment.
func command(env []string, line ...string) *exec.Cmd {
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = env
	return cmd
}

// spawn starts a process, which the caller must end.
func spawn(name string, env []string, args ...string) (*rig.Process, error) {
	return rig.Start(command(env, append([]string{name}, args...)...))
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

// interrupt ends a process as Ctrl-C does, and kills it if that takes too long.
func interrupt(p *rig.Process) error { return p.Stop(os.Interrupt, waitMax) }

// run runs a short command to its end.
func run(t *testing.T, env []string, stdin, name string, args ...string) rig.Result {
	t.Helper()
	cmd := command(env, append([]string{name}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	return rig.Run(t, cmd, 2*waitMax)
}

// moniker runs the program.
func moniker(t *testing.T, env []string, args ...string) rig.Result {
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
		case "HOME", "XDG_DATA_HOME", "SSH_AUTH_SOCK", "SSH_ASKPASS", "DISPLAY", "MONIKER_TOKEN", "MONIKER_CI", "MONIKER_LONG", "NO_COLOR", "TERM", "TZ", "GORACE", "LC_ALL":
			continue
		}
		env = append(env, v)
	}
	env = append(env, "LC_MESSAGES=C")       // the tests expect English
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
	run(t, os.Environ(), "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", filepath.Base(path), "-f", path).Want(t, 0)
}

// fingerprint returns the fingerprint of a public key as OpenSSH prints it.
func fingerprint(t *testing.T, path string) string {
	t.Helper()
	r := run(t, os.Environ(), "", "ssh-keygen", "-lf", path).Want(t, 0, "SHA256:")
	return strings.Fields(r.Out)[1]
}
