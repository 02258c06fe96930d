package sim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

// TestNodeWithMissingSnapshotRefusesToStart deletes the only snapshot of a node whose log is already compacted. The
// node must refuse to start, because raft would otherwise panic with "log not found".
func TestNodeWithMissingSnapshotRefusesToStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, enableFrequentSnapshots)
		defer c.Close()
		postMessages(t, c.Leader(), 100)
		n := c.Others(c.Leader())[0]
		n.Crash()
		n.Start() // the node starts normally while the snapshot exists
		c.Await("it serves", n.IsServing)
		n.Crash()
		c.must(os.RemoveAll(filepath.Join(n.Dir(), "snapshots")))
		if err := n.TryStart(); err == nil || !strings.Contains(err.Error(), "are in neither raft.db nor a snapshot") {
			t.Errorf("TryStart = %v, want an error about the missing entries", err)
		}
	})
}
