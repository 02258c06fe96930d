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

// tamperWithPost makes a node's disk replace the text of a matching post as the entry is written. The replacement has
// the same length and the checksum is updated, so the node applies a different entry than its peers without noticing.
func tamperWithPost(t *testing.T, n *Node, text, replacement string) {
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
				c.Text = replacement
				p.Command = c
			}
			body = p.Encode(body)
		}
		l.Data = fsm.EncodeEntry(nil, e.Stamp, len(e.Proposals), body)
		return false // The hook only alters the entry, so it does not block the write.
	})
}

// TestDivergedReplicaStops checks that a replica stops with an error when its state differs from the majority's, and
// that it stops again after a restart.
func TestDivergedReplicaStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		leader := c.Leader()
		bad, good := c.Others(leader)[0], c.Others(leader)[1]
		seat, _ := mustClaimNick(t, leader, alice, "alice")
		mustPost(t, seat, "before")
		tamperWithPost(t, bad, "the truth", "a big lie")
		mustPost(t, seat, "the truth")
		since := time.Now()
		c.Await("the replica that differs stops", func() bool { return !bad.Running() })
		if took := time.Since(since); took > 5*time.Second {
			t.Errorf("it took %v", took)
		}
		var diverged cluster.Diverged
		if !errors.As(bad.Err, &diverged) || diverged.Have == diverged.Wants {
			t.Errorf("it stopped because: %v", bad.Err)
		}
		logs.awaitLine(c, bad, `diverged`)
		for i := range 3 { // the other nodes keep running
			mustPost(t, seat, fmt.Sprint("after ", i))
		}
		for _, n := range []*Node{leader, good} {
			c.Await(n.Name+" has all", func() bool { return len(n.lobbyMessages()) == 5 })
			if got := n.lobbyMessages()[1]; got != "the truth" {
				t.Errorf("%s has %q", n.Name, got)
			}
			if h := n.Health().State; h != cluster.Serving {
				t.Errorf("%s has health %d", n.Name, h)
			}
		}
		bad.Start() // the same disk still has the forged entry in its log
		c.Await("it stops again", func() bool { return !bad.Running() })
		if !errors.As(bad.Err, &diverged) {
			t.Errorf("started again it stopped because: %v", bad.Err)
		}
		mustPost(t, seat, "still here")
		awaitSameState(t, &Cluster{T: t, Net: c.Net, Nodes: []*Node{leader, good}})
	})
}

// The leader's state diverges from that of both followers. The leader must stop, and the followers must keep running,
// even after a restart.
func TestDivergedLeaderStopsAndFollowersContinue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		bad := c.Leader()
		healthy := &Cluster{T: t, Net: c.Net, Nodes: c.Others(bad)}
		seat, _ := mustClaimNick(t, healthy.Nodes[0], alice, "alice")
		// The leader would replicate an entry that was altered on its own disk, so alter it on both followers
		// instead.
		for _, n := range healthy.Nodes {
			tamperWithPost(t, n, "a big lie", "the truth")
		}
		mustPost(t, seat, "a big lie")
		c.Await("the leader that differs stops", func() bool { return !bad.Running() })
		if !errors.As(bad.Err, new(cluster.Diverged)) {
			t.Errorf("it stopped because: %v", bad.Err)
		}
		mustPost(t, seat, "after")
		for range 2 {
			for _, n := range healthy.Nodes {
				if !n.Running() {
					t.Fatalf("%s stopped: %v", n.Name, n.Err)
				}
				n.Crash()
			}
			for _, n := range healthy.Nodes {
				n.Start()
			}
			for _, n := range healthy.Nodes {
				c.Await(n.Name+" serves", n.IsServing)
			}
		}
		awaitSameState(t, healthy)
	})
}

// TestWrongStateHashInLogDoesNotStopReplicas checks that healthy replicas keep running when a log entry carries a
// wrong state hash. A diverged leader can write such an entry, and every replica replays it at each start.
func TestWrongStateHashInLogDoesNotStopReplicas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, _ := mustClaimNick(t, leader, alice, "alice")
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
		mustPost(t, seat, "the truth")
		if forged == 0 {
			t.Fatal("no entry has a wrong hash")
		}
		for range 2 {
			time.Sleep(5 * time.Second) // Wait for several comparisons of the state hashes.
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
				c.Await(n.Name+" serves", n.IsServing)
			}
		}
		awaitSameState(t, c)
	})
}

// TestTwoDivergedVotersKeepRunning checks that two voters with different states both report it and
// keep running, because it is unknown which one is right.
func TestTwoDivergedVotersKeepRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 2, nil, logs.logger)
		defer c.Close()
		leader := c.Leader()
		bad := c.Others(leader)[0]
		seat, _ := mustClaimNick(t, leader, alice, "alice")
		tamperWithPost(t, bad, "the truth", "a big lie")
		mustPost(t, seat, "the truth")
		for _, n := range c.Nodes {
			logs.awaitLine(c, n, "the state of this node differs from that of others")
		}
		time.Sleep(time.Minute) // virtual time
		mustPost(t, seat, "after")
		for _, n := range c.Nodes {
			if !n.Running() || !n.IsServing() {
				t.Errorf("%s does not serve: %v", n.Name, n.Err)
			}
			if logged := matchingLines(logs.nodeLines(n.Name), "the state of this node differs"); len(logged) != 1 {
				t.Errorf("%s says it %d times", n.Name, len(logged))
			}
		}
	})
}
