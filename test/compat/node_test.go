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

// node is a `moniker serve` process and the folder that it runs on.
type node struct {
	name, dir          string
	ssh, peer, metrics string   // addresses; metrics may be empty
	program            string   // that it runs
	env                []string // further variables
	*rig.Process
}

// newNode returns a node that is not started yet.
func newNode(t *testing.T, base, name string) *node {
	return &node{
		name: name, dir: filepath.Join(base, name),
		ssh: ports.FreeAddr(t), peer: ports.FreeAddr(t), metrics: ports.FreeAddr(t),
	}
}

// start runs the node with the given program and waits until it serves users. more
// are further arguments; a folder that has been started needs none.
func (n *node) start(t *testing.T, program string, more ...string) {
	t.Helper()
	n.launch(t, program, more...)
	n.ready(t)
}

func (n *node) launch(t *testing.T, program string, more ...string) {
	t.Helper()
	args := []string{"serve", "--dir", n.dir}
	if len(more) > 0 {
		args = append(args, "--name", n.name, "--ssh", n.ssh, "--peer", n.peer)
	}
	env := slices.Clone(n.env)
	if n.metrics != "" {
		env = append(env, "MONIKER_METRICS="+n.metrics)
	}
	n.program = program
	n.Process = start(t, program, env, append(args, more...)...)
}

func (n *node) ready(t *testing.T) {
	t.Helper()
	rig.Eventually(t, deadline, n.name+" serves", func() bool {
		if n.Ended() {
			t.Fatalf("%s ended:\n%s%s", n.name, n.Out.String(), n.Err.String())
		}
		client, err := dial(n.ssh, "alice")
		if err != nil {
			return false
		}
		client.Close()
		return n.admin(t, "setting", "get", "guests").Exit == 0
	})
}

// admits waits until the node has printed that it is ready. A client with several nodes passes over it before that.
func (n *node) admits(t *testing.T) {
	t.Helper()
	must(t, n.AwaitOutput(n.name+" is ready", deadline))
}

// stop sends a signal and waits for the end of the node.
func (n *node) stop(t *testing.T, sig os.Signal) {
	t.Helper()
	must(t, n.Stop(sig, deadline))
}

// admin runs an admin command on the node, with the program that it runs.
func (n *node) admin(t *testing.T, args ...string) rig.Result {
	t.Helper()
	return run(t, n.program, append([]string{"admin", "--dir", n.dir}, args...)...)
}

// insist repeats an admin command until it succeeds, and returns its output.
func (n *node) insist(t *testing.T, args ...string) string {
	t.Helper()
	var r rig.Result
	rig.Holds(deadline, func() bool {
		r = n.admin(t, args...)
		return r.Exit == 0
	})
	return r.Want(t, 0).Out
}

// join starts the node as a new member of the cluster of another one.
func (n *node) join(t *testing.T, program string, member *node, tokenFlags ...string) {
	t.Helper()
	n.start(t, program, "--join", member.peer, "--token", n.token(t, member, tokenFlags...))
}

// token makes a join token for the node and returns it as an argument of --token.
func (n *node) token(t *testing.T, member *node, flags ...string) string {
	t.Helper()
	r := member.admin(t, append([]string{"token", "create"}, flags...)...)
	if r.Exit != 0 {
		t.Fatalf("token create: %s", r)
	}
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(strings.TrimSpace(r.Out)), 0o600); err != nil {
		t.Fatal(err)
	}
	return "@" + file
}
