package sim

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
)

// To detect rollbacks, each node saves its peers' progress once a minute. Here n1 stops gracefully before the next
// periodic save. After restarting, n1 must still detect that n2's data directory was rolled back.
func TestNodeDetectsPeerDataRollbackAfterGracefulRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 2, nil)
		defer c.Close()
		n1, n2 := c.Nodes[0], c.Nodes[1]
		n2.Stop()
		restore := n2.BackUpDisk()
		n2.Start()
		c.Await("n2 serves", n2.IsServing)
		postMessages(t, n1, 3)
		time.Sleep(10 * time.Second) // Give n1 time to record the progress of n2.
		n1.Stop()
		n2.Crash()

		restore()
		n1.Start()
		n2.Start()
		c.Await("n2 stops or serves", func() bool { return !n2.Running() || n2.IsServing() })
		if n2.Running() {
			t.Fatal("n2 serves on an older copy of its folder")
		}
		if !errors.As(n2.Err, new(cluster.RolledBack)) {
			t.Errorf("n2 stopped because: %v", n2.Err)
		}
	})
}
