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

// Recover simulates `moniker recover` on a cluster created by NewOnDisk. It crashes all running nodes and restarts n
// as the only member of a new cluster. The other nodes are discarded.
func (c *Cluster) Recover(n *Node) {
	c.T.Helper()
	c.crashAll()
	s, err := store.Open(n.Dir(), n.storeOwner(), false, hclog.NewNullLogger())
	c.must(err)
	recovered, err := cluster.ReadStore(context.Background(), s, n.ID, func(uint64, uint64) {})
	c.must(err)
	c.must(s.Close())
	c.startNewEpoch(n, recovered.State, recovered.Archive)
}

// Backup is a copy of the state and the archive at the same log index.
type Backup struct {
	state   bytes.Buffer
	archive ArchiveCopy
}

// Backup takes a backup of a running node. It fails the test on error.
func (n *Node) Backup() *Backup {
	n.c.T.Helper()
	b, err := n.TryBackup()
	n.c.must(err)
	return b
}

// TryBackup takes a backup of a running node. It returns an error if the node refuses.
func (n *Node) TryBackup() (*Backup, error) {
	b := new(Backup)
	image, coverage, err := n.Archive().Copy(context.Background(), func(batch archival.Batch) error { b.archive.Batch.Add(batch); return nil })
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

// Restore simulates `moniker restore` on a cluster created by NewOnDisk. It crashes and discards all nodes, starts a
// new single-node cluster from the backup, and returns the new node.
func (c *Cluster) Restore(b *Backup) *Node {
	c.T.Helper()
	s, err := b.State()
	c.must(err)
	c.crashAll()
	n := c.addNode(c.nextNodeName())
	n.ArchiveFile.Restore(b.archive)
	c.startNewEpoch(n, s, cluster.SequelOf(s))
	return n
}

func (c *Cluster) crashAll() {
	for _, n := range c.Nodes {
		if n.Running() {
			n.Crash()
		}
	}
}

// startNewEpoch makes n the only node of a new cluster and starts it. The node keeps its archive.
func (c *Cluster) startNewEpoch(n *Node, s *fsm.State, sequel cluster.Sequel) {
	c.T.Helper()
	var err error
	c.epochs++
	c.authority, err = transport.NewAuthority(fmt.Sprint("sim", c.epochs), crand.Reader)
	c.must(err)
	n.key, err = transport.NewNodeKey(crand.Reader)
	c.must(err)
	n.ID = id.Node(n.key.ID())
	n.issueCertificate()
	changes, err := s.NextEpoch(c.authority.ClusterID(), member.Member{
		ID: n.ID, Name: n.Name, Peer: n.addr(), SSH: n.Name + ":22", Wall: id.Wall(n.Clock.Now().UnixMicro()),
	})
	c.must(err)
	c.must(os.RemoveAll(n.Dir()))
	c.must(os.MkdirAll(n.Dir(), 0o700))
	c.must(cluster.WriteStore(n.Dir(), s))
	sequel.Extend(changes, s)
	if s.HasArchive() {
		n.ArchiveFile.importPreviousEpochHistory(sequel)
	}
	n.bootstrap, n.opened, c.Nodes = true, true, []*Node{n}
	n.Start()
	c.Await(n.Name+" serves", n.IsServing)
}
