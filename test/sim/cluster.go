package sim

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/test/memarchive"
	"moniker/transport"
	"moniker/transport/memnet"
)

// Cluster is a set of nodes and the network between them. It must exist inside a synctest bubble.
type Cluster struct {
	T         testing.TB
	Net       *memnet.Net
	DNS       DNS
	Nodes     []*Node
	Level     uint64 // the newest feature level that nodes know that are added; zero is fsm.Newest
	authority *transport.Authority
	tune      func(*raft.Config)
	logger    func(node string) hclog.Logger // if nil, nothing is logged
	dir       string                         // parent of the nodes' data folders; if empty, all data is in memory
	started   uint64                         // number of processes so far; it seeds their random numbers
	made      int                            // number of nodes so far; they are named by it
	epochs    int                            // number of new clusters that went on with the state of an old one
	idle      time.Duration                  // total of Idle; all wall clocks are ahead by as much

	// PlantInArchive wraps the store of each process that starts from now on; may be nil.
	PlantInArchive func(cluster.ArchiveStore) cluster.ArchiveStore
	openArchive    func(dir, owner string) (cluster.ArchiveStore, error)
	archiveDir     string // parent of the archives' folders; if empty, they are in memory
}

// Node is one node: its data, which survives a crash, and its current process.
type Node struct {
	*cluster.Node

	Space func() store.Space // measures the disk for processes that start from now on; may be nil

	Name     string // name of its host, and its own name unless it has a Label
	Label    string
	Port     int      // where other nodes reach it; change it while the node is stopped to move it
	Hints    []string // where processes that start from now on may find other members
	Clock    *Clock
	Archived cluster.ArchiveStore // outlives a process, as a file does
	ID       id.Node
	Err      error // why the process ended
	c        *Cluster
	key      transport.NodeKey
	log      *raft.InmemStore
	snaps    *memorySnapshots
	opened   bool              // its data folder has been opened before
	OnWrite  func(what string) // called before each write by processes that start from now on; may be nil
	Full     bool              // processes that start from now on find the disk full
	slow     slowWrites
	Level    uint64 // the newest feature level that processes know that start from now on
	disk     *disk  // of the current process
	plug     *plug  // network of the current process
	founder  bool
	cancel   context.CancelFunc
	done     chan struct{}

	startedRaft *raft.Raft // of the current process

	ArchiveFile *ArchiveFile // the faults of Archived

	authority *transport.Authority // nil while the node cannot admit others
	ca, cert  []byte
	members   []id.Node // when it joined
	HostKeys  cluster.HostKeys
}

// Clock is a node's clock. It runs in virtual time and has a wall clock that can be set wrong.
type Clock struct {
	start time.Time
	mu    sync.Mutex
	skew  time.Duration
}

// Skew sets the offset of the wall clock.
func (c *Clock) Skew(d time.Duration) {
	c.mu.Lock()
	c.skew = d
	c.mu.Unlock()
}

func (c *Clock) advance(d time.Duration) {
	c.mu.Lock()
	c.skew += d
	c.mu.Unlock()
}

// Now implements cluster.Clock.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Add(c.skew)
}

// Mono implements cluster.Clock.
func (c *Clock) Mono() time.Duration { return time.Since(c.start) }

// Boot implements cluster.Clock.
func (c *Clock) Boot() time.Duration { return time.Since(c.start) }

// Options are the settings of a cluster. The zero value has those of New.
type Options struct {
	Tune   func(*raft.Config)             // changes raft's settings
	Logger func(node string) hclog.Logger // if nil, nothing is logged
	OnDisk bool                           // the nodes have the stores of production, which keep their files in Node.Dir
	Level  uint64                         // the newest feature level that the nodes know; zero is fsm.Newest

	OpenArchive    func(dir, owner string) (cluster.ArchiveStore, error) // if nil, the archives are in memory
	PlantInArchive func(cluster.ArchiveStore) cluster.ArchiveStore       // as in Cluster
}

