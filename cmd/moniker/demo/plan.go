package demo

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
)

const (
	planFile     = datadir.DemoFile
	defaultNodes = 3
	defaultPort  = 2201
	peerOffset   = 5000 // puts the default peer ports near 7201, below the ephemeral port range
	peerTries    = 200
	portStep     = 1000 // distance between a busy port and the next port to suggest
	maxPort      = 65535
	host         = "127.0.0.1"
)

// plan lists the demo's nodes and their ports. It is stored in demo.json.
type plan struct {
	Made  time.Time  `json:"made"`
	Nodes []nodeSpec `json:"nodes"`
	isNew bool
}

// nodeSpec holds a node's name and ports.
type nodeSpec struct {
	Name string `json:"name"`
	SSH  int    `json:"ssh_port"`
	Peer int    `json:"peer_port"`
}

func (s nodeSpec) sshAddr() string  { return net.JoinHostPort(host, strconv.Itoa(s.SSH)) }
func (s nodeSpec) peerAddr() string { return net.JoinHostPort(host, strconv.Itoa(s.Peer)) }

func (p plan) names() []string {
	var names []string
	for _, n := range p.Nodes {
		names = append(names, n.Name)
	}
	return names
}

// makePlan loads or creates the plan in the data directory, applies c to it, checks that every port is free and saves
// the plan.
func makePlan(c Config, f *datadir.Directory) (plan, error) {
	var p plan
	data, ok, err := f.Read(planFile)
	if err != nil {
		return p, err
	}
	if ok {
		if err := datadir.Strict(data, &p); err != nil {
			return p, datadir.DamagedDemo(f.Path(planFile), err.Error())
		}
		if err := p.validate(); err != nil {
			return p, datadir.DamagedDemo(f.Path(planFile), err.Error())
		}
	} else {
		if err := checkNoConflictingFiles(f); err != nil {
			return p, err
		}
		p = plan{Made: time.Now().UTC().Truncate(time.Second), isNew: true}
	}
	if c.Nodes > 0 && c.Nodes < len(p.Nodes) {
		return p, cli.Failf("Start without --nodes, or use another directory: --dir OTHER",
			"%s has %d nodes, and --nodes cannot reduce that to %d.", cli.Path(c.Dir), len(p.Nodes), c.Nodes)
	}
	if err := p.assignNodesAndPorts(c, f); err != nil {
		return p, err
	}
	others := fmt.Sprintf("To use other ports: --ssh-port %d", p.suggestSSHPort())
	for _, n := range p.members(f) {
		if err := checkPortFree(n.SSH); err != nil {
			return p, listenError(n.sshAddr(), err, others)
		}
	}
	return p, f.WriteJSON(planFile, p)
}

// members returns the nodes that were not removed. Removed nodes need no ports.
func (p plan) members(f *datadir.Directory) []nodeSpec {
	return slices.DeleteFunc(slices.Clone(p.Nodes), func(n nodeSpec) bool { return hasRemovedMarker(f.Path(n.Name)) })
}

// suggestSSHPort returns a value for --ssh-port that gives every node a free port. It returns the default port if it
// finds no such value.
func (p plan) suggestSSHPort() int {
	const low, high = 1024, maxPort - maxNodes
	fits := func(first int) bool {
		for i := range p.Nodes {
			if checkPortFree(first+i) != nil {
				return false
			}
		}
		return true
	}
	first := p.Nodes[0].SSH
	for range high / portStep {
		first += portStep
		if first > high {
			first = low + first%portStep
		}
		if fits(first) {
			return first
		}
	}
	return defaultPort
}

// checkNoConflictingFiles returns an error if a directory that has no demo.json contains files that a demo would
// overwrite. Such files cannot be left over from an earlier demo, because a demo writes demo.json before its other
// files.
func checkNoConflictingFiles(f *datadir.Directory) error {
	for _, name := range []string{configFile, hostsFile, keysDir, datadir.RecordFile} {
		if _, err := os.Lstat(f.Path(name)); err == nil {
			return cli.Failf("Nothing was changed. Use another directory: --dir OTHER",
				"%s exists and was not created by a demo.", cli.Path(f.Path(name)))
		}
	}
	return nil
}

// validate checks the node names and ports of a plan that was read from disk.
func (p plan) validate() error {
	if len(p.Nodes) == 0 || len(p.Nodes) > maxNodes {
		return fmt.Errorf("it has %d nodes", len(p.Nodes))
	}
	for i, n := range p.Nodes {
		if n.Name != "n"+strconv.Itoa(i+1) || n.SSH < 1 || n.SSH > maxPort || n.Peer < 1 || n.Peer > maxPort {
			return fmt.Errorf("it has a node %q at ports %d and %d", n.Name, n.SSH, n.Peer)
		}
	}
	return nil
}

// assignNodesAndPorts extends the plan to the number of nodes that c requests and assigns their ports. A node whose
// peer port is no longer free gets a new port. If nodes know only outdated ports for each other, they reconnect
// through the --join flag (see demo.launch).
func (p *plan) assignNodesAndPorts(c Config, f *datadir.Directory) error {
	want := c.Nodes
	if want == 0 {
		want = max(len(p.Nodes), defaultNodes)
		if !p.isNew {
			want = len(p.Nodes)
		}
	}
	first := c.SSHPort
	switch {
	case first == 0 && len(p.Nodes) > 0:
		first = p.Nodes[0].SSH
	case first == 0:
		first = defaultPort
	}
	for i := range want {
		if i == len(p.Nodes) {
			p.Nodes = append(p.Nodes, nodeSpec{Name: "n" + strconv.Itoa(i+1), SSH: first + i})
		} else if c.SSHPort > 0 {
			p.Nodes[i].SSH = first + i
		}
	}
	for i := range p.Nodes {
		n := &p.Nodes[i]
		if hasRemovedMarker(f.Path(n.Name)) || (n.Peer != 0 && !p.isPortAssigned(i, n.Peer) && checkPortFree(n.Peer) == nil) {
			continue
		}
		port, err := p.findPeerPort(i, first+peerOffset+i)
		if err != nil {
			return err
		}
		n.Peer = port
	}
	return nil
}

// isPortAssigned reports whether the plan uses port for anything other than the peer port of node i.
func (p plan) isPortAssigned(i, port int) bool {
	for j, n := range p.Nodes {
		if n.SSH == port || (n.Peer == port && j != i) {
			return true
		}
	}
	return false
}

// findPeerPort returns a free port that is not in the plan.
func (p plan) findPeerPort(i, from int) (int, error) {
	for n := range peerTries {
		port := from + n
		if port > maxPort {
			port -= maxPort - 1024
		}
		if !p.isPortAssigned(i, port) && checkPortFree(port) == nil {
			return port, nil
		}
	}
	return 0, cli.Failf("", "none of the ports %d to %d is free for connections between nodes.", from, from+peerTries-1)
}

// checkPortFree returns an error if the port cannot be opened.
func checkPortFree(port int) error {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return err
	}
	return l.Close()
}

func listenError(addr string, err error, hint string) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return cli.Failf(hint, "%s is in use by another program.", addr)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return cli.Failf(hint, "cannot listen on %s: %s.", addr, errno.Error())
	}
	return cli.Failf(hint, "cannot listen on %s.", addr)
}
