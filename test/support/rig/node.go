package rig

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Node is a data directory and the `moniker serve` process that runs on it. A test may change the fields between two
// starts, for example to upgrade or move the node. The methods fail the test on error.
type Node struct {
	Name, Dir string
	SSH, Peer string        // listen addresses
	Flags     []string      // further flags of serve
	Program   string        // the binary that runs serve and admin
	Env       []string      // the whole environment of both commands
	Wrapper   []string      // an optional command that executes serve, such as `ip netns exec NAME`
	Timeout   time.Duration // limits each wait and each admin command

	// OnLaunch receives each new process, and must arrange for it to be stopped. If OnLaunch is nil, the process is
	// killed when the test ends.
	OnLaunch func(*Process)

	*Process // the latest process, or nil before the first start
}

// ServeCommand returns the command that runs the node with its name, addresses and Flags, and the given flags.
func (n *Node) ServeCommand(flags ...string) *exec.Cmd {
	return n.serveCommand(slices.Concat([]string{"--name", n.Name, "--ssh", n.SSH, "--peer", n.Peer}, n.Flags, flags))
}

func (n *Node) serveCommand(flags []string) *exec.Cmd {
	return Command(n.Env, slices.Concat(n.Wrapper, []string{n.Program, "serve", "--dir", n.Dir}, flags)...)
}

// Launch starts ServeCommand and does not wait for the node.
func (n *Node) Launch(t testing.TB, flags ...string) {
	t.Helper()
	n.launch(t, n.ServeCommand(flags...))
}

// Relaunch starts the node with only --dir, so that it uses its stored options. It does not wait for the node.
func (n *Node) Relaunch(t testing.TB) {
	t.Helper()
	n.launch(t, n.serveCommand(nil))
}

func (n *Node) launch(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	p, err := Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	n.Process = p
	if n.OnLaunch != nil {
		n.OnLaunch(p)
	} else {
		KillOnCleanup(t, p)
	}
}

// Start launches the node and waits until it is ready.
func (n *Node) Start(t testing.TB, flags ...string) {
	t.Helper()
	n.Launch(t, flags...)
	n.AwaitReady(t)
}

// Await waits until the running node has printed the text.
func (n *Node) Await(t testing.TB, text string) {
	t.Helper()
	if err := n.AwaitOutput(text, n.Timeout); err != nil {
		t.Fatal(err)
	}
}

// AwaitReady waits until the node has printed that it is ready. Until then, clients that know several nodes skip it.
func (n *Node) AwaitReady(t testing.TB) {
	t.Helper()
	n.Await(t, n.Name+" is ready")
}

// Stop sends a signal and waits for the node to exit.
func (n *Node) Stop(t testing.TB, sig os.Signal) {
	t.Helper()
	if err := n.Process.Stop(sig, n.Timeout); err != nil {
		t.Fatal(err)
	}
}

// Wipe deletes the data directory.
func (n *Node) Wipe(t testing.TB) {
	t.Helper()
	if err := os.RemoveAll(n.Dir); err != nil {
		t.Fatal(err)
	}
}

// Admin runs an admin command on the node. A non-zero exit status does not fail the test.
func (n *Node) Admin(t testing.TB, args ...string) Result {
	t.Helper()
	return Run(t, Command(n.Env, append([]string{n.Program, "admin", "--dir", n.Dir}, args...)...), n.Timeout)
}

// RetryAdmin repeats an admin command until it succeeds, and returns its output.
func (n *Node) RetryAdmin(t testing.TB, args ...string) string {
	t.Helper()
	var r Result
	WaitUntil(n.Timeout, func() bool {
		r = n.Admin(t, args...)
		return r.Exit == 0
	})
	return r.Want(t, 0).Out
}

// AllowAnyKey turns the allowlist off, because a new cluster admits no user. Another node admits any key as soon as it
// has applied the change.
func (n *Node) AllowAnyKey(t testing.TB) {
	t.Helper()
	n.RetryAdmin(t, "setting", "set", "allowlist", "0")
}

// CreateToken returns a new join token. The flags are those of `admin token create`.
func (n *Node) CreateToken(t testing.TB, flags ...string) string {
	t.Helper()
	return n.Admin(t, append([]string{"token", "create"}, flags...)...).Want(t, 0).Out
}

// JoinFlags returns the flags with which another node joins the cluster through this node.
func (n *Node) JoinFlags(t testing.TB, token string) []string {
	t.Helper()
	return []string{"--join", n.Peer, "--token", TokenFile(t, token)}
}

// TokenFile writes a join token to a temporary file, and returns the value for --token.
func TokenFile(t testing.TB, token string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	return "@" + file
}
