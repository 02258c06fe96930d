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
	"moniker/fsm/setting"
	"moniker/test/support/memarchive"
	"moniker/transport"
	"moniker/transport/memnet"
)

// Cluster is a set of nodes and the network between them. It must exist inside a synctest bubble.
type Cluster struct {
	T            testing.TB
	Net          *memnet.Net
	DNS          DNS
	Nodes        []*Node
	Level        uint64 // highest feature level that newly added nodes support; zero means fsm.Newest
	authority    *transport.Authority
	tune         func(*raft.Config)
	logger       func(node string) hclog.Logger // if nil, nothing is logged
	dir          string                         // parent of the nodes' data directories; if empty, all data is in memory
	processCount uint64                         // processes started so far; seeds each process's random numbers
	nodeCount    int                            // nodes created so far; determines the next node's name
	epochs       int                            // number of new epochs started from an earlier cluster's state
	idle         time.Duration                  // total time skipped by FastForward, which is added to all wall clocks

	// WrapArchive wraps the archive store of each newly started process in order to inject a bug. It may be nil.
	WrapArchive func(cluster.ArchiveStore) cluster.ArchiveStore
	openArchive func(dir, owner string) (cluster.ArchiveStore, error)
	archiveDir  string // parent of the archive directories; if empty, the archives are in memory
}

// Node is a simulated node. It holds the node's data, which survives a crash, and its current process.
type Node struct {
	*cluster.Node

	DiskSpace func() store.Space // reports the node's disk space; may be nil; a change takes effect when the node next starts

	Name         string // the host name, which is also the node name unless the Label field is set
	Label        string
	Port         int      // peer port; change it while the node is stopped to move the node
	Hints        []string // addresses of other members for the node to try when it starts
	Clock        *Clock
	ArchiveStore cluster.ArchiveStore // the underlying archive store, which survives restarts
	ID           id.Node
	Err          error // why the process ended
	c            *Cluster
	key          transport.NodeKey
	log          *raft.InmemStore
	snaps        *memorySnapshotStore
	opened       bool              // the data directory has been opened before
	OnWrite      func(what string) // called before each disk write; may be nil; a change takes effect when the node next starts
	DiskFull     bool              // if set, the node starts with a full disk
	slow         writeLatency
	Level        uint64          // highest supported feature level; a change takes effect when the node next starts
	LevelUnknown bool            // see cluster.Config
	disk         *disk           // disk of the current process
	network      *processNetwork // network of the current process
	bootstrap    bool
	cancel       context.CancelFunc
	done         chan struct{}

	startedRaft *raft.Raft // Raft instance of the current process

	ArchiveFile *ArchiveFile // injects faults into the node's archive store

	authority *transport.Authority // the cluster's CA, which is needed to admit other nodes; nil if this node lacks the CA's key
	ca, cert  []byte
	members   []id.Node // the cluster's members at the time when the node joined
	HostKeys  cluster.HostKeys
}

// Clock is a node's clock. It runs in virtual time, and its wall clock can be skewed.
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

// Options configures a cluster. The zero value selects the defaults.
type Options struct {
	Tune   func(*raft.Config)             // changes raft's settings
	Logger func(node string) hclog.Logger // if nil, nothing is logged
	OnDisk bool                           // use the production stores, with their files in Node.Dir
	Level  uint64                         // highest feature level that the nodes support; zero means fsm.Newest

	OpenArchive func(dir, owner string) (cluster.ArchiveStore, error) // if nil, the archives are in memory
	WrapArchive func(cluster.ArchiveStore) cluster.ArchiveStore       // see Cluster.WrapArchive
}

// NewWithOptions starts a cluster of n nodes named n1, n2 and so on, which admits any key. It returns when all nodes
// are serving and are voters.
func NewWithOptions(t testing.TB, n int, o Options) *Cluster {
	c := &Cluster{T: t, Net: memnet.New(), Level: o.Level, tune: o.Tune, logger: o.Logger, openArchive: o.OpenArchive, WrapArchive: o.WrapArchive}
	if o.OpenArchive != nil {
		c.archiveDir = t.TempDir()
	}
	if o.OnDisk {
		c.dir = t.TempDir()
	}
	return start(c, n)
}

// New starts a cluster of n voters with the default options.
func New(t testing.TB, n int) *Cluster { return NewWithOptions(t, n, Options{}) }

// NewWithRaftTuning starts a cluster of n voters whose Raft settings are adjusted by tune.
func NewWithRaftTuning(t testing.TB, n int, tune func(*raft.Config)) *Cluster {
	return NewWithOptions(t, n, Options{Tune: tune})
}

// NewWithLoggers starts a cluster of n voters with adjusted Raft settings and a logger for each node.
func NewWithLoggers(t testing.TB, n int, tune func(*raft.Config), logger func(node string) hclog.Logger) *Cluster {
	return NewWithOptions(t, n, Options{Tune: tune, Logger: logger})
}

