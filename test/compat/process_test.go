package compat

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"moniker/test/rig"
)

// deadline limits every wait. Other tests use the machine, too.
const deadline = time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// environment returns the environment of the test without the variables that the
// program reads.
func environment(more ...string) []string {
	var env []string
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "MONIKER_") || name == "SSH_AUTH_SOCK" || name == "NO_COLOR" {
			continue
		}
		env = append(env, v)
	}
	env = append(env, "MONIKER_INIT_WAIT=0")       // no other cluster knows the ports of a test
	env = append(env, "XDG_DATA_HOME="+os.DevNull) // so that no test starts the developer's own server
	return append(env, more...)
}

// start runs a program in the background. The test kills it at its end.
func start(t *testing.T, program string, env []string, args ...string) *rig.Process {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = environment(env...)
	p, err := rig.Start(cmd)
	must(t, err)
	killAtEnd(t, p)
	return p
}

// killAtEnd kills a process at the end of the test, and logs its last output if the test has failed.
func killAtEnd(t *testing.T, p *rig.Process) {
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s ended with:\n%s%s", p, p.Out.Tail(), p.Err.Tail())
		}
	})
}

// run runs a program to its end.
func run(t *testing.T, program string, args ...string) rig.Result {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = environment()
	return rig.Run(t, cmd, deadline)
}
