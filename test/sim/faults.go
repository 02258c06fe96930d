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
func (n *Node) HangDisk() (release func()) { return n.disk.hang(anything) }

// Admit adds a node through another one and starts it. Unlike Join, it can be used during faults:
// it returns an error if the node is not admitted before ctx ends, and does not wait until it
// serves. A node that was not admitted stays in Nodes but never runs, because others may know its
// name. Admit must not run concurrently with anything else that uses Nodes.
func (c *Cluster) Admit(ctx context.Context, through *Node, role member.Role) (*Node, error) {
	node := c.add(c.newName())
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

// Replace gives the machine of a node an empty disk. The node must have been removed and have
// stopped. A new node with its name and its address joins as a voter, and takes its place in
// Nodes.
func (c *Cluster) Replace(old *Node) *Node {
	c.T.Helper()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *Node) bool { return n == old })
	if c.dir != "" {
		c.must(os.RemoveAll(old.Dir()))
	}
	old.ArchiveFile.Delete()
	node := c.add(old.Name)
	node.Port, node.Level = old.Port, old.Level
	c.enrol(node, member.Voter)
	node.Start()
	return node
}

// FillDisk makes every further write of the current process fail. Processes that start later
// find the disk full as well, until Full is false.
func (n *Node) FillDisk() {
	n.Full = true
	n.disk.mu.Lock()
	n.disk.full = true
	n.disk.mu.Unlock()
}

// SlowDisk makes each write of the node take this long, also those of processes that start later.
func (n *Node) SlowDisk(d time.Duration) {
	n.slow.each = d
	n.applySlowWrites()
}

// UnevenDisk makes one write in oneIn take longer by tail, also in processes that start later. A oneIn of
// zero ends that.
func (n *Node) UnevenDisk(oneIn int, tail time.Duration) {
	n.slow.oneIn = oneIn
	n.slow.tail = tail
	n.applySlowWrites()
}

func (n *Node) applySlowWrites() {
	if n.disk != nil {
		n.disk.mu.Lock()
		n.disk.slow = n.slow
		n.disk.mu.Unlock()
	}
}

// Distance makes each message between two nodes take half of a round trip.
func (c *Cluster) Distance(a, b *Node, roundTrip time.Duration) {
	c.Net.SetLatency(a.Name, b.Name, roundTrip/2)
	c.Net.SetLatency(b.Name, a.Name, roundTrip/2)
}
