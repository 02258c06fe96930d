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

// Config is what a node is made of. Network, disk and clock are passed in, so that tests
// can replace them.
type Config struct {
	Name      string
	Release   string   // the version of the program, for operators; may be empty
	Level     uint64   // the newest feature level that the node knows; zero is fsm.Newest, and tests lower it
	Cluster   string   // the cluster's id
	Peer, SSH string   // addresses for other nodes and for users
	Found     bool     // this node founds the cluster: on an empty store it becomes the first voter
	Hints     []string // addresses at which other members may be, for a node that does not know where they have moved
	Shared    Shared   // the configuration that all nodes share; may be zero

	Port      func(removed, stranger func(nodeID string) bool) (*transport.Port, error) // for transport.Config
	Self      id.Node
	Authority *transport.Authority // nil on a node that cannot admit others
	HostKeys  HostKeys             // the SSH host keys, which a new node gets when it joins
	Members   []id.Node            // Joined.Members; a new node accepts them until it has received the members from the leader
	// KeepHostKeys stores new host keys, so that the next process has them. It may be nil.
	KeepHostKeys func(HostKeys) error
	// KeepCA does the same for new certificates and the key of their CA, and stores all of them or
	// none. authority is nil if this node shall not have the key. KeepCA may be nil.
	KeepCA func(c transport.Credentials, authority *transport.Authority) error

	Archive ArchiveStore // nil for a node without an archive; Run closes it, as it does Store

	// Space measures the disk of Store and Archive. It may be nil.
	Space func() store.Space

	Store  store.Store
	Clock  Clock
	Random func() uint64 // for incarnations
	Logger hclog.Logger
	Tune   func(*raft.Config) // changes raft's settings in tests; may be nil

	// Inspect gives tests the running raft. It may be nil.
	Inspect func(*raft.Raft)

	// Committed gets the time from sending a command of this node until it was applied here. It must
	// not block, and may be nil.
	Committed func(time.Duration)
}

// Validate returns an error that names a missing field.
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
