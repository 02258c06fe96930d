package stage

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/socket"
	"moniker/test/chaos/record"
)

const (
	startWithin = 60 * time.Second
	spares      = 2 // extra nodes that may join during a run
)

// Config is the configuration of a Stage.
type Config struct {
	Dir         string // for the nodes' data; only the stage writes there
	Logs        string // for the nodes' output; it is kept
	Program     string // path of the node program
	Nodes       int
	Loopback    bool                 // use loopback even if network namespaces are available
	SmallDisks  bool                 // put the data on small file systems that can be filled
	PowerFaults bool                 // put the data on disks with simulated power failures, if available
	HostNames   bool                 // the nodes know each other by host names, which the faults of DNS need
	Past        bool                 // the first node compacts its log before the others join, so that they need its snapshot
	Settings    [][2]string          // cluster settings, set in this order
	Grace       time.Duration        // lease.grace, as Settings has it
	Began       time.Time            // start of the run; all times are relative to it
	Logf        func(string, ...any) // logs what happens
}

// Stage is a cluster of node processes with faults that can be injected.
type Stage struct {
	cfg              Config
	links            *linkTable
	ground           network
	clientMachine    machine
	environment      string
	operator         ssh.Signer
	hostKey          ssh.PublicKey
	nodes            []*node
	ctx              context.Context // ends when the stage is closed
	stop             context.CancelFunc
	wg               sync.WaitGroup
	powerUnavailable error       // why power failures cannot be simulated; nil if they can
	holding          atomic.Bool // a connection is late, so the relays take no second order
	dnsBroken        atomic.Bool // a fault has replaced the zone

	mu       sync.Mutex
	active   map[int]*ActiveFault
	lastID   int
	repairs  map[*node]pendingRepair // repairs that are retried until they succeed
	repaired []record.Fault
	demands  []record.Demand
	probes   []record.Probe
	exits    []string
	reports  map[string]statusReport
}

// Endpoint is the address of a node for clients.
type Endpoint struct {
	Name string
	SSH  string
	Dial func(context.Context) (net.Conn, error)
}

