package sim

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestLongLogIsReplacedBySnapshot posts long lines. Each node then takes one snapshot, and
// no other while the cluster is quiet.
func TestLongLogIsReplacedBySnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		talker, _ := must(t, c.Leader(), mallory, "mallory")
		for range 70 {
			said(t, talker, strings.Repeat("\U0001f600", 4000)) // 16 KB
		}
		time.Sleep(80 * time.Second) // each node looks twice or more
		for _, n := range c.Nodes {
			if got := n.Counts().SnapshotsTaken; got != 1 {
				t.Errorf("%s has taken %d snapshots", n.Name, got)
			}
		}
		sameState(t, c)
	})
}
