package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"moniker/test/ports"
	"moniker/test/rig"
)

// node is a `moniker serve` process and its data directory.
type node struct {
	name, dir          string
	ssh, peer, metrics string   // listen addresses; the metrics address may be empty
	program            string   // path of the binary that the node runs
	env                []string // additional environment variables
	*rig.Process
}

// newNode returns a node that is not started yet.
func newNode(t *testing.T, base, name string) *node {
	return &node{
		name: name, dir: filepath.Join(base, name),
		ssh: ports.FreeAddr(t), peer: ports.FreeAddr(t), metrics: ports.FreeAddr(t),
	}
}

// start runs the node with the given binary and waits until it serves users. extraArgs are needed only for the first
// start on a data directory.
func (n *node) start(t *testing.T, program string, extraArgs ...string) {
	t.Helper()
	n.launch(t, program, extraArgs...)
	n.awaitServing(t)
}

// launch starts the node's process without waiting until it serves users.
func (n *node) launch(t *testing.T, program string, extraArgs ...string) {
	t.Helper()
	args := []string{"serve", "--dir", n.dir}
	if len(extraArgs) > 0 {
		args = append(args, "--name", n.name, "--ssh", n.ssh, "--peer", n.peer)
	}
	env := slices.Clone(n.env)
	if n.metrics != "" {
		env = append(env, "MONIKER_METRICS="+n.metrics)
	}
	n.program = program
	n.Process = startProcess(t, program, env, append(args, extraArgs...)...)
}

func (n *node) awaitServing(t *testing.T) {
	t.Helper()
	rig.Eventually(t, waitTimeout, n.name+" serves", func() bool {
		if n.Ended() {
			t.Fatalf("%s ended:\n%s%s", n.name, n.Out.String(), n.Err.String())
		}
		client, err := dial(n.ssh, "alice")
		if err != nil {
			return false
		}
		client.Close()
		return n.runAdmin(t, "setting", "get", "guests").Exit == 0
	})
}

// awaitReadyMessage waits until the node has printed that it is ready. Clients that know several nodes skip a node
// that is not ready yet.
func (n *node) awaitReadyMessage(t *testing.T) {
	t.Helper()
	must(t, n.AwaitOutput(n.name+" is ready", waitTimeout))
}

// stop sends a signal and waits for the node to exit.
func (n *node) stop(t *testing.T, sig os.Signal) {
	t.Helper()
	must(t, n.Stop(sig, waitTimeout))
}

// runAdmin runs an admin command on the node, using the node's own binary.
func (n *node) runAdmin(t *testing.T, args ...string) rig.Result {
	t.Helper()
	return run(t, n.program, append([]string{"admin", "--dir", n.dir}, args...)...)
}

// retryAdmin repeats an admin command until it succeeds, and returns its output.
func (n *node) retryAdmin(t *testing.T, args ...string) string {
	t.Helper()
	var r rig.Result
	rig.WaitUntil(waitTimeout, func() bool {
		r = n.runAdmin(t, args...)
		return r.Exit == 0
	})
	return r.Want(t, 0).Out
}

// join starts the node and joins it to the cluster that member belongs to.
func (n *node) join(t *testing.T, program string, member *node, tokenFlags ...string) {
	t.Helper()
	n.start(t, program, "--join", member.peer, "--token", n.createJoinToken(t, member, tokenFlags...))
}

// createJoinToken creates a join token on member and returns it as a value for --token.
func (n *node) createJoinToken(t *testing.T, member *node, flags ...string) string {
	t.Helper()
	r := member.runAdmin(t, append([]string{"token", "create"}, flags...)...)
	if r.Exit != 0 {
		t.Fatalf("token create: %s", r)
	}
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(strings.TrimSpace(r.Out)), 0o600); err != nil {
		t.Fatal(err)
	}
	return "@" + file
}
