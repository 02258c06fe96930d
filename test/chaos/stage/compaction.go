package stage

import (
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// snapshotBytes is the size above which the test relay assumes that a burst of encrypted data is a snapshot. The
// value is larger than a TLS record, and smaller than any snapshot taken after enlargeState has padded the state.
const snapshotBytes = 20 << 10

// enlargeState adds about 45 KB of incompressible data to the audit log in the replicated state. A snapshot then
// spans several TLS records, so that a relay can recognize it and stall it halfway.
func enlargeState(ctx context.Context, n *node) error {
	for range 80 {
		var text strings.Builder
		for text.Len() < 900 {
			text.WriteString(rand.Text())
		}
		if _, err := n.runAdmin(ctx, "motd", "set", text.String()); err != nil {
			return err
		}
	}
	_, err := n.runAdmin(ctx, "motd", "clear")
	return err
}

// commitDummyEntry makes the cluster commit an entry through this node. The entry changes nothing that clients
// use.
func (n *node) commitDummyEntry(ctx context.Context) error {
	_, err := n.runAdmin(ctx, "setting", "set", "limit.motd", "1000")
	return err
}

// compactLogs makes each node take two snapshots, so that it deletes all of its current log entries. A follower that
// lacks any of those entries can then catch up only from a snapshot.
func compactLogs(ctx context.Context, nodes ...*node) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for _, n := range slices.Concat(nodes, nodes) {
		before := n.snapshotDirs()
		if poll(ctx, func(ctx context.Context) bool { return n.commitDummyEntry(ctx) == nil }) != nil {
			return fmt.Errorf("%s accepted no command before its snapshot", n.name)
		}
		var asked time.Time
		if poll(ctx, func(context.Context) bool {
			if slices.ContainsFunc(n.snapshotDirs(), func(name string) bool { return !slices.Contains(before, name) }) {
				return true
			}
			if time.Since(asked) > time.Second { // repeat the request, because raft refuses a snapshot during a membership change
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

// snapshotDirs returns the directories of the node's finished snapshots, relative to its data directory.
func (n *node) snapshotDirs() []string {
	found, _ := fs.Glob(os.DirFS(n.dir), "snapshots/*-*-*[0-9]")
	return found
}