// NewWith starts a cluster of n nodes, beginning with n1, and returns when all of them serve and
// vote.
func NewWith(t testing.TB, n int, o Options) *Cluster {
	c := &Cluster{T: t, Net: memnet.New(), Level: o.Level, tune: o.Tune, logger: o.Logger, openArchive: o.OpenArchive, PlantInArchive: o.PlantInArchive}
	if o.OpenArchive != nil {
		c.archiveDir = t.TempDir()
	}
	if o.OnDisk {
		c.dir = t.TempDir()
	}
	return start(c, n)
}

// New is NewWith without options.
func New(t testing.TB, n int) *Cluster { return NewWith(t, n, Options{}) }

// NewTuned is New with a changed raft configuration.
func NewTuned(t testing.TB, n int, tune func(*raft.Config)) *Cluster {
	return NewWith(t, n, Options{Tune: tune})
}

// NewLogged is NewTuned with a logger for each node.
func NewLogged(t testing.TB, n int, tune func(*raft.Config), logger func(node string) hclog.Logger) *Cluster {
	return NewWith(t, n, Options{Tune: tune, Logger: logger})
}

// NewAtLevel is New with nodes that know only up to a feature level.
func NewAtLevel(t testing.TB, n int, level uint64) *Cluster {
	return NewWith(t, n, Options{Level: level})
}

// NewOnDisk is NewTuned with nodes that keep their data on disk.
func NewOnDisk(t testing.TB, n int, tune func(*raft.Config)) *Cluster {
	return NewWith(t, n, Options{Tune: tune, OnDisk: true})
}

func start(c *Cluster, n int) *Cluster {
	c.T.Cleanup(c.Close) // without Close, a failing test would end in a panic that hides the reason
	var err error
	c.authority, err = transport.NewAuthority("sim", crand.Reader)
	c.must(err)
	first := c.add(c.newName())
	first.founder = true
	first.Start()
	c.Await("n1 serves", first.Serves)
	for range n - 1 {
		c.Join(member.Voter)
	}
	c.AwaitVoters(n)
	return c
}

// Join adds a node through n1 and returns when it serves.
func (c *Cluster) Join(role member.Role) *Node {
	node := c.add(c.newName())
	c.enrol(node, role)
	node.Start()
	c.Await(node.Name+" serves", node.Serves)
	return node
}

// enrol makes a node a member through n1.
func (c *Cluster) enrol(node *Node, role member.Role) {
	token, cmd, err := cluster.NewToken(role, time.Hour, "")
	c.must(err)
	c.must(c.Nodes[0].Do(cmd))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c.must(node.join(ctx, c.Nodes[0], token))
}

// join makes the node a member, and keeps what it is given.
func (n *Node) join(ctx context.Context, through *Node, token transport.JoinToken) error {
	j, err := cluster.Join(ctx, n.c.Net.Host(n.Name), through.addr(), token, n.key, n.applicant())
	if err != nil {
		return err
	}
	n.ca, n.cert, n.members, n.authority = j.CA, j.Cert, j.Members, nil
	if len(j.Authority) > 0 {
		n.authority, err = transport.ParseAuthority(j.Authority)
	}
	return err
}

// certify gives the node the first CA of the cluster, and a certificate of it.
func (n *Node) certify() {
	cert, err := n.c.authority.Sign(n.key.Public(), n.Name)
	n.c.must(err)
	n.ca, n.cert, n.authority = n.c.authority.Cert(), cert, n.c.authority
}

// keepHostKeys implements cluster.Config.KeepHostKeys.
func (n *Node) keepHostKeys(host cluster.HostKeys) error {
	n.HostKeys = host
	return nil
}

// keepCA implements cluster.Config.KeepCA.
func (n *Node) keepCA(c transport.Credentials, authority *transport.Authority) error {
	n.ca, n.cert, n.authority = c.CA, c.Cert, authority
	return nil
}

// AwaitVoters waits until n nodes vote and are reachable.
func (c *Cluster) AwaitVoters(n int) {
	c.T.Helper()
	c.Await(fmt.Sprintf("%d are voters", n), func() bool {
		voters := 0
		for _, ns := range c.Nodes[0].Status(context.Background()).Nodes {
			if ns.Voter && ns.Reachable {
				voters++
			}
		}
		return voters == n
	})
}

