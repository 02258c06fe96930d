package stage

import (
	"context"
	"net"
	"os/exec"
)

// clientMachineName is the machine that all clients connect from.
const clientMachineName = "people"

// Ports of nodes that have a machine of their own.
const (
	sshPort  = "2022"
	peerPort = 7201 // the first one; see movable
)

// network connects the machines of the nodes.
type network interface {
	// addMachine adds a machine to the network.
	addMachine(name string) (machine, error)
	// describe returns a description for the report.
	describe() string
	close()
}

// movable is a machine whose node can get another address for the other nodes.
type movable interface {
	move(by int) // adds to the port of the next process of the node
}

// machine is where one node runs.
type machine interface {
	ssh() string  // address for clients
	peer() string // address for other nodes
	// start starts a process on the machine. It ends when this process does.
	start(cmd *exec.Cmd) error
	// dial connects from the machine to addr.
	dial(ctx context.Context, addr string) (net.Conn, error)
	// env returns environment variables for a node on the machine.
	env() []string
}
