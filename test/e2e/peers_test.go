package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/ports"
)

// peerListCluster has three nodes that get the same peer list and shared secret from their environment.
type peerListCluster struct{ *demoCluster }

func newPeerListCluster(t *testing.T, d *demoCluster) *peerListCluster {
	d.port = ports.Free(t)
	peers := d.node("n2").Peer + "," + d.node("n3").Peer + "," + d.node("n1").Peer
	d.env = append(d.env, "MONIKER_PEERS="+peers, "MONIKER_SECRET="+strings.Repeat("a test ", 8))
	for _, n := range d.nodes {
		n.Env = d.env
	}
	return &peerListCluster{d}
}

// startNodes starts the nodes in the given order, and waits for each process to run before starting the next.
func (c *peerListCluster) startNodes(t *testing.T, order ...string) {
	t.Helper()
	for _, node := range order {
		c.node(node).Launch(t)
		c.node(node).Await(t, node+" is starting")
	}
}

// awaitSingleCluster waits until all nodes are ready, checks that they are the three voters of one cluster, and
// returns the cluster ID. It need not poll for the voter count, because a node is ready only once it is a voter.
func (c *peerListCluster) awaitSingleCluster(t *testing.T) (id string) {
	t.Helper()
	for _, node := range nodeNames() {
		c.node(node).AwaitReady(t)
	}
	for _, node := range nodeNames() {
		s := c.awaitLeaderStatus(t, node)
		if len(s.Nodes) != 3 || slices.ContainsFunc(s.Nodes, func(n nodeJSON) bool { return !n.Voter }) || id != "" && s.Cluster != id {
			t.Fatalf("%s is not one of three voters of cluster %q: %+v", node, id, s)
		}
		id = s.Cluster
	}
	return id
}

// stopNodes sends a signal to the given nodes and waits for them to exit.
func (c *peerListCluster) stopNodes(t *testing.T, sig syscall.Signal, which ...string) {
	t.Helper()
	for _, node := range which {
		c.node(node).Signal(sig)
	}
	for _, node := range which {
		if _, ok := c.node(node).Wait(stopLimit); !ok {
			t.Fatalf("%s does not end", node)
		}
	}
}

func TestClusterWithPeerListBootstrapsAndRestartsInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"n1 n2 n3", "n1 n3 n2", "n2 n1 n3", "n2 n3 n1", "n3 n1 n2", "n3 n2 n1"} {
		t.Run(order, func(t *testing.T) {
			e := newPeerListCluster(t, prepareDemo(t))
			e.startNodes(t, strings.Fields(order)...)
			id := e.awaitSingleCluster(t)
			e.stopNodes(t, syscall.SIGKILL, nodeNames()...)
			e.startNodes(t, strings.Fields(order)...)
			if again := e.awaitSingleCluster(t); again != id {
				t.Errorf("cluster %s has become %s", id, again)
			}
			e.stopNodes(t, syscall.SIGKILL, nodeNames()...)
		})
	}
}

func TestClusterWithPeerListSurvivesRollingDiskWipe(t *testing.T) {
	e := newPeerListCluster(t, prepareDemo(t))
	e.startNodes(t, nodeNames()...)
	id := e.awaitSingleCluster(t)
	e.mustAdmin(t, "n1", "motd", "set", "before the first wipe")
	hostKey := e.runAdmin(t, "n1", "hostkey", "show").Want(t, exitOK).Out

	// Wipe each node as soon as the previous one is ready, as in a rolling replacement.
	for i, node := range slices.Concat(nodeNames(), []string{"n1"}) {
		e.stopNodes(t, []syscall.Signal{syscall.SIGTERM, syscall.SIGTERM, syscall.SIGTERM, syscall.SIGKILL}[i], node)
		e.node(node).Wipe(t)
		e.startNodes(t, node)
		e.node(node).AwaitReady(t)
	}
	if now := e.awaitSingleCluster(t); now != id {
		t.Fatalf("cluster %s has become %s", id, now)
	}
	e.mustAdmin(t, "n3", "motd", "show").Want(t, exitOK, "before the first wipe")
	e.mustAdmin(t, "n3", "audit").Want(t, exitOK, "the secret", "replace n1", "replace n2", "replace n3")
	e.runAdmin(t, "n2", "hostkey", "show").Want(t, exitOK, hostKey)

	// After its disk is wiped, n1 must not bootstrap a new cluster while the other nodes are down. Even two wiped
	// nodes must not bootstrap a new cluster while the third node still has its data.
	e.stopNodes(t, syscall.SIGTERM, "n1")
	e.stopNodes(t, syscall.SIGKILL, "n2", "n3")
	e.node("n1").Wipe(t)
	e.startNodes(t, "n1")
	e.node("n1").Await(t, "a new cluster needs all 3 peers")
	e.startNodes(t, "n2", "n3")
	if now := e.awaitSingleCluster(t); now != id {
		t.Fatalf("cluster %s has become %s", id, now)
	}
	e.stopNodes(t, syscall.SIGKILL, nodeNames()...)
	e.node("n1").Wipe(t)
	e.node("n2").Wipe(t)
	e.startNodes(t, nodeNames()...)
	e.node("n1").Await(t, "waiting to join cluster "+id+" at "+e.node("n3").Peer+": n3 knows no leader")
	e.runAdmin(t, "n2", "status").Want(t, exitNoLeader, "n2 is in no cluster yet.")
	e.stopNodes(t, syscall.SIGKILL, nodeNames()...)
}
