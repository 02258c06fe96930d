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
	"moniker/cmd/moniker/folder"
)

const (
	planFile     = folder.DemoFile
	defaultNodes = 3
	defaultPort  = 2201
	peerOffset   = 5000 // so that peer ports are near 7201, below those that the system assigns
	peerTries    = 200
	portStep     = 1000 // from a busy port to the next one that is proposed
	maxPort      = 65535
	host         = "127.0.0.1"
)

// plan is the content of demo.json.
type plan struct {
	Made  time.Time `json:"made"`
	Nodes []place   `json:"nodes"`
	isNew bool
}

// place has the name and the ports of a node.
type place struct {
	Name string `json:"name"`
	SSH  int    `json:"ssh_port"`
	Peer int    `json:"peer_port"`
}

func (p place) sshAddr() string  { return net.JoinHostPort(host, strconv.Itoa(p.SSH)) }
func (p place) peerAddr() string { return net.JoinHostPort(host, strconv.Itoa(p.Peer)) }

func (p plan) names() []string {
	var names []string
	for _, n := range p.Nodes {
		names = append(names, n.Name)
	}
	return names
}

// makePlan reads the folder's plan, changes it as c demands, checks that every port is free
// and writes the plan.
func makePlan(c Config, f *folder.Folder) (plan, error) {
	var p plan
	data, ok, err := f.Read(planFile)
	if err != nil {
		return p, err
	}
	if ok {
		if err := folder.Strict(data, &p); err != nil {
			return p, folder.DamagedDemo(f.Path(planFile), err.Error())
		}
		if err := p.check(); err != nil {
			return p, folder.DamagedDemo(f.Path(planFile), err.Error())
		}
	} else {
		if err := refuseForeign(f); err != nil {
			return p, err
		}
		p = plan{Made: time.Now().UTC().Truncate(time.Second), isNew: true}
	}
	if c.Nodes > 0 && c.Nodes < len(p.Nodes) {
		return p, cli.Failf("Start without --nodes, or use another folder: --dir OTHER",
			"%s has %d nodes, and --nodes cannot reduce that to %d.", cli.Path(c.Dir), len(p.Nodes), c.Nodes)
	}
	if err := p.grow(c, f); err != nil {
		return p, err
	}
	others := fmt.Sprintf("To use other ports: --ssh-port %d", p.otherPort())
	for _, n := range p.members(f) {
		if err := free(n.SSH); err != nil {
			return p, taken(n.sshAddr(), err, others)
		}
	}
	return p, f.WriteJSON(planFile, p)
}

// members returns the nodes that were not removed. Removed nodes need no ports.
func (p plan) members(f *folder.Folder) []place {
	return slices.DeleteFunc(slices.Clone(p.Nodes), func(n place) bool { return isOut(f.Path(n.Name)) })
}

// otherPort returns a value for --ssh-port with which all ports are free, or the default if
// none is found.
func (p plan) otherPort() int {
	const low, high = 1024, maxPort - maxNodes
	fits := func(first int) bool {
		for i := range p.Nodes {
			if free(first+i) != nil {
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

// refuseForeign returns an error if a folder without a plan has files that a demo would
// overwrite. A demo writes its plan first.
func refuseForeign(f *folder.Folder) error {
	for _, name := range []string{configFile, hostsFile, keysDir, folder.RecordFile} {
		if _, err := os.Lstat(f.Path(name)); err == nil {
			return cli.Failf("Nothing was changed. Use another folder: --dir OTHER",
				"%s exists and was not made by a demo.", cli.Path(f.Path(name)))
		}
	}
	return nil
}

// check validates a plan that was read.
func (p plan) check() error {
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

// grow adds nodes and ports until the plan has as many nodes as c demands. A node gets
// another peer port if its port is not free any more. Nodes that know each other by their old
// ports find each other by --join, see demo.launch.
func (p *plan) grow(c Config, f *folder.Folder) error {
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
			p.Nodes = append(p.Nodes, place{Name: "n" + strconv.Itoa(i+1), SSH: first + i})
		} else if c.SSHPort > 0 {
			p.Nodes[i].SSH = first + i
		}
	}
	for i := range p.Nodes {
		n := &p.Nodes[i]
		if isOut(f.Path(n.Name)) || (n.Peer != 0 && !p.used(i, n.Peer) && free(n.Peer) == nil) {
			continue
		}
		port, err := p.peerPort(i, first+peerOffset+i)
		if err != nil {
			return err
		}
		n.Peer = port
	}
	return nil
}

// used reports whether the plan has a port for anything but the peer port of node i.
func (p plan) used(i, port int) bool {
	for j, n := range p.Nodes {
		if n.SSH == port || (n.Peer == port && j != i) {
			return true
		}
	}
	return false
}

// peerPort returns a free port that is not in the plan.
func (p plan) peerPort(i, from int) (int, error) {
	for n := range peerTries {
		port := from + n
		if port > maxPort {
			port -= maxPort - 1024
		}
		if !p.used(i, port) && free(port) == nil {
			return port, nil
		}
	}
	return 0, cli.Failf("", "none of the ports %d to %d is free for connections between nodes.", from, from+peerTries-1)
}

// free returns an error if the port cannot be opened.
func free(port int) error {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return err
	}
	return l.Close()
}

func taken(addr string, err error, do string) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return cli.Failf(do, "%s is in use by another program.", addr)
	}
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return cli.Failf(do, "cannot listen on %s: %s.", addr, errno.Error())
	}
	return cli.Failf(do, "cannot listen on %s.", addr)
}
