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
	"moniker/test/support/raftpeer"
	"moniker/transport"
)

func (n *Node) hasMemberRecord(other *Node) (known bool) {
	n.View(func(s *fsm.State) { _, known = s.Members().Member(other.ID) })
	return known
}

// fastForwardDays advances cluster time by the given number of days, and then lets all nodes run for 20 seconds.
func (c *Cluster) fastForwardDays(days time.Duration) {
	c.crashAll()
	c.FastForward(days * 24 * time.Hour)
	for _, n := range c.Nodes {
		if !n.Running() {
			n.Start()
		}
	}
	time.Sleep(20 * time.Second) // virtual time
}

func TestRemovedNodeIsStillRefusedAfterClusterForgetsIt(t *testing.T) {
	t.Parallel()
	for _, rotate := range []bool{false, true} {
		t.Run(fmt.Sprint("rotate=", rotate), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				first, gone := c.Nodes[0], c.Nodes[2]
				gone.Crash()
				c.Nodes = c.Others(gone)
				c.must(first.Do(fsm.RemoveMember{Node: gone.ID}))
				c.must(first.AwaitNoVote(t.Context(), gone.ID))
				c.fastForwardDays(29)
				if !first.hasMemberRecord(gone) {
					t.Fatal("it is forgotten after 29 days")
				}
				c.fastForwardDays(1)
				if first.hasMemberRecord(gone) {
					t.Fatal("it is remembered after 30 days")
				}
				port := c.openPeerPort("gone", gone.key)
				defer port.Close()
				for _, n := range c.Nodes {
					if _, err := port.Dial(t.Context(), raftpeer.Proto, n.addr(), ""); !errors.Is(err, transport.ErrUnknownPeer) {
						t.Errorf("%s answers its key: %v", n.Name, err)
					}
				}
				if rotate {
					first.rotateCA()
				}
				c.Nodes = append(c.Nodes, gone)
				gone.Start()
				c.Await("it has stopped", func() bool { return !gone.Running() })
				if !errors.Is(gone.Err, cluster.ErrRemoved) {
					t.Errorf("it ends with %v", gone.Err)
				}
			})
		})
	}
}

// A lagging member refuses a new node because it has not applied the join yet. The new node must not conclude that it
// was removed.
func TestNewNodeKeepsRunningWhenLaggingPeerRefusesIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		lagging := c.Nodes[2]
		c.Isolate(lagging) // does not affect links to nodes that join later
		late := c.Join(member.Voter)
		time.Sleep(time.Minute) // virtual time
		if lagging.hasMemberRecord(late) || !late.Running() || !late.IsServing() {
			t.Errorf("it is known: %t; it is %+v: %v", lagging.hasMemberRecord(late), late.Health(), late.Err)
		}
	})
}
