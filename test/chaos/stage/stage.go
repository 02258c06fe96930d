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
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/chaos/record"
)

const (
	startTimeout = 60 * time.Second
	spareNodes   = 2 // extra nodes that may join during a run
)

// Config is the configuration of a Stage.
type Config struct {
	Dir               string // directory for the nodes' data; only the Stage writes there
	Logs              string // directory for the nodes' output, which is retained after the run
	Program           string // path of the node program
	PreviousProgram   string // path of the previous release's node program; empty if all nodes run Program
	Nodes             int
	ClockSkew         time.Duration        // the wall clocks are off by 0, +1, -1, +2, ... times this for the whole run
	Loopback          bool                 // use loopback even if network namespaces are available
	SmallDisks        bool                 // put the data on small file systems that can be filled
	PowerFaults       bool                 // put the data on disks with simulated power failures, if available
	HostNames         bool                 // the nodes address each other by host name, which the DNS faults require
	CompactBeforeJoin bool                 // the first node compacts its log before the others join, so that they need its snapshot
	Settings          [][2]string          // cluster settings, set in this order
	TTL               time.Duration        // must equal the value of lease.ttl in Settings
	Grace             time.Duration        // must equal the value of lease.grace in Settings
	Began             time.Time            // start of the run; all times are relative to it
	Logf              func(string, ...any) // logs what happens

	// SuspendClients suspends the sessions of a node. resume may be called more than once.
	SuspendClients func(node string) (count int, resume func())
}

