package sim

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
)

// forge changes entries on a node's disk: it replaces a text by another one of the same length and
// updates the checksum. Raft then applies different entries on this node without noticing.
func forge(t *testing.T, n *Node, text, other string) {
	n.disk.hang(func(l *raft.Log) bool {
		if l.Type != raft.LogCommand || !bytes.Contains(l.Data, []byte(text)) {
			return false
		}
		e, err := fsm.DecodeEntry(l.Data)
		if err != nil {
			t.Error(err)
			return false
		}
		var body []byte
		for _, p := range e.Proposals {
			if c, ok := p.Command.(fsm.Post); ok && c.Text == text {
				c.Text = other
				p.Command = c
			}
			body = p.Encode(body)
		}
		l.Data = fsm.EncodeEntry(nil, e.Stamp, len(e.Proposals), body)
		return false // the disk must not hang
	})
}

// TestDivergedReplicaStops checks that a replica stops with an error when a majority has another
// state, and that it stays stopped after a restart.
func TestDivergedReplicaStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		book := &logbook{}
		c := NewLogged(t, 3, nil, book.of)
		defer c.Close()
		leader := c.Leader()
		bad, good := c.Others(leader)[0], c.Others(leader)[1]
		seat, _ := must(t, leader, alice, "alice")
		said(t, seat, "before")
		forge(t, bad, "the truth", "a big lie")
		said(t, seat, "the truth")
		since := time.Now()
		c.Await("the replica that differs stops", func() bool { return !bad.Running() })
		if took := time.Since(since); took > 5*time.Second {
			t.Errorf("it took %v", took)
		}
		var diverged cluster.Diverged
		if !errors.As(bad.Err, &diverged) || diverged.Have == diverged.Wants {
			t.Errorf("it stopped because: %v", bad.Err)
		}
		book.has(c, bad, `diverged`)
		for i := range 3 { // the other nodes keep running
			said(t, seat, fmt.Sprint("after ", i))
		}
		for _, n := range []*Node{leader, good} {
			c.Await(n.Name+" has all", func() bool { return len(n.lobby()) == 5 })
			if got := n.lobby()[1]; got != "the truth" {
				t.Errorf("%s has %q", n.Name, got)
			}
			if h := n.Health().Standing; h != cluster.Serving {
				t.Errorf("%s has health %d", n.Name, h)
			}
		}
		bad.Start() // the same disk still has the forged entry in its log
		c.Await("it stops again", func() bool { return !bad.Running() })
		if !errors.As(bad.Err, &diverged) {
			t.Errorf("started again it stopped because: %v", bad.Err)
		}
		said(t, seat, "still here")
		sameState(t, &Cluster{T: t, Net: c.Net, Nodes: []*Node{leader, good}})
	})
}

// TestOnlyTheDivergedLeaderStops gives the leader another state than its followers. The leader must
// stop. The other two must keep running, also after a restart.
func TestOnlyTheDivergedLeaderStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		book := &logbook{}
		c := NewLogged(t, 3, nil, book.of)
		defer c.Close()
		bad := c.Leader()
		sound := &Cluster{T: t, Net: c.Net, Nodes: c.Others(bad)}
		seat, _ := must(t, sound.Nodes[0], alice, "alice")
		// A leader replicates what is forged on its own disk, so the entry changes on both followers.
		for _, n := range sound.Nodes {
			forge(t, n, "a big lie", "the truth")
		}
		said(t, seat, "a big lie")
		c.Await("the leader that differs stops", func() bool { return !bad.Running() })
		if !errors.As(bad.Err, new(cluster.Diverged)) {
			t.Errorf("it stopped because: %v", bad.Err)
		}
		said(t, seat, "after")
		for range 2 {
			for _, n := range sound.Nodes {
				if !n.Running() {
					t.Fatalf("%s stopped: %v", n.Name, n.Err)
				}
				n.Crash()
			}
			for _, n := range sound.Nodes {
				n.Start()
			}
			for _, n := range sound.Nodes {
				c.Await(n.Name+" serves", n.Serves)
			}
		}
		sameState(t, sound)
	})
}

// TestWrongHashInTheLogStopsNoReplica checks a log entry with a wrong state hash. A leader with a
// wrong state writes its own hash into entries, and all replicas read these entries at each start.
func TestWrongHashInTheLogStopsNoReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, _ := must(t, leader, alice, "alice")
		forged := 0
		leader.disk.hang(func(l *raft.Log) bool {
			if l.Type != raft.LogCommand || !bytes.Contains(l.Data, []byte("the truth")) {
				return false
			}
			e, err := fsm.DecodeEntry(l.Data)
			if err != nil {
				t.Error(err)
				return false
			}
			var body []byte
			for _, p := range e.Proposals {
				body = p.Encode(body)
			}
			at, _ := leader.Digest()
			e.Check = fsm.Check{Index: at, Hash: 1}
			l.Data = fsm.EncodeEntry(nil, e.Stamp, len(e.Proposals), body)
			forged++
			return false
		})
		said(t, seat, "the truth")
		if forged == 0 {
			t.Fatal("no entry has a wrong hash")
		}
		for range 2 {
			time.Sleep(5 * time.Second) // virtual time for several comparisons
			for _, n := range c.Nodes {
				if !n.Running() {
					t.Fatalf("%s stopped: %v", n.Name, n.Err)
				}
				n.Crash()
			}
			for _, n := range c.Nodes {
				n.Start()
			}
			for _, n := range c.Nodes {
				c.Await(n.Name+" serves", n.Serves)
			}
		}
		sameState(t, c)
	})
}

// TestTwoDivergedVotersKeepRunning checks that two voters with different states both report it and
// keep running, because it is unknown which one is right.
func TestTwoDivergedVotersKeepRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		book := &logbook{}
		c := NewLogged(t, 2, nil, book.of)
		defer c.Close()
		leader := c.Leader()
		bad := c.Others(leader)[0]
		seat, _ := must(t, leader, alice, "alice")
		forge(t, bad, "the truth", "a big lie")
		said(t, seat, "the truth")
		for _, n := range c.Nodes {
			book.has(c, n, "the state of this node differs from that of others")
		}
		time.Sleep(time.Minute) // virtual
		said(t, seat, "after")
		for _, n := range c.Nodes {
			if !n.Running() || !n.Serves() {
				t.Errorf("%s does not serve: %v", n.Name, n.Err)
			}
			if told := matching(book.get(n.Name), "the state of this node differs"); len(told) != 1 {
				t.Errorf("%s says it %d times", n.Name, len(told))
			}
		}
	})
}
