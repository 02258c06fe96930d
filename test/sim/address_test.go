package sim

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/member"
)

// TestNodeRestartsAtNewAddress moves the initial leader to two new ports and then back to its original port. Each
// time, its peers know only its previous address.
func TestNodeRestartsAtNewAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, enableFrequentSnapshots)
		defer c.Close()
		mover := c.Leader()
		for _, port := range []int{7301, 7401, 7201} {
			mover.Crash()
			mover.Port = port
			mover.Start()
			at := time.Now()
			c.Await("it serves", mover.IsServing)
			if took := time.Since(at); took > 5*time.Second {
				t.Errorf("it serves after %v", took)
			}
			c.AwaitVoters(3)
			postMessages(t, mover, 20)
		}
		awaitSameState(t, c)
	})
}

// restartAllOnPort crashes all nodes and restarts them on the given port. Every node except n1 gets n1's new address
// as a hint.
func restartAllOnPort(c *Cluster, port int) {
	for _, n := range c.Nodes {
		n.Crash()
		n.Port = port
		if n != c.Nodes[0] {
			n.Hints = []string{c.Nodes[0].addr()}
		}
	}
	for _, n := range c.Nodes {
		n.Start()
	}
}

// TestAllNodesRestartAtNewAddresses changes the addresses of all nodes simultaneously, so that every stored peer
// address is stale. It does this twice.
func TestAllNodesRestartAtNewAddresses(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, size)
				defer c.Close()
				for _, port := range []int{7301, 7401} {
					restartAllOnPort(c, port)
					at := time.Now()
					for _, n := range c.Nodes {
						c.Await(n.Name+" serves", n.IsServing)
					}
					if took := time.Since(at); took > 15*time.Second {
						t.Errorf("they serve after %v", took)
					}
					c.AwaitVoters(size)
					postMessages(t, c.Leader(), 5)
				}
				awaitSameState(t, c)
			})
		})
	}
}

// All peers of a node change their addresses while the node is down. The node then restarts with an address hint. The
// test covers both a restart at the node's old address and a restart at a new address.
func TestRestartedNodeFindsPeersAtTheirNewAddresses(t *testing.T) {
	t.Parallel()
	for _, port := range []int{7201, 7301} {
		synctest.Test(t, func(t *testing.T) {
			c := New(t, 3)
			defer c.Close()
			late := c.Nodes[2]
			late.Crash()
			for _, n := range c.Nodes[:2] {
				n.Crash()
				n.Port = 7401
				n.Hints = []string{"n1:7401"}
				n.Start()
			}
			c.AwaitVoters(2)
			late.Port, late.Hints = port, []string{"n1:7401"}
			late.Start()
			c.Await("it serves", late.IsServing)
			awaitSameState(t, c)
		})
	}
}

// All peers of a node are replaced while the node is down. The node then restarts with only one new member's address
// as a hint.
func TestNodeFindsClusterAfterAllPeersWereReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		late, old := c.Nodes[2], []*Node{c.Nodes[0], c.Nodes[1]}
		late.Crash()
		fresh := []*Node{c.Join(member.Voter), c.Join(member.Voter)}
		c.AwaitVoters(4)
		c.Await("a new node leads", func() bool { return fresh[0].Lead(t.Context(), fresh[0].ID) == nil })
		for _, n := range old {
			c.must(fresh[0].Do(fsm.RemoveMember{Node: n.ID}))
			c.Await("it has stopped", func() bool { return !n.Running() })
		}
		late.Hints = []string{fresh[1].addr()}
		late.Start()
		c.Await("it serves", late.IsServing)
	})
}

// TestProcessWithDuplicateNodeKeyExits starts a copy of a running node on another machine.
func TestProcessWithDuplicateNodeKeyExits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		original := c.Nodes[2]
		var serving uint64
		original.View(func(s *fsm.State) {
			m, _ := s.Members().Member(original.ID)
			serving = uint64(m.Incarnation)
		})
		twin := c.addNode("copy")
		twin.key, twin.ID, twin.Hints = original.key, original.ID, []string{c.Nodes[0].addr()}
		twin.issueCertificate()
		twin.Start()
		c.Await("the copy has ended", func() bool { return !twin.Running() })
		var twinErr cluster.TwinError
		if !errors.As(twin.Err, &twinErr) || twinErr.Addr != original.addr() {
			t.Errorf("it ended with: %v", twin.Err)
		}
		original.View(func(s *fsm.State) {
			if m, _ := s.Members().Member(original.ID); uint64(m.Incarnation) != serving || !original.IsServing() {
				t.Error("the original had to register again")
			}
		})
	})
}

// The nodes change address one at a time and then all restart without hints. Their snapshots contain the old
// addresses, and they apply no later entries until a leader is elected.
func TestClusterRestartsAlthoughSnapshotsHaveOldAddresses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, raiseSnapshotThreshold)
		defer c.Close()
		c.forceSnapshots()
		for _, n := range c.Nodes {
			n.restartOnPort(7301)
		}
		c.crashAll()
		for _, n := range c.Nodes {
			n.Start()
		}
		mustAcceptCommandWithin(t, c.Nodes[0], 5*time.Second)
	})
}

// A node changes its address, changes it back and then becomes leader. Another node is isolated during the second
// change.
func TestNodeIsReachableAfterReturningToOldAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		mover := c.Nodes[1]
		mover.restartOnPort(7301)
		c.Isolate(c.Nodes[2])
		mover.restartOnPort(7201)
		c.Net.HealAll()
		time.Sleep(20 * time.Second) // virtual time
		c.Await("n2 leads", func() bool { return mover.Lead(t.Context(), mover.ID) == nil })
		for _, n := range c.Nodes {
			mustAcceptCommandWithin(t, n, 15*time.Second)
		}
	})
}

// The nodes change address in quick succession. The Raft configuration of the last node to move contains none of its
// peers' new addresses. That node must find its peers through the addresses that it learned before it restarted.
func TestLastNodeToChangeAddressFindsPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		last := c.Nodes[2]
		release := last.HangDisk()
		for _, n := range c.Others(last) {
			n.Crash()
			n.Port = 7301
			n.Start()
		}
		time.Sleep(3 * time.Second) // Give the peers time to send n3 their new addresses.
		release()
		last.Crash()
		last.Port = 7301
		last.Start()
		mustAcceptCommandWithin(t, last, 15*time.Second)
	})
}

// Two nodes swap addresses, so that each node reaches itself when it dials the stored address of its peer.
func TestNodesThatSwapAddressesFindEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 2)
		defer c.Close()
		n1, n2 := c.Nodes[0], c.Nodes[1]
		c.crashAll()
		n1.Label, n2.Label, n1.Name, n2.Name = n1.Name, n2.Name, n2.Name, n1.Name
		n1.Start()
		n2.Start()
		mustAcceptCommandWithin(t, n1, 15*time.Second)
		mustAcceptCommandWithin(t, n2, 15*time.Second)
	})
}