// Stage is a cluster of node processes with faults that can be injected.
type Stage struct {
	cfg              Config
	links            *linkTable
	network          network
	clientMachine    machine
	environment      string
	isRoot           bool // this process runs as root on Linux
	operator         ssh.Signer
	hostKey          ssh.PublicKey
	nodes            []*node
	ctx              context.Context // ends when the stage is closed
	stop             context.CancelFunc
	wg               sync.WaitGroup
	powerUnavailable error       // why power failures cannot be simulated; nil if they can
	relayBusy        atomic.Bool // a connection is being delayed, so no second hold request may be published
	dnsBroken        atomic.Bool // a fault has replaced the DNS zone

	mu             sync.Mutex
	active         map[int]*ActiveFault
	lastID         int
	repairs        map[*node]pendingRepair // repairs that are retried until they succeed
	repaired       []record.Fault
	progressChecks []record.ProgressCheck
	probes         []record.StatusProbe
	exits          []string
	reports        map[string]statusReport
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
	s.isRoot = runtime.GOOS == "linux" && os.Geteuid() == 0
	if !c.PowerFaults {
		s.powerUnavailable = errors.New(needsRoot)
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	if err := s.createMachines(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	starting, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("the start took over %s", startTimeout))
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

// createMachines creates the network, and a machine and a data directory for each node.
func (s *Stage) createMachines() error {
	netnsErr, err := error(nil), error(nil)
	if !s.cfg.Loopback {
		s.network, netnsErr = newSwitchedNetwork(s.links)
	}
	if s.network != nil {
		s.clientMachine, netnsErr = s.network.addMachine(clientMachineName)
	}
	if s.clientMachine == nil {
		s.network = newLoopbackNetwork(s.links)
		if s.clientMachine, err = s.network.addMachine(clientMachineName); err != nil {
			return err
		}
	}
	s.environment = s.network.describe()
	if netnsErr != nil {
		s.environment += " (" + netnsErr.Error() + ")"
	}
	for i := range s.cfg.Nodes + spareNodes {
		name := fmt.Sprintf("n%d", i+1)
		n := &node{
			name: name, dir: filepath.Join(s.cfg.Dir, name), outputFile: filepath.Join(s.cfg.Logs, name+".out"),
			clockFile: filepath.Join(s.cfg.Dir, name+".clock"), goroutineFile: filepath.Join(s.cfg.Dir, name+".count"), holdRequestFile: s.holdRequestFile(),
			indexFile: filepath.Join(s.cfg.Dir, name+".indexes"), zoneFile: s.zoneFile(),
			programs: s.cfg.programs(i), clockSkew: s.cfg.clockSkew(i), spare: i >= s.cfg.Nodes,
		}
		if err := n.setClockOffset(0); err != nil {
			return err
		}
		if err := os.MkdirAll(n.dir, 0o700); err != nil {
			return err
		}
		if err := s.mountDataDir(n); err != nil {
			return err
		}
		if n.machine, err = s.network.addMachine(name); err != nil {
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

// mountDataDir mounts a file system for the node's data, if the configuration asks for one. If power failures cannot
// be simulated, it records the reason.
func (s *Stage) mountDataDir(n *node) error {
	if s.powerUnavailable == nil {
		s.powerUnavailable = makeDisk(n.dir)
		if s.powerUnavailable == nil {
			return nil
		}
		s.powerUnavailable = fmt.Errorf("a disk for simulated power failures cannot be created: %w", s.powerUnavailable)
	}
	if s.cfg.SmallDisks {
		if err := mountSmallFilesystem(n.dir); err != nil {
			return fmt.Errorf("mount a small file system on %s: %w", n.dir, err)
		}
	}
	return nil
}

// bootstrap starts the first node, opens it to any key, applies the settings and lets the others join.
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
	if err := first.awaitReady(ctx); err != nil {
		return err
	}
	first.member = true
	if err := s.readHostKey(); err != nil {
		return err
	}
	if _, err := first.runAdmin(ctx, "operator", "add", ssh.FingerprintSHA256(s.operator.PublicKey())); err != nil {
		return err
	}
	if _, err := first.runAdmin(ctx, "setting", "set", "allowlist", "0"); err != nil { // the clients make up their keys
		return err
	}
	for _, set := range s.cfg.Settings {
		if _, err := first.runAdmin(ctx, "setting", "set", set[0], set[1]); err != nil {
			return err
		}
	}
	if err := enlargeState(ctx, first); err != nil {
		return err
	}
	if s.cfg.CompactBeforeJoin {
		if err := compactLogs(ctx, first); err != nil {
			return err
		}
	}
	for _, n := range s.nodes[1:s.cfg.Nodes] {
		if err := s.startJoiningNode(ctx, first, n); err != nil {
			return err
		}
	}
	for _, n := range s.members() {
		if err := n.awaitReady(ctx); err != nil {
			return err
		}
	}
	_, err = s.awaitAgreement(ctx)
	return err
}

func (s *Stage) readHostKey() error {
	data, err := os.ReadFile(filepath.Join(s.nodes[0].dir, datadir.HostKeyFile))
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

// startJoiningNode starts n, whose data directory must be empty, and makes it join through an existing member.
func (s *Stage) startJoiningNode(ctx context.Context, member, n *node) error {
	token, err := member.runAdmin(ctx, "token", "create", "--ttl", "10m")
	if err != nil {
		return err
	}
	path := n.dir + ".token"
	if err := os.WriteFile(path, token, 0o600); err != nil {
		return err
	}
	if err := n.start("--join", member.machine.peerAddress(), "--token", "@"+path); err != nil {
		return err
	}
	n.mu.Lock()
	n.member = true
	n.mu.Unlock()
	return nil
}

// awaitReady waits until the node serves clients or its process has exited.
func (n *node) awaitReady(ctx context.Context) error {
	err := poll(ctx, func(ctx context.Context) bool {
		if n.runningProcess() == nil {
			return true
		}
		attemptCtx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		conn, ok := socket.Dial(n.dir)
		return ok && socket.AwaitReady(attemptCtx, conn) == nil
	})
	if err != nil {
		return fmt.Errorf("%s is not ready: %w", n.name, context.Cause(ctx))
	}
	return nil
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
	var endpoints []Endpoint
	for _, n := range s.members() {
		addr := n.machine.sshAddress()
		endpoints = append(endpoints, Endpoint{Name: n.name, SSH: addr, Dial: func(ctx context.Context) (net.Conn, error) {
			return s.clientMachine.dial(ctx, addr)
		}})
	}
	return endpoints
}

// exitMessages returns the last output of the nodes that have ended, to explain why the cluster
// did not start.
func (s *Stage) exitMessages() error {
	var messages []string
	for _, n := range s.nodes {
		n.mu.Lock()
		p := n.current
		n.mu.Unlock()
		if p != nil && p.Ended() {
			messages = append(messages, n.name+": "+n.lastOutput(p))
		}
	}
	if len(messages) == 0 {
		return nil
	}
	return errors.New(strings.Join(messages, "\n"))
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
	if s.network != nil {
		s.network.close()
	}
	var err error
	if s.cfg.SmallDisks || s.cfg.PowerFaults {
		for _, n := range s.nodes {
			err = errors.Join(err, unmount(n.dir, true))
		}
	}
	return err
}