// NewAtFeatureLevel starts a cluster of n voters that support at most the given feature level.
func NewAtFeatureLevel(t testing.TB, n int, level uint64) *Cluster {
	return NewWithOptions(t, n, Options{Level: level})
}

// NewOnDisk starts a cluster of n voters that store their data in real files. tune adjusts their Raft settings and
// may be nil.
func NewOnDisk(t testing.TB, n int, tune func(*raft.Config)) *Cluster {
	return NewWithOptions(t, n, Options{Tune: tune, OnDisk: true})
}

func start(c *Cluster, n int) *Cluster {
	c.T.Cleanup(c.Close) // without Close, a failing test would end in a panic that hides the reason
	var err error
	c.authority, err = transport.NewAuthority("sim", crand.Reader)
	c.must(err)
	first := c.addNode(c.nextNodeName())
	first.bootstrap = true
	first.Start()
	c.Await("n1 serves", first.IsServing)
	if fsm.Query(first.View, func(s *fsm.State) bool { return s.Settings().Get(setting.Allowlist) == 1 }) {
		c.must(first.Do(fsm.SetSetting{Name: setting.Allowlist, Value: 0}))
	}
	for range n - 1 {
		c.Join(member.Voter)
	}
	c.AwaitVoters(n)
	return c
}

// Join adds a node through n1 and returns when it serves.
func (c *Cluster) Join(role member.Role) *Node {
	node := c.addNode(c.nextNodeName())
	c.addToMembership(node, role)
	node.Start()
	c.Await(node.Name+" serves", node.IsServing)
	return node
}

// addToMembership adds node to the cluster's membership through n1, without starting it.
func (c *Cluster) addToMembership(node *Node, role member.Role) {
	token, cmd, err := cluster.NewToken(role, time.Hour, "")
	c.must(err)
	c.must(c.Nodes[0].Do(cmd))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c.must(node.join(ctx, c.Nodes[0], token))
}

// join makes the node a member, and stores the credentials and the member list that it receives.
func (n *Node) join(ctx context.Context, through *Node, token transport.JoinToken) error {
	j, err := cluster.Join(ctx, n.c.Net.Host(n.Name), through.addr(), token, n.key, n.joinRequestInfo())
	if err != nil {
		return err
	}
	n.ca, n.cert, n.members, n.authority = j.CA, j.Cert, j.Members, nil
	if len(j.Authority) > 0 {
		n.authority, err = transport.ParseAuthority(j.Authority)
	}
	return err
}

// issueCertificate gives the node the cluster's original CA and a certificate signed by that CA.
func (n *Node) issueCertificate() {
	cert, err := n.c.authority.Sign(n.key.Public(), n.Name)
	n.c.must(err)
	n.ca, n.cert, n.authority = n.c.authority.Cert(), cert, n.c.authority
}

// storeHostKeys implements cluster.Config.KeepHostKeys.
func (n *Node) storeHostKeys(host cluster.HostKeys) error {
	n.HostKeys = host
	return nil
}

