package demo

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"moniker/cmd/moniker/folder"
)

func removedText(name string) string {
	return name + " was removed from the cluster and is not started again."
}

// removedProcess returns an ended process for a node that was removed.
func removedProcess(name string) *process {
	p := &process{name: name, done: make(chan struct{}), flags: flags{reported: true, out: true}}
	close(p.done)
	return p
}

// isOut reports whether the node of a folder has ended because it was removed from the
// cluster. That is final. A new node with an empty folder may have its name.
func isOut(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, folder.RemovedFile))
	return err == nil
}

// removed reports whether the node has ended because it was removed from the cluster.
func (p *process) removed() bool {
	return p.out || (p.ended() && isOut(p.dir))
}

// endText returns the message about a node that ended by itself.
func (p *process) endText() string {
	if p.removed() {
		return removedText(p.name)
	}
	return p.name + " " + p.how() + "."
}

// takeOut replaces the process of every removed node by a removedProcess, and reports whether
// there was one.
func (d *demo) takeOut() (some bool) {
	for i, p := range d.nodes {
		if p == nil || p.out || !p.removed() {
			continue
		}
		p.hangUp()
		d.nodes[i] = removedProcess(p.name)
		some = true
	}
	return some
}

func (d *demo) planWithoutRemoved() plan {
	p := d.plan
	p.Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(n place) bool { return isOut(d.path(n.Name)) })
	return p
}

// notices returns a line for every removed node.
func (d *demo) notices() string {
	var out strings.Builder
	for _, p := range d.nodes {
		if p != nil && p.out {
			fmt.Fprintln(&out, removedText(p.name))
		}
	}
	return out.String()
}

// leaveOutRemoved reports whether p, the process of node i, ended because the node was
// removed. The first call for a node prints that.
func (c *control) leaveOutRemoved(i int, p *process) bool {
	if !p.removed() {
		return false
	}
	p.hangUp()
	c.mu.Lock()
	before := c.nodes[i].out
	if !before {
		c.nodes[i] = removedProcess(p.name)
	}
	c.mu.Unlock()
	if !before {
		c.printf("%s\n", removedText(p.name))
	}
	c.notify()
	return true
}
