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
	"moniker/transport"
)

func (n *Node) remembers(other *Node) (known bool) {
	n.View(func(s *fsm.State) { _, known = s.Members().Member(other.ID) })
	return known
}

// passDays lets days pass at once, and some seconds with all nodes running.
func (c *Cluster) passDays(days time.Duration) {
	c.crashAll()
	c.Idle(days * 24 * time.Hour)
	for _, n := range c.Nodes {
		if !n.Running() {
			n.Start()
		}
	}
	time.Sleep(20 * time.Second) // virtual time
}

func TestForgottenNodeIsRefusedAndStops(t *testing.T) {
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
				c.passDays(29)
				if !first.remembers(gone) {
					t.Fatal("it is forgotten after 29 days")
				}
				c.passDays(1)
				if first.remembers(gone) {
					t.Fatal("it is remembered after 30 days")
				}
				port := c.portFor("gone", gone.key)
				defer port.Close()
				for _, n := range c.Nodes {
					if _, err := port.Dial(t.Context(), "moniker-raft/2", n.addr(), ""); !errors.Is(err, transport.ErrStranger) {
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

// TestNewNodeOutlivesTheRefusalOfOneThatLags checks that a node does not believe it was forgotten
// because a member has not heard of it yet.
func TestNewNodeOutlivesTheRefusalOfOneThatLags(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		lags := c.Nodes[2]
		c.Isolate(lags) // from the nodes that exist now
		late := c.Join(member.Voter)
		time.Sleep(time.Minute) // virtual time
		if lags.remembers(late) || !late.Running() || !late.Serves() {
			t.Errorf("it is known: %t; it is %+v: %v", lags.remembers(late), late.Health(), late.Err)
		}
	})
}
