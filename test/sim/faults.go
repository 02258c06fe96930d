package sim

import (
	"context"
	"os"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/fsm/member"
)

// HangDisk blocks all log writes of the current process until release is called, even if the
// process ends before that.
func (n *Node) HangDisk() (release func()) { return n.disk.hang(anyEntry) }

// Admit adds a node through an existing member and starts it. Unlike Join, it can be used during faults, because it
// does not wait for the node to serve and returns an error if the node is not admitted before ctx is done. A node
// that was not admitted never runs, but stays in Nodes because other nodes may know its name. Admit must not run
// concurrently with anything else that uses Nodes.
func (c *Cluster) Admit(ctx context.Context, through *Node, role member.Role) (*Node, error) {
	node := c.addNode(c.nextNodeName())
	token, cmd, err := cluster.NewToken(role, time.Hour, "")
	if err != nil {
		return node, err
	}
	if err := through.Do(cmd); err != nil {
		return node, err
	}
	if err := node.join(ctx, through, token); err != nil {
		return node, err
	}
	node.Start()
	return node, nil
}

// Replace wipes the disk of a node that has been removed and stopped. It then joins a new voter with the same name
// and address, which replaces the old node in Nodes.
func (c *Cluster) Replace(old *Node) *Node {
	c.T.Helper()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *Node) bool { return n == old })
	if c.dir != "" {
		c.must(os.RemoveAll(old.Dir()))
	}
	old.ArchiveFile.Delete()
	node := c.addNode(old.Name)
	node.Port, node.Level = old.Port, old.Level
	c.addToMembership(node, member.Voter)
	node.Start()
	return node
}

// FillDisk makes every further write fail with ENOSPC. The disk remains full across restarts until Node.DiskFull is
// set to false.
func (n *Node) FillDisk() {
	n.DiskFull = true
	n.disk.mu.Lock()
	n.disk.full = true
	n.disk.mu.Unlock()
}

// SetDiskLatency makes each disk write of the node take d. The setting survives restarts.
func (n *Node) SetDiskLatency(d time.Duration) {
	n.slow.base = d
	n.applyWriteLatency()
}

// SetDiskJitter adds extra latency to a random 1/oneIn of the disk writes. The setting survives restarts. A oneIn of
// zero disables the jitter.
func (n *Node) SetDiskJitter(oneIn int, tail time.Duration) {
	n.slow.oneIn = oneIn
	n.slow.tail = tail
	n.applyWriteLatency()
}

func (n *Node) applyWriteLatency() {
	if n.disk != nil {
		n.disk.mu.Lock()
		n.disk.slow = n.slow
		n.disk.mu.Unlock()
	}
}

// SetRTT sets the round-trip time between two nodes, split evenly between the two directions.
func (c *Cluster) SetRTT(a, b *Node, roundTrip time.Duration) {
	c.Net.SetLatency(a.Name, b.Name, roundTrip/2)
	c.Net.SetLatency(b.Name, a.Name, roundTrip/2)
}
