package demo

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// makePlanInDir opens dir as a demo's data directory and calls makePlan on it.
func makePlanInDir(t *testing.T, dir string, c Config) (plan, error) {
	t.Helper()
	f, err := datadir.Open(dir, datadir.Demo)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	c.Dir = dir
	return makePlan(c, f)
}

// TestSSHPortsDifferFromPeerPorts requests an SSH port that was a node's peer port in the previous run. The node must
// get a new peer port.
func TestSSHPortsDifferFromPeerPorts(t *testing.T) {
	dir := t.TempDir()
	was, err := makePlanInDir(t, dir, Config{SSHPort: ports.Free(t)})
	if err != nil {
		t.Fatal(err)
	}
	peer := was.Nodes[0].Peer
	is, err := makePlanInDir(t, dir, Config{SSHPort: peer})
	if err != nil || is.Nodes[0].SSH != peer || is.Nodes[0].Peer == peer {
		t.Errorf("%v, %v", is.Nodes, err)
	}
	if again, err := makePlanInDir(t, dir, Config{}); err != nil || !slices.Equal(again.Nodes, is.Nodes) {
		t.Errorf("the next start has %v, %v; want %v", again.Nodes, err, is.Nodes)
	}
}

// Two demos that start at the same time choose the same ports, because all ports are still free. The demo that fails
// to bind the ports must be able to start when it is rerun with --ssh-port.
func TestSSHPortFlagResolvesPortConflictBetweenDemos(t *testing.T) {
	dir, port := t.TempDir(), ports.Free(t)
	was, err := makePlanInDir(t, dir, Config{SSHPort: port})
	if err != nil {
		t.Fatal(err)
	}
	for _, addr := range []string{was.Nodes[0].sshAddr(), was.Nodes[1].peerAddr()} {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
	}
	_, err = makePlanInDir(t, dir, Config{})
	checkCLIError(t, err, was.Nodes[0].sshAddr()+" is in use by another program.", "")
	is, err := makePlanInDir(t, dir, Config{SSHPort: ports.Free(t)})
	if err != nil || is.Nodes[1].Peer == was.Nodes[1].Peer {
		t.Errorf("with other ports for users: %v, %v", is.Nodes, err)
	}
	for i, n := range is.Nodes {
		if checkPortFree(n.SSH) != nil || checkPortFree(n.Peer) != nil {
			t.Errorf("node %d has a port that is in use: %+v", i, n)
		}
	}
}

func TestPlannedPortsAreValidAndUnique(t *testing.T) {
	for _, c := range []Config{
		{SSHPort: maxPort - maxNodes, Nodes: maxNodes},
		{SSHPort: maxPort - maxNodes - peerOffset, Nodes: maxNodes},
		{SSHPort: ports.Free(t), Nodes: ports.BlockSize},
	} {
		p, err := makePlanInDir(t, t.TempDir(), c)
		var cliErr *cli.Error
		if errors.As(err, &cliErr) && strings.Contains(cliErr.What, "in use by another program") {
			continue // an unrelated process is using the port
		}
		if err != nil {
			t.Fatal(err)
		}
		seen := map[int]bool{}
		for _, n := range p.Nodes {
			for _, port := range []int{n.SSH, n.Peer} {
				if port < 1 || port > maxPort || seen[port] {
					t.Errorf("port %d in %v", port, p.Nodes)
				}
				seen[port] = true
			}
		}
	}
	for _, wrong := range []int{-1, maxPort, maxPort + 1} {
		c := Config{Dir: "x", SSHPort: wrong, Program: "x", Stdout: new(rig.Output)}
		if err := c.Validate(); err == nil {
			t.Errorf("--ssh-port %d is accepted", wrong)
		}
	}
}