func (c *Cluster) must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

// newName returns the name of the next node: n1, n2 and so on.
func (c *Cluster) newName() string { return fmt.Sprint("n", c.made+1) }

func (c *Cluster) add(name string) *Node {
	key, err := transport.NewNodeKey(crand.Reader)
	c.must(err)
	c.made++
	n := &Node{
		Name: name, Port: 7201, c: c, key: key, ID: id.Node(key.ID()), Clock: &Clock{start: time.Now().Add(-time.Minute), skew: c.idle},
		log: raft.NewInmemStore(), snaps: new(memorySnapshots), Archived: new(memarchive.Archive), Level: cmp.Or(c.Level, fsm.Newest),
	}
	n.ArchiveFile = &ArchiveFile{node: n}
	n.certify()
	c.Nodes = append(c.Nodes, n)
	return n
}

func (n *Node) addr() string { return fmt.Sprintf("%s:%d", n.Name, n.Port) }

// applicant returns how the node describes itself when it joins.
func (n *Node) applicant() cluster.Applicant {
	return cluster.Applicant{Name: cmp.Or(n.Label, n.Name), Peer: n.addr(), SSH: n.Name + ":22", Level: n.Level}
}

// Start starts the node's process with the data on its disk.
func (n *Node) Start() { n.c.must(n.TryStart()) }

// TryStart is Start, but returns the error if the store cannot be opened.
func (n *Node) TryStart() error {
	n.plug = &plug{Host: n.c.Net.Host(n.Name), dns: &n.c.DNS}
	n.Err = nil
	logger := hclog.NewNullLogger()
	if n.c.logger != nil {
		logger = n.c.logger(n.Name)
	}
	disk, err := n.open(logger)
	if err != nil {
		return err
	}
	archive, err := n.ArchiveFile.openFor(n.disk)
	if err != nil {
		return errors.Join(err, disk.Close())
	}
	n.c.started++
	var seed sync.Mutex
	source := rand.NewPCG(1, n.c.started)
	random := func() uint64 {
		seed.Lock()
		defer seed.Unlock()
		return source.Uint64()
	}
	n.Node, err = cluster.New(cluster.Config{
		Name: cmp.Or(n.Label, n.Name), Cluster: n.c.authority.ClusterID(), Peer: n.addr(), SSH: n.Name + ":22", Found: n.founder, Level: n.Level, Hints: n.Hints,
		Port: func(removed, stranger func(string) bool) (*transport.Port, error) {
			return transport.NewPort(transport.Config{
				Network: n.plug, Addr: n.addr(), Denied: removed, Stranger: stranger, Logger: logger,
				Credentials: transport.Credentials{Key: n.key, Cert: n.cert, CA: n.ca, ClusterID: n.c.authority.ClusterID()},
			})
		},
		Self: n.ID, Authority: n.authority, HostKeys: n.HostKeys, Members: n.members, KeepHostKeys: n.keepHostKeys, KeepCA: n.keepCA,
		Store: disk, Archive: archive, Space: n.Space,
		Clock: n.Clock, Random: random, Logger: logger,
		Tune: n.c.tune, Inspect: func(r *raft.Raft) { n.startedRaft = r },
	})
	if err != nil {
		return errors.Join(err, disk.Close())
	}
	var ctx context.Context
	ctx, n.cancel = context.WithCancel(context.Background())
	n.done = make(chan struct{})
	go func() {
		defer close(n.done)
		n.Err = n.Node.Run(ctx)
	}()
	return nil
}

// Dir returns the data folder of a node of NewOnDisk.
func (n *Node) Dir() string { return filepath.Join(n.c.dir, n.Name) }

// owner is the mark of the node's store.
func (n *Node) owner() string { return n.c.authority.ClusterID() + "/" + string(n.ID) }

