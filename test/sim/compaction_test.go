package sim

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestLargeLogTriggersOneSnapshot posts large messages. Each node must then take one snapshot, and no further
// snapshot while the cluster is idle.
func TestLargeLogTriggersOneSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		talker, _ := mustClaimNick(t, c.Leader(), mallory, "mallory")
		for range 70 {
			mustPost(t, talker, strings.Repeat("\U0001f600", 4000)) // 16 KB
		}
		time.Sleep(80 * time.Second) // each node checks its log size at least twice
		for _, n := range c.Nodes {
			if got := n.Counts().SnapshotsTaken; got != 1 {
				t.Errorf("%s has taken %d snapshots", n.Name, got)
			}
		}
		awaitSameState(t, c)
	})
}
