package demo

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"moniker/cmd/moniker/node/datadir"
)

func nodeRemovedMessage(name string) string {
	return name + " was removed from the cluster and is not started again."
}

// newRemovedNodePlaceholder returns a placeholder process, marked as exited, for a node that was removed from the
// cluster.
func newRemovedNodePlaceholder(name string) *process {
	p := &process{name: name, done: make(chan struct{}), nodeFlags: nodeFlags{exitReported: true, removed: true}}
	close(p.done)
	return p
}

// hasRemovedMarker reports whether the node with data directory dir exited because it was removed from the cluster.
// Removal is permanent, but a new node with an empty data directory may reuse the name.
func hasRemovedMarker(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, datadir.RemovedFile))
	return err == nil
}

// wasRemoved reports whether the node exited because it was removed from the cluster.
func (p *process) wasRemoved() bool {
	return p.removed || (p.hasExited() && hasRemovedMarker(p.dir))
}

// exitMessage returns the message for a node that exited without being stopped by the demo.
func (p *process) exitMessage() string {
	if p.wasRemoved() {
		return nodeRemovedMessage(p.name)
	}
	return p.name + " " + p.exitDescription() + "."
}

// markRemovedNodes finds the nodes that were newly removed from the cluster and replaces their processes with
// placeholders. It reports whether there was such a node.
func (d *demo) markRemovedNodes() (found bool) {
	for i, p := range d.nodes {
		if p == nil || p.removed || !p.wasRemoved() {
			continue
		}
		p.closePipes()
		d.nodes[i] = newRemovedNodePlaceholder(p.name)
		found = true
	}
	return found
}

func (d *demo) planWithoutRemovedNodes() plan {
	p := d.plan
	p.Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(n nodeSpec) bool { return hasRemovedMarker(d.path(n.Name)) })
	return p
}

// removalNotices returns a one-line notice for each node that was removed from the cluster.
func (d *demo) removalNotices() string {
	var out strings.Builder
	for _, p := range d.nodes {
		if p != nil && p.removed {
			fmt.Fprintln(&out, nodeRemovedMessage(p.name))
		}
	}
	return out.String()
}

// markIfRemoved reports whether p, the process of node i, exited because the node was removed from the cluster. If
// so, the first call marks the node as removed and prints a notice.
func (c *controller) markIfRemoved(i int, p *process) bool {
	if !p.wasRemoved() {
		return false
	}
	p.closePipes()
	c.mu.Lock()
	before := c.nodes[i].removed
	if !before {
		c.nodes[i] = newRemovedNodePlaceholder(p.name)
	}
	c.mu.Unlock()
	if !before {
		c.printf("%s\n", nodeRemovedMessage(p.name))
	}
	c.notifyChanged()
	return true
}