// open opens the store for the node's next process.
func (n *Node) open(logger hclog.Logger) (store.Store, error) {
	if n.c.dir == "" {
		n.disk = &disk{raftStore: n.log, snaps: n.snaps, write: n.OnWrite, full: n.Full, slow: n.slow}
		return store.Store{Log: n.disk, Stable: n.disk, Snapshots: snapshots{n.disk}}, nil
	}
	n.c.must(os.MkdirAll(n.Dir(), 0o700))
	s, err := store.Open(n.Dir(), n.owner(), !n.opened, logger)
	if err != nil {
		return s, err
	}
	n.opened = true
	n.disk = &disk{raftStore: s.Log.(raftStore), snaps: s.Snapshots, write: n.OnWrite, full: n.Full, slow: n.slow}
	s.Log, s.Stable, s.Snapshots = n.disk, n.disk, snapshots{n.disk}
	return s, nil
}

// Stop stops the node gracefully and waits for its end.
func (n *Node) Stop() {
	n.cancel()
	<-n.done
}

// Crash ends the node's process without a goodbye. Its connections are reset, and nothing that it
// still writes reaches the network or the disk.
func (n *Node) Crash() {
	n.plug.pull()
	n.c.Net.CrashHost(n.Name)
	n.disk.kill()
	<-n.done
	n.cancel()
}

// Running reports whether the node's process runs.
func (n *Node) Running() bool {
	if n.done == nil {
		return false
	}
	select {
	case <-n.done:
		return false
	default:
		return true
	}
}

// Close ends all processes.
func (c *Cluster) Close() {
	c.Net.HealAll()
	for _, n := range c.Nodes {
		if n.done != nil {
			n.Crash()
		}
	}
}

// Isolate cuts off a node from all others, in both directions. Packets are lost silently.
func (c *Cluster) Isolate(n *Node) {
	for _, o := range c.Nodes {
		if o != n {
			c.Net.Cut(n.Name, o.Name)
			c.Net.Cut(o.Name, n.Name)
		}
	}
}

// Others returns all nodes except the given ones.
func (c *Cluster) Others(but ...*Node) []*Node {
	var others []*Node
	for _, n := range c.Nodes {
		if !slices.Contains(but, n) {
			others = append(others, n)
		}
	}
	return others
}

// Leader waits for a leader with a majority and returns it.
func (c *Cluster) Leader() *Node {
	var leader *Node
	c.Await("a leader is elected", func() bool {
		for _, n := range c.Nodes {
			if !n.Running() {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			if st := n.Status(ctx); st.Leader == n.Name && st.Quorum && n.Health().Standing == cluster.Serving {
				leader = n
			}
			cancel()
		}
		return leader != nil
	})
	return leader
}

// Await waits until ok returns true, for at most two minutes of virtual time.
func (c *Cluster) Await(what string, ok func() bool) {
	c.T.Helper()
	for range 12000 {
		if ok() {
			return
		}
		time.Sleep(10 * time.Millisecond) // virtual time
	}
	c.T.Fatalf("waited two minutes for: %s", what)
}

// Serves reports whether the node has a valid lease and serves its users.
func (n *Node) Serves() bool { return n.Health().Standing == cluster.Serving }

// Do proposes a command through the node and returns an error unless the answer is OK.
func (n *Node) Do(cmd fsm.Command) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	a, err := n.Propose(ctx, cmd)
	if err == nil && a.Code != fsm.OK {
		err = fmt.Errorf("%T was refused with code %d", cmd, a.Code)
	}
	return err
}

// Name returns a plain nickname in the form that the front end computes.
func Name(s string) lease.Nick {
	return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}}
}

// Of returns the state of a name as this node knows it.
func (n *Node) Of(name string) lease.Status {
	var st lease.Status
	n.View(func(s *fsm.State) { st = s.Lease().Name(name) })
	return st
}

// Digest returns the node's applied index and the digest of its state.
func (n *Node) Digest() (at id.Index, digest [32]byte) {
	n.View(func(s *fsm.State) { at, digest = s.Applied(), s.Digest() })
	return at, digest
}

// FirstIndex returns the index of the first entry that the log of a running node has.
func (n *Node) FirstIndex() id.Index {
	first, err := n.disk.FirstIndex()
	n.c.must(err)
	return id.Index(first)
}
