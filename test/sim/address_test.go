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

// TestNodeComesBackAtAnotherAddress moves a node twice and back, once while it leads. The others
// know only its old address.
func TestNodeComesBackAtAnotherAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, often)
		defer c.Close()
		moves := c.Leader()
		for _, port := range []int{7301, 7401, 7201} {
			moves.Crash()
			moves.Port = port
			moves.Start()
			at := time.Now()
			c.Await("it serves", moves.Serves)
			if took := time.Since(at); took > 5*time.Second {
				t.Errorf("it serves after %v", took)
			}
			c.AwaitVoters(3)
			post(t, moves, 20)
		}
		sameState(t, c)
	})
}

// moveAll stops all nodes and starts them at other ports. n1 gets no hint, and the others know
// only where n1 is now.
func moveAll(c *Cluster, port int) {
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

// TestAllNodesComeBackAtOtherAddresses moves a whole cluster twice at once. No node is where the
// others know it.
func TestAllNodesComeBackAtOtherAddresses(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, size)
				defer c.Close()
				for _, port := range []int{7301, 7401} {
					moveAll(c, port)
					at := time.Now()
					for _, n := range c.Nodes {
						c.Await(n.Name+" serves", n.Serves)
					}
					if took := time.Since(at); took > 15*time.Second {
						t.Errorf("they serve after %v", took)
					}
					c.AwaitVoters(size)
					post(t, c.Leader(), 5)
				}
				sameState(t, c)
			})
		})
	}
}

// TestNodeFindsMembersThatHaveAllMoved starts a node at its old and at a new address after all
// others have moved while it was down.
func TestNodeFindsMembersThatHaveAllMoved(t *testing.T) {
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
			c.Await("it serves", late.Serves)
			sameState(t, c)
		})
	}
}

// TestNodeFindsItsClusterAfterAllOthersWereReplaced starts a node that knows none of the members
// any more, except for the address of one.
func TestNodeFindsItsClusterAfterAllOthersWereReplaced(t *testing.T) {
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
		c.Await("it serves", late.Serves)
	})
}

// TestSecondProcessWithTheKeyOfANodeEnds starts a copy of a running node on another machine.
func TestSecondProcessWithTheKeyOfANodeEnds(t *testing.T) {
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
		twin := c.add("copy")
		twin.key, twin.ID, twin.Hints = original.key, original.ID, []string{c.Nodes[0].addr()}
		twin.certify()
		twin.Start()
		c.Await("the copy has ended", func() bool { return !twin.Running() })
		var why cluster.TwinError
		if !errors.As(twin.Err, &why) || why.Addr != original.addr() {
			t.Errorf("it ended with: %v", twin.Err)
		}
		original.View(func(s *fsm.State) {
			if m, _ := s.Members().Member(original.ID); uint64(m.Incarnation) != serving || !original.Serves() {
				t.Error("the original had to register again")
			}
		})
	})
}

// TestMovedClusterStartsAgain moves the nodes one after the other and restarts them without hints.
// Their snapshots have the old addresses, and the state stays at the snapshot until there is a leader.
func TestMovedClusterStartsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewTuned(t, 3, snapshotByHand)
		defer c.Close()
		c.giveAPast()
		for _, n := range c.Nodes {
			n.moveTo(7301)
		}
		c.crashAll()
		for _, n := range c.Nodes {
			n.Start()
		}
		acceptsWithin(t, c.Nodes[0], 5*time.Second)
	})
}

// TestNodeThatMovedBackIsFound lets a node lead that has moved and moved back. One node was cut
// off during the second move.
func TestNodeThatMovedBackIsFound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		moves := c.Nodes[1]
		moves.moveTo(7301)
		c.Isolate(c.Nodes[2])
		moves.moveTo(7201)
		c.Net.HealAll()
		time.Sleep(20 * time.Second) // virtual time
		c.Await("n2 leads", func() bool { return moves.Lead(t.Context(), moves.ID) == nil })
		for _, n := range c.Nodes {
			acceptsWithin(t, n, 15*time.Second)
		}
	})
}

// TestNodeThatMovesLastFindsTheOthers moves the nodes so quickly that raft's configuration has none
// of the new addresses on the last one. It knows them only from its earlier process.
func TestNodeThatMovesLastFindsTheOthers(t *testing.T) {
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
		time.Sleep(3 * time.Second) // virtual time, in which they tell n3 where they are
		release()
		last.Crash()
		last.Port = 7301
		last.Start()
		acceptsWithin(t, last, 15*time.Second)
	})
}

// TestNodesThatSwapAddressesFindEachOther has each node at the address at which it expects the other.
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
		acceptsWithin(t, n1, 15*time.Second)
		acceptsWithin(t, n2, 15*time.Second)
	})
}
