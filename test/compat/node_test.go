package compat

import (
	"io"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// node is a rig.Node that can run another release at each start.
type node struct {
	rig.Node
	metrics string      // listen address; may be empty
	env     []string    // additional environment variables of serve, which admin does not get
	push    *pushServer // receives the node's pushes; may be nil

	shutdownEdges atomic.Int64 // counts the start and the end of each shutDown, so it is odd during one
}

// shutDown stops the node gracefully.
func (n *node) shutDown(t *testing.T) {
	n.shutdownEdges.Add(1)
	defer n.shutdownEdges.Add(1)
	n.Stop(t, syscall.SIGTERM)
}

// overlapsShutdown runs f, and reports whether a shutDown was in progress at any time meanwhile.
func (n *node) overlapsShutdown(f func()) bool {
	before := n.shutdownEdges.Load()
	f()
	return before%2 == 1 || n.shutdownEdges.Load() != before
}

// newNode returns a node on free ports that is not started yet.
func newNode(t *testing.T, base, name string) *node {
	n := newNodeAt(base, name, ports.FreeAddr(t), ports.FreeAddr(t))
	n.metrics = ports.FreeAddr(t)
	return n
}

// newNodeAt returns a node with the given addresses and without metrics.
func newNodeAt(base, name, ssh, peer string) *node {
	return &node{Node: rig.Node{
		Name: name, Dir: filepath.Join(base, name), SSH: ssh, Peer: peer, Env: cleanEnv(), Timeout: waitTimeout,
	}}
}

// start runs the node with the given binary and waits until it serves users. extraArgs are needed only for the first
// start on a data directory.
func (n *node) start(t *testing.T, program string, extraArgs ...string) {
	t.Helper()
	n.launch(t, program, extraArgs...)
	n.awaitServing(t)
}

// startOpen starts the node as a new cluster that admits any key.
func (n *node) startOpen(t *testing.T, program string, extraArgs ...string) {
	t.Helper()
	n.start(t, program, append([]string{"--init"}, extraArgs...)...)
	n.AllowAnyKey(t)
}

// launch starts the node's process without waiting until it serves users.
func (n *node) launch(t *testing.T, program string, extraArgs ...string) {
	t.Helper()
	n.Program = program
	n.Wrapper = append([]string{"env"}, n.env...)
	if n.metrics != "" {
		n.Wrapper = append(n.Wrapper, "MONIKER_METRICS="+n.metrics)
	}
	if len(extraArgs) == 0 {
		n.Relaunch(t)
	} else {
		n.Launch(t, extraArgs...)
	}
}

// awaitServing waits until the node completes an SSH handshake and answers an admin command.
func (n *node) awaitServing(t *testing.T) {
	t.Helper()
	rig.Eventually(t, waitTimeout, n.Name+" serves", func() bool {
		if n.Ended() {
			t.Fatalf("%s ended:\n%s%s", n.Name, n.Out.String(), n.Err.String())
		}
		client, err := dial(n.SSH, "alice")
		if err != nil {
			return false
		}
		client.Close()
		return n.Admin(t, "setting", "get", "guests").Exit == 0
	})
}

// stopAll stops the nodes gracefully.
func stopAll(t *testing.T, nodes []*node) {
	t.Helper()
	for _, n := range nodes {
		n.Stop(t, syscall.SIGTERM)
	}
}

// startAll runs the nodes with the given binary, and waits until each serves users.
func startAll(t *testing.T, program string, nodes []*node) {
	t.Helper()
	for _, n := range nodes {
		n.launch(t, program)
	}
	for _, n := range nodes {
		n.awaitServing(t)
	}
}

// join starts the node and joins it to the cluster that member belongs to.
func (n *node) join(t *testing.T, program string, member *node, tokenFlags ...string) {
	t.Helper()
	n.start(t, program, member.JoinFlags(t, member.CreateToken(t, tokenFlags...))...)
}

// get requests a path from the node's metrics port. The status is 0 if the request fails.
func (n *node) get(path string) (status int, body string) {
	answer, err := http.Get("http://" + n.metrics + path)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(data)
}
