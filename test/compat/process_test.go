package compat

import (
	"os"
	"strings"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// waitTimeout limits every wait. It is generous, because other tests share the machine.
const waitTimeout = time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cleanEnv returns the test's environment without the variables that moniker reads, plus the extra variables.
func cleanEnv(extra ...string) []string {
	var env []string
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "MONIKER_") || name == "SSH_AUTH_SOCK" || name == "NO_COLOR" {
			continue
		}
		env = append(env, v)
	}
	env = append(env, "MONIKER_INIT_WAIT=0")       // Skip the wait in which --init looks for an existing cluster, because no cluster uses the test's ports.
	env = append(env, "XDG_DATA_HOME="+os.DevNull) // A test must never start the developer's own server.
	return append(env, extra...)
}

// startProcess runs a program in the background and kills it when the test ends.
func startProcess(t *testing.T, program string, env []string, args ...string) *rig.Process {
	t.Helper()
	p, err := rig.Start(rig.Command(cleanEnv(env...), append([]string{program}, args...)...))
	must(t, err)
	rig.KillOnCleanup(t, p)
	return p
}

// run runs a program and waits for it to exit.
func run(t *testing.T, program string, args ...string) rig.Result {
	t.Helper()
	return rig.Run(t, rig.Command(cleanEnv(), append([]string{program}, args...)...), waitTimeout)
}