// Open starts a cluster and returns when all nodes are voters. The caller must call Close.
func Open(ctx context.Context, c Config) (*Stage, error) {
	s := &Stage{cfg: c, links: newLinkTable(), active: map[int]*ActiveFault{}, repairs: map[*node]pendingRepair{}, reports: map[string]statusReport{}}
	if !c.PowerFaults {
		s.powerUnavailable = errors.New("simulating a power failure requires root on Linux")
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	if err := s.build(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	starting, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	if err := s.bootstrap(starting); err != nil {
		return nil, errors.Join(err, s.exitMessages(), s.Close())
	}
	for _, n := range s.nodes {
		s.wg.Go(func() { s.pollStatus(n) })
	}
	s.wg.Go(s.supervise)
	s.wg.Go(s.runRepairs)
	return s, nil
}

// build creates the machines and a data folder for each node.
func (s *Stage) build() error {
	land, err := error(nil), error(nil)
	if !s.cfg.Loopback {
		s.ground, land = newSwitchedNetwork(s.links)
	}
	if s.ground != nil {
		s.clientMachine, land = s.ground.addMachine(clientMachineName)
	}
	if s.clientMachine == nil {
		s.ground = newLoopback(s.links)
		if s.clientMachine, err = s.ground.addMachine(clientMachineName); err != nil {
			return err
		}
	}
	s.environment = s.ground.describe()
	if land != nil {
		s.environment += " (" + land.Error() + ")"
	}
	for i := range s.cfg.Nodes + spares {
		name := fmt.Sprintf("n%d", i+1)
		n := &node{
			name: name, dir: filepath.Join(s.cfg.Dir, name), outputFile: filepath.Join(s.cfg.Logs, name+".out"),
			clockFile: filepath.Join(s.cfg.Dir, name+".clock"), goroutineFile: filepath.Join(s.cfg.Dir, name+".count"), orderFile: s.orderFile(),
			indexFile: filepath.Join(s.cfg.Dir, name+".indexes"), zoneFile: s.zoneFile(),
			program: s.cfg.Program, spare: i >= s.cfg.Nodes,
		}
		if err := os.MkdirAll(n.dir, 0o700); err != nil {
			return err
		}
		if err := s.mountDataDir(n); err != nil {
			return err
		}
		if n.machine, err = s.ground.addMachine(name); err != nil {
			return err
		}
		n.host = n.ip()
		if s.cfg.HostNames {
			n.host = name + ".test"
		}
		s.nodes = append(s.nodes, n)
	}
	return s.correctZone().Publish(s.zoneFile())
}

// mountDataDir mounts a file system for the node's data, if the configuration asks for one. It
// records why if power failures cannot be simulated.
func (s *Stage) mountDataDir(n *node) error {
	if s.powerUnavailable == nil {
		s.powerUnavailable = makeDisk(n.dir)
		if s.powerUnavailable == nil {
			return nil
		}
		s.powerUnavailable = fmt.Errorf("a disk for simulated power failures cannot be created: %w", s.powerUnavailable)
	}
	if s.cfg.SmallDisks {
		if err := mountSmall(n.dir); err != nil {
			return fmt.Errorf("mount a small file system on %s: %w", n.dir, err)
		}
	}
	return nil
}

// bootstrap starts the first node, applies the settings and lets the others join.
func (s *Stage) bootstrap(ctx context.Context) error {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	if s.operator, err = ssh.NewSignerFromKey(private); err != nil {
		return err
	}
	first := s.nodes[0]
	if err := first.start("--init"); err != nil {
		return err
	}
	if err := first.ready(ctx); err != nil {
		return err
	}
	first.member = true
	if err := s.readHostKey(); err != nil {
		return err
	}
	if _, err := first.admin(ctx, "operator", "add", ssh.FingerprintSHA256(s.operator.PublicKey())); err != nil {
		return err
	}
	for _, set := range s.cfg.Settings {
		if _, err := first.admin(ctx, "setting", "set", set[0], set[1]); err != nil {
			return err
		}
	}
	if err := enlargeState(ctx, first); err != nil {
		return err
	}
	if s.cfg.Past {
		if err := compact(ctx, first); err != nil {
			return err
		}
	}
	for _, n := range s.nodes[1:s.cfg.Nodes] {
		if err := s.invite(ctx, first, n); err != nil {
			return err
		}
	}
	for _, n := range s.members() {
		if err := n.ready(ctx); err != nil {
			return err
		}
	}
	_, err = s.awaitAgreement(ctx)
	return err
}

func (s *Stage) readHostKey() error {
	data, err := os.ReadFile(filepath.Join(s.nodes[0].dir, folder.HostKeyFile))
	if err != nil {
		return err
	}
	signer, err := ssh.ParsePrivateKey(data)
	if err != nil {
		return err
	}
	s.hostKey = signer.PublicKey()
	return nil
}

// invite starts a node with an empty data folder and lets it join through another node.
func (s *Stage) invite(ctx context.Context, through, n *node) error {
	token, err := through.admin(ctx, "token", "create", "--ttl", "10m")
	if err != nil {
		return err
	}
	path := n.dir + ".token"
	if err := os.WriteFile(path, token, 0o600); err != nil {
		return err
	}
	if err := n.start("--join", through.machine.peer(), "--token", "@"+path); err != nil {
		return err
	}
	n.mu.Lock()
	n.member = true
	n.mu.Unlock()
	return nil
}

// ready returns when the node serves clients or its process has ended.
func (n *node) ready(ctx context.Context) error {
	return poll(ctx, func(ctx context.Context) bool {
		if n.process() == nil {
			return true
		}
		once, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		conn, ok := socket.Dial(n.dir)
		return ok && socket.AwaitReady(once, conn) == nil
	})
}

// member returns the member with that name, or nil.
func (s *Stage) member(name string) *node {
	for _, n := range s.members() {
		if n.name == name {
			return n
		}
	}
	return nil
}

// members returns the nodes that belong to the cluster.
func (s *Stage) members() []*node {
	var all []*node
	for _, n := range s.nodes {
		n.mu.Lock()
		if n.member {
			all = append(all, n)
		}
		n.mu.Unlock()
	}
	return all
}

// Environment describes how the nodes are connected.
func (s *Stage) Environment() string { return s.environment }

// HostKey returns the cluster's SSH host key.
func (s *Stage) HostKey() ssh.PublicKey { return s.hostKey }

// Operator returns the key of an operator.
func (s *Stage) Operator() ssh.Signer { return s.operator }

// Endpoints returns the addresses of the current members.
func (s *Stage) Endpoints() []Endpoint {
	var doors []Endpoint
	for _, n := range s.members() {
		addr := n.machine.ssh()
		doors = append(doors, Endpoint{Name: n.name, SSH: addr, Dial: func(ctx context.Context) (net.Conn, error) {
			return s.clientMachine.dial(ctx, addr)
		}})
	}
	return doors
}

// exitMessages returns the last output of the nodes that have ended, to explain why the cluster
// did not start.
func (s *Stage) exitMessages() error {
	var said []string
	for _, n := range s.nodes {
		n.mu.Lock()
		p := n.current
		n.mu.Unlock()
		if p != nil && p.Ended() {
			said = append(said, n.name+": "+n.lastOutput(p))
		}
	}
	if len(said) == 0 {
		return nil
	}
	return errors.New(strings.Join(said, "\n"))
}

// Close kills all nodes and unmounts their file systems.
func (s *Stage) Close() error {
	s.stop()
	for _, n := range s.nodes {
		n.signal(9)
	}
	for _, n := range s.nodes {
		n.kill()
	}
	s.wg.Wait()
	if s.ground != nil {
		s.ground.close()
	}
	var err error
	if s.cfg.SmallDisks || s.cfg.PowerFaults {
		for _, n := range s.nodes {
			err = errors.Join(err, unmount(n.dir, true))
		}
	}
	return err
}
