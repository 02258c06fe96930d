package stage

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// snapshotBytes is less than any snapshot after enlargeState, and more than a TLS record.
const snapshotBytes = 20 << 10

// enlargeState adds about 45 KB that cannot be compressed to the state, in the audit log. A snapshot
// then takes several TLS records, so that a relay can recognise it and stall it halfway.
func enlargeState(ctx context.Context, n *node) error {
	for range 80 {
		var text strings.Builder
		for text.Len() < 900 {
			text.WriteString(rand.Text())
		}
		if _, err := n.admin(ctx, "motd", "set", text.String()); err != nil {
			return err
		}
	}
	_, err := n.admin(ctx, "motd", "clear")
	return err
}

// write makes the cluster commit an entry through this node. The entry changes nothing that clients
// use.
func (n *node) write(ctx context.Context) error {
	_, err := n.admin(ctx, "setting", "set", "limit.motd", "1000")
	return err
}

// compact makes each node take two snapshots, so that it deletes its log up to the present. A node
// that lacks an earlier entry needs a snapshot from then on.
func compact(ctx context.Context, nodes ...*node) error {
	ctx, cancel := context.WithTimeout(ctx, stepWithin)
	defer cancel()
	for _, n := range slices.Concat(nodes, nodes) {
		before := n.snapshots()
		if poll(ctx, func(ctx context.Context) bool { return n.write(ctx) == nil }) != nil {
			return fmt.Errorf("%s accepted no command before its snapshot", n.name)
		}
		var asked time.Time
		if poll(ctx, func(context.Context) bool {
			if slices.ContainsFunc(n.snapshots(), func(name string) bool { return !slices.Contains(before, name) }) {
				return true
			}
			if time.Since(asked) > time.Second { // raft refuses a snapshot during a change of members
				n.signal(syscall.SIGUSR1)
				asked = time.Now()
			}
			return false
		}) != nil {
			return fmt.Errorf("%s took no snapshot", n.name)
		}
	}
	return nil
}

// snapshots returns the folders of the node's finished snapshots.
func (n *node) snapshots() []string {
	found, _ := filepath.Glob(filepath.Join(n.dir, "snapshots", "*-*-*[0-9]"))
	return found
}
