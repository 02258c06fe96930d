package sim

import (
	"bytes"
	"context"
	crand "crypto/rand"
	"fmt"
	"os"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

// Recover crashes all nodes of NewOnDisk that run, makes n the only one of a new cluster, as
// `moniker recover` does, and starts it. The others are lost.
func (c *Cluster) Recover(n *Node) {
	c.T.Helper()
	c.crashAll()
	s, err := store.Open(n.Dir(), n.owner(), false, hclog.NewNullLogger())
	c.must(err)
	left, err := cluster.ReadStore(context.Background(), s, n.ID, func(uint64, uint64) {})
	c.must(err)
	c.must(s.Close())
	c.begin(n, left.State, left.Archive)
}

// Backup is the state and the archive as of one entry.
type Backup struct {
	state   bytes.Buffer
	archive ArchiveCopy
}

// Backup takes a backup of a node that runs.
func (n *Node) Backup() *Backup {
	n.c.T.Helper()
	b, err := n.TryBackup()
	n.c.must(err)
	return b
}

// TryBackup takes a backup, or returns why the node refuses it.
func (n *Node) TryBackup() (*Backup, error) {
	b := new(Backup)
	image, coverage, err := n.Archive().Copy(context.Background(), func(some archival.Batch) error { b.archive.Batch.Add(some); return nil })
	if err != nil {
		return nil, err
	}
	b.archive.Coverage = coverage
	return b, cluster.WriteSnapshot(&b.state, image)
}

// Archive returns the archive of the backup.
func (b *Backup) Archive() ArchiveCopy { return b.archive }

// State returns the state of the backup.
func (b *Backup) State() (*fsm.State, error) {
	return cluster.ReadSnapshot(bytes.NewReader(b.state.Bytes()))
}

// Restore crashes all nodes of NewOnDisk that run, makes a new cluster of a new node with a
// backup, as `moniker restore` does, and starts it. All old nodes are lost.
func (c *Cluster) Restore(b *Backup) *Node {
	c.T.Helper()
	s, err := b.State()
	c.must(err)
	c.crashAll()
	n := c.add(c.newName())
	n.ArchiveFile.Put(b.archive)
	c.begin(n, s, cluster.SequelOf(s))
	return n
}

func (c *Cluster) crashAll() {
	for _, n := range c.Nodes {
		if n.Running() {
			n.Crash()
		}
	}
}

// begin makes n the only node of a new cluster and starts it. The node keeps its archive.
func (c *Cluster) begin(n *Node, s *fsm.State, sequel cluster.Sequel) {
	c.T.Helper()
	var err error
	c.epochs++
	c.authority, err = transport.NewAuthority(fmt.Sprint("sim", c.epochs), crand.Reader)
	c.must(err)
	n.key, err = transport.NewNodeKey(crand.Reader)
	c.must(err)
	n.ID = id.Node(n.key.ID())
	n.certify()
	changes, err := s.NextEpoch(c.authority.ClusterID(), member.Member{
		ID: n.ID, Name: n.Name, Peer: n.addr(), SSH: n.Name + ":22", Wall: id.Wall(n.Clock.Now().UnixMicro()),
	})
	c.must(err)
	c.must(os.RemoveAll(n.Dir()))
	c.must(os.MkdirAll(n.Dir(), 0o700))
	c.must(cluster.WriteStore(n.Dir(), s))
	sequel.Extend(changes, s)
	if s.HasArchive() {
		n.ArchiveFile.extend(sequel)
	}
	n.founder, n.opened, c.Nodes = true, true, []*Node{n}
	n.Start()
	c.Await(n.Name+" serves", n.Serves)
}