// storeCA implements cluster.Config.KeepCA.
func (n *Node) storeCA(c transport.Credentials, authority *transport.Authority) error {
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

// nextNodeName returns the name of the next node: n1, n2 and so on.
func (c *Cluster) nextNodeName() string { return fmt.Sprint("n", c.nodeCount+1) }

func (c *Cluster) addNode(name string) *Node {
	key, err := transport.NewNodeKey(crand.Reader)
	c.must(err)
	c.nodeCount++
	n := &Node{
		Name: name, Port: 7201, c: c, key: key, ID: id.Node(key.ID()), Clock: &Clock{start: time.Now().Add(-time.Minute), skew: c.idle},
		log: raft.NewInmemStore(), snaps: new(memorySnapshotStore), ArchiveStore: new(memarchive.Archive), Level: cmp.Or(c.Level, fsm.Newest),
	}
	n.ArchiveFile = &ArchiveFile{node: n}
	n.issueCertificate()
	c.Nodes = append(c.Nodes, n)
	return n
}

func (n *Node) addr() string { return fmt.Sprintf("%s:%d", n.Name, n.Port) }

// joinRequestInfo returns the description of the node that is sent in its join request.
func (n *Node) joinRequestInfo() cluster.Applicant {
	return cluster.Applicant{Name: cmp.Or(n.Label, n.Name), Peer: n.addr(), SSH: n.Name + ":22", Level: n.Level}
}

// Start starts the node's process with the data on its disk.
func (n *Node) Start() { n.c.must(n.TryStart()) }

// TryStart starts the node's process. It returns an error instead of failing the test, for example if the store
// cannot be opened.
func (n *Node) TryStart() error {
	n.network = &processNetwork{Host: n.c.Net.Host(n.Name), dns: &n.c.DNS}
	n.Err = nil
	logger := hclog.NewNullLogger()
	if n.c.logger != nil {
		logger = n.c.logger(n.Name)
	}
	disk, err := n.openStore(logger)
	if err != nil {
		return err
	}
	archive, err := n.ArchiveFile.openWithFaults(n.disk)
	if err != nil {
		return errors.Join(err, disk.Close())
	}
	n.c.processCount++
	var seed sync.Mutex
	source := rand.NewPCG(1, n.c.processCount)
	random := func() uint64 {
		seed.Lock()
		defer seed.Unlock()
		return source.Uint64()
	}
	n.Node, err = cluster.New(cluster.Config{
		Name: cmp.Or(n.Label, n.Name), Cluster: n.c.authority.ClusterID(), Peer: n.addr(), SSH: n.Name + ":22", Bootstrap: n.bootstrap, Level: n.Level, Hints: n.Hints,
		LevelUnknown: n.LevelUnknown,
		Port: func(removed, unknown func(string) bool) (*transport.Port, error) {
			return transport.NewPort(transport.Config{
				Network: n.network, Addr: n.addr(), Denied: removed, IsUnknownPeer: unknown, Logger: logger,
				Credentials: transport.Credentials{Key: n.key, Cert: n.cert, CA: n.ca, ClusterID: n.c.authority.ClusterID()},
			})
		},
		Self: n.ID, Authority: n.authority, HostKeys: n.HostKeys, Members: n.members, KeepHostKeys: n.storeHostKeys, KeepCA: n.storeCA,
		Store: disk, Archive: archive, Space: n.DiskSpace,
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

// Dir returns the data directory of a node created by NewOnDisk.
func (n *Node) Dir() string { return filepath.Join(n.c.dir, n.Name) }

// storeOwner returns the owner ID that ties a store to this cluster and node.
func (n *Node) storeOwner() string { return n.c.authority.ClusterID() + "/" + string(n.ID) }

// openStore opens the store for the node's next process.
func (n *Node) openStore(logger hclog.Logger) (store.Store, error) {
	if n.c.dir == "" {
		n.disk = &disk{raftStore: n.log, snaps: n.snaps, onWrite: n.OnWrite, full: n.DiskFull, slow: n.slow}
		return store.Store{Log: n.disk, Stable: n.disk, Snapshots: diskSnapshotStore{n.disk}, Closer: n.disk}, nil
	}
	n.c.must(os.MkdirAll(n.Dir(), 0o700))
	s, err := store.Open(n.Dir(), n.storeOwner(), !n.opened, logger)
	if err != nil {
		return s, err
	}
	n.opened = true
	n.disk = &disk{raftStore: s.Log.(raftStore), snaps: s.Snapshots, files: s.Closer, onWrite: n.OnWrite, full: n.DiskFull, slow: n.slow}
	s.Log, s.Stable, s.Snapshots, s.Closer = n.disk, n.disk, diskSnapshotStore{n.disk}, n.disk
	return s, nil
}

// Stop stops the node gracefully and waits for it to exit.
func (n *Node) Stop() {
	n.cancel()
	<-n.done
}

// Crash kills the node's process without a graceful shutdown. Its connections are reset, and none of its further
// writes reach the network or the disk.
func (n *Node) Crash() {
	n.network.disconnect()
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

// Close ends all processes. It also waits for their Raft instances, because a leader with long timeouts can outlive
// Run, and no goroutine may outlive the test.
func (c *Cluster) Close() {
	c.Net.HealAll()
	for _, n := range c.Nodes {
		if n.done != nil {
			n.Crash()
			c.Await("the raft of "+n.Name+" stops", n.Inspector().IsStopped)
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
func (c *Cluster) Others(except ...*Node) []*Node {
	var others []*Node
	for _, n := range c.Nodes {
		if !slices.Contains(except, n) {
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
			if st := n.Status(ctx); st.Leader == n.Name && st.Quorum && n.Health().State == cluster.Serving {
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

// IsServing reports whether the node has a valid lease and serves its users.
func (n *Node) IsServing() bool { return n.Health().State == cluster.Serving }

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

// Nick converts a simple nickname to the lease.Nick that the SSH front end would compute for it.
func Nick(s string) lease.Nick {
	return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}}
}

// NickStatus returns the status of a nickname in this node's local state.
func (n *Node) NickStatus(name string) lease.Status {
	var st lease.Status
	n.View(func(s *fsm.State) { st = s.Lease().Nick(name) })
	return st
}

// Digest returns the node's applied index and the digest of its state.
func (n *Node) Digest() (at id.Index, digest [32]byte) {
	n.View(func(s *fsm.State) { at, digest = s.Applied(), s.Digest() })
	return at, digest
}

// FirstIndex returns the index of the first entry in the Raft log. The node must be running.
func (n *Node) FirstIndex() id.Index {
	first, err := n.disk.FirstIndex()
	n.c.must(err)
	return id.Index(first)
}
