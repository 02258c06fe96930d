package stage

import (
	"context"
	"net"
	"os/exec"
)

// clientMachineName is the machine that all clients connect from.
const clientMachineName = "people"

// These are the ports that a node listens on when it has its own network namespace.
const (
	sshPort  = "2022"
	peerPort = 7201 // the initial peer port, which a readdressableMachine can change
)

// network connects the machines of the nodes.
type network interface {
	// addMachine adds a machine to the network.
	addMachine(name string) (machine, error)
	// describe returns a description for the report.
	describe() string
	close()
}

// readdressableMachine is a machine whose peer address can be changed.
type readdressableMachine interface {
	shiftPeerPort(offset int) // takes effect when the node next starts
}

// machine is the simulated host on which one node runs.
type machine interface {
	sshAddress() string  // address for clients
	peerAddress() string // address for other nodes
	// start starts a child process on the machine. The child ends when this process does.
	start(cmd *exec.Cmd) error
	// dial connects from the machine to addr.
	dial(ctx context.Context, addr string) (net.Conn, error)
	// env returns environment variables for a node on the machine.
	env() []string
}
