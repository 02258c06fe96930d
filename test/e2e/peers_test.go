package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/ports"
	"moniker/test/rig"
)

// equals are three nodes that get the same list and secret by their environment.
type equals struct {
	*demo
	first int // the port of n1 for users
	runs  map[string]*rig.Process
}

func newEquals(t *testing.T) *equals {
	e := &equals{demo: unstartedDemo(t), first: ports.Free(t), runs: map[string]*rig.Process{}}
	e.env = append(e.env, "MONIKER_PEERS="+e.peer("n2")+","+e.peer("n3")+","+e.peer("n1"), "MONIKER_SECRET="+strings.Repeat("a test ", 8))
	return e
}

func (e *equals) port(node string) int { return e.first + slices.Index(nodes(), node) }

func (e *equals) peer(node string) string {
	return fmt.Sprintf("127.0.0.1:%d", e.port(node)+ports.Offset)
}

// begin starts each node when the one before it runs.
func (e *equals) begin(t *testing.T, order ...string) {
	t.Helper()
	for _, node := range order {
		e.runs[node] = e.startNode(t, node+" is starting", program, "serve",
			"--dir", e.path(node), "--name", node, "--ssh", fmt.Sprintf("127.0.0.1:%d", e.port(node)), "--peer", e.peer(node))
	}
}

func (e *equals) await(t *testing.T, node, text string) {
	t.Helper()
	if err := e.runs[node].AwaitOutput(text, readyWithin); err != nil {
		t.Fatal(err)
	}
}

// wantOneCluster waits until all nodes are ready, and returns the id of their cluster. A node is ready only
// when it votes, so the count needs no waiting.
func (e *equals) wantOneCluster(t *testing.T) (id string) {
	t.Helper()
	for _, node := range nodes() {
		e.await(t, node, node+" is ready")
	}
	for _, node := range nodes() {
		s := e.status(t, node)
		if len(s.Nodes) != 3 || slices.ContainsFunc(s.Nodes, func(n nodeAnswer) bool { return !n.Voter }) || id != "" && s.Cluster != id {
			t.Fatalf("%s is not one of three voters of cluster %q: %+v", node, id, s)
		}
		id = s.Cluster
	}
	return id
}

// halt ends nodes with a signal.
func (e *equals) halt(t *testing.T, sig syscall.Signal, which ...string) {
	t.Helper()
	for _, node := range which {
		e.runs[node].Signal(sig)
	}
	for _, node := range which {
		if _, ok := e.runs[node].Wait(waitMax); !ok {
			t.Fatalf("%s does not end", node)
		}
	}
}

func (e *equals) wipe(t *testing.T, node string) {
	t.Helper()
	if err := os.RemoveAll(e.path(node)); err != nil {
		t.Fatal(err)
	}
}

func TestEqualNodesStartInEachOrderTwice(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"n1 n2 n3", "n1 n3 n2", "n2 n1 n3", "n2 n3 n1", "n3 n1 n2", "n3 n2 n1"} {
		t.Run(order, func(t *testing.T) {
			e := newEquals(t)
			e.begin(t, strings.Fields(order)...)
			id := e.wantOneCluster(t)
			e.halt(t, syscall.SIGKILL, nodes()...)
			e.begin(t, strings.Fields(order)...)
			if again := e.wantOneCluster(t); again != id {
				t.Errorf("cluster %s has become %s", id, again)
			}
			e.halt(t, syscall.SIGKILL, nodes()...)
		})
	}
}

func TestEqualNodesAreWipedInTurn(t *testing.T) {
	e := newEquals(t)
	e.begin(t, nodes()...)
	id := e.wantOneCluster(t)
	e.change(t, "n1", "motd", "set", "before the first wipe")
	hostKey := e.admin(t, "n1", "hostkey", "show").Want(t, exitDone).Out

	// The next disk is lost as soon as the last node is ready, as in a rolling replacement.
	for i, node := range slices.Concat(nodes(), []string{"n1"}) {
		e.halt(t, []syscall.Signal{syscall.SIGTERM, syscall.SIGTERM, syscall.SIGTERM, syscall.SIGKILL}[i], node)
		e.wipe(t, node)
		e.begin(t, node)
		e.await(t, node, node+" is ready")
	}
	if now := e.wantOneCluster(t); now != id {
		t.Fatalf("cluster %s has become %s", id, now)
	}
	e.change(t, "n3", "motd", "show").Want(t, exitDone, "before the first wipe")
	e.change(t, "n3", "audit").Want(t, exitDone, "the secret", "replace n1", "replace n2", "replace n3")
	e.admin(t, "n2", "hostkey", "show").Want(t, exitDone, hostKey)

	// The node that would found a cluster waits while the others are down, and so do two nodes beside a third.
	e.halt(t, syscall.SIGTERM, "n1")
	e.halt(t, syscall.SIGKILL, "n2", "n3")
	e.wipe(t, "n1")
	e.begin(t, "n1")
	e.await(t, "n1", "a new cluster needs all 3 peers")
	e.begin(t, "n2", "n3")
	if now := e.wantOneCluster(t); now != id {
		t.Fatalf("cluster %s has become %s", id, now)
	}
	e.halt(t, syscall.SIGKILL, nodes()...)
	e.wipe(t, "n1")
	e.wipe(t, "n2")
	e.begin(t, nodes()...)
	e.await(t, "n1", "waiting to join cluster "+id+" at "+e.peer("n3")+": n3 knows no leader")
	e.admin(t, "n2", "status").Want(t, exitNoLeader, "n2 is in no cluster yet.")
	e.halt(t, syscall.SIGKILL, nodes()...)
}
