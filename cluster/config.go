package cluster

import (
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/transport"
)

// Config configures a Node. The network, disk and clock are injected, so that tests can replace them.
type Config struct {
	Name      string
	Release   string   // the version of the program, for operators; may be empty
	Level     uint64   // highest feature level that the node supports; zero means fsm.Newest; tests lower it
	Cluster   string   // the cluster's id
	Peer, SSH string   // the addresses that other nodes and SSH clients connect to
	Bootstrap bool     // whether this node bootstraps the cluster, becoming the first voter if its store is empty
	Hints     []string // addresses to try when the other members are no longer at their known addresses
	Shared    Shared   // the configuration that all nodes share; may be zero

	// LevelUnknown is set if no earlier process of this node has seen the cluster at fsm.Oldest or above. The node then
	// admits no users until it sees that level.
	LevelUnknown bool

	Port      func(removed, stranger func(nodeID string) bool) (*transport.Port, error) // opens the peer port; the two predicates go into transport.Config
	Self      id.Node
	Authority *transport.Authority // the cluster's CA with its key; nil on a node that cannot admit other nodes
	HostKeys  HostKeys             // the SSH host keys, which a new node gets when it joins
	Members   []id.Node            // the members listed in the join response; a new node accepts them as peers until it has replicated the member list
	// KeepHostKeys persists new host keys, so that they survive a restart. It may be nil.
	KeepHostKeys func(HostKeys) error
	// KeepCA atomically persists new certificates and the key of their CA. authority is nil if this node must not
	// hold the CA key. KeepCA may be nil.
	KeepCA func(c transport.Credentials, authority *transport.Authority) error

	Archive ArchiveStore // nil for a node without an archive; Node.Run closes both the archive and the store

	// Space measures the free space on the disk that holds the store and the archive. It may be nil.
	Space func() store.Space

	// BackupFailure returns why the node's scheduled backups fail, for its status report. It must not block, and may
	// be nil.
	BackupFailure func() (cause string, retryIn time.Duration)

	Store  store.Store
	Clock  Clock
	Random func() uint64 // source of incarnation numbers
	Logger hclog.Logger
	Tune   func(*raft.Config) // changes raft's settings in tests; may be nil

	// Inspect is a test hook that is called with the raft instance once it has started. It may be nil.
	Inspect func(*raft.Raft)

	// Committed is called with the latency of each of this node's commands, from first sending it to applying it
	// locally. It must not block, and may be nil.
	Committed func(time.Duration)
}

// Validate returns an error if a required field is missing.
func (c Config) Validate() error {
	switch {
	case c.Name == "" || c.Cluster == "" || c.Self == "":
		return errors.New("cluster: a node needs a name, a cluster and an id")
	case c.Peer == "":
		return errors.New("cluster: a node needs an address for other nodes")
	case c.Port == nil || c.Clock == nil || c.Random == nil || c.Logger == nil:
		return errors.New("cluster: a node needs a port, a clock, randomness and a logger")
	case c.Store.Log == nil || c.Store.Stable == nil || c.Store.Snapshots == nil:
		return errors.New("cluster: a node needs a store")
	}
	return nil
}
