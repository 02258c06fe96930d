package cluster

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// testNode is a node without raft, network and disk. Tests apply entries to it.
type testNode struct {
	*Node
	clock *fakeClock
	index uint64
	now   id.Time
}

func newTestNode(t *testing.T) *testNode {
	t.Helper()
	clock := newFakeClock()
	n := &Node{
		config: Config{Self: "me", Name: "me", Clock: clock}, log: hclog.NewNullLogger(),
		feed: newFeed(), leaderContext: newLeaderContext(),
		membersChanged: make(chan struct{}, 1), ready: make(chan struct{}), removal: removal{known: make(chan struct{})}, strangers: newStrangers(), pace: newPace(),
	}
	n.stopped, n.stop = context.WithCancelCause(context.Background())
	n.machine = newMachine(n.feed, clock)
	n.commands = newCommandStream(clock, n.pace, n.machine.level.Load)
	n.seats, n.leaseKeeper, n.health = newSeats(n), newLeaseKeeper(n), newHealth(n)
	n.machine.onEntry, n.machine.onRestore, n.machine.halt = n.entryApplied, n.snapshotRestored, n.halt
	s := &testNode{Node: n, clock: clock}
	s.apply(t, 0, fsm.Found{Cluster: "c", Node: "me", Name: "me"})
	return s
}

func entry(now id.Time, body []byte, count int) []byte {
	return fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Now: now}, count, body)
}

// entryOf returns the next log entry.
func (s *testNode) entryOf(typ raft.LogType, data []byte) *raft.Log {
	s.index++
	return &raft.Log{Index: s.index, Term: 1, Type: typ, Data: data}
}

// apply applies commands as one entry. They are the next ones of the stream of from, or
// have no number if from is zero.
func (s *testNode) apply(t *testing.T, from id.Incarnation, cs ...fsm.Command) {
	t.Helper()
	var body []byte
	var last uint64
	s.View(func(st *fsm.State) { last, _ = st.Streams().Last(from) })
	for i, c := range cs {
		p := fsm.Proposal{From: from, Command: c}
		if from != 0 {
			p.Number = last + 1 + uint64(i)
		}
		body = p.Encode(body)
	}
	s.machine.ApplyBatch([]*raft.Log{s.entryOf(raft.LogCommand, entry(s.now, body, len(cs)))})
}

// drain applies the commands that the node's stream wants to send.
func (s *testNode) drain() {
	for bundle := s.commands.nextBundle(); len(bundle) > 0; bundle = s.commands.nextBundle() {
		for some := range slices.Chunk(bundle, fsm.MaxBatch) {
			s.machine.ApplyBatch([]*raft.Log{s.entryOf(raft.LogCommand, entry(s.now, bytes.Join(some, nil), len(some)))})
		}
	}
}

// serve makes inc the live incarnation of the node. serveOther adds another member, and
// makes inc its live incarnation.
func (s *testNode) serve(t *testing.T, inc id.Incarnation) { s.register(t, "me", inc) }

func (s *testNode) serveOther(t *testing.T, mine id.Incarnation, node id.Node, inc id.Incarnation) {
	t.Helper()
	s.apply(t, mine, fsm.MakeToken{ID: "token", Role: 1, TTL: id.Day},
		fsm.AddMember{Token: "token", Node: node, Name: string(node), Peer: string(node) + ":1"})
	s.register(t, node, inc)
}

func (s *testNode) register(t *testing.T, node id.Node, inc id.Incarnation) {
	t.Helper()
	var was id.Incarnation
	s.View(func(st *fsm.State) { m, _ := st.Members().Member(node); was = m.Incarnation })
	s.apply(t, 0, fsm.Register{Node: node, Incarnation: inc, Replaces: was, Version: fsm.Newest})
	s.View(func(st *fsm.State) {
		if !st.Lease().Live(inc) {
			t.Fatalf("%s has no live incarnation", node)
		}
	})
}

func nick(s string) lease.Nick {
	return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}}
}

func contextWithCancel(t *testing.T) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	return ctx, cancel
}
