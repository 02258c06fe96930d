package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
)

// A node that is behind writes a snapshot, and is sent a newer one meanwhile. If its own ended just after the
// install, raft would take the older index for the end of its log.
func TestOwnSnapshotDoesNotPutTheLogBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWith(t, 3, Options{OnDisk: true})
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		arm := c.onNextWrite(n3, "finish a snapshot", func() {
			if catch(3*time.Second, func() bool { return n3.Counts().SnapshotsInstalled > 0 }) {
				t.Error("n3 has installed a snapshot while it wrote its own")
			}
			time.Sleep(time.Millisecond) // virtual time
		})
		c.Distance(n1, n3, 10*time.Millisecond)
		c.Isolate(n3)
		time.Sleep(6 * time.Second)
		for range 2 {
			for range 5 {
				c.must(n1.Do(fsm.SetMotd{Text: "x"}))
			}
			time.Sleep(time.Second)
			c.must(n1.Inspector().Raft.Snapshot().Error())
		}
		arm()
		own := n3.Inspector().Raft.Snapshot()
		synctest.Wait()
		c.Net.HealAll()
		c.must(own.Error())
		c.Await("n3 installs the leader's snapshot", func() bool { return n3.Counts().SnapshotsInstalled > 0 })
		n2.Crash()
		c.mustAccept(n1, 15*time.Second)
	})
}
