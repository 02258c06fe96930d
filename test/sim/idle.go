package sim

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// tickDelay is how long after something in the state expires a leader's Tick comes.
const tickDelay = id.Duration(250 * id.Millisecond)

// Idle lets d of cluster time pass at once. All nodes must have stopped. Their clocks move by
// as much, and the newest log gets the entries that a leader without users would have
// written in that time: a Tick whenever something in the state expires, and one at the end.
// So leases, graces and registrations end when they would have ended.
//
// Idle then starts as many nodes as are a majority, one of which has these entries, so that
// no other node can lead without them. It returns when they have applied them. The caller
// starts the other nodes.
func (c *Cluster) Idle(d time.Duration) {
	c.T.Helper()
	c.idle += d
	for _, n := range c.Nodes {
		n.Clock.advance(d)
	}
	first := c.newestLog()
	end, voters := c.tick(first, id.Duration(d/time.Microsecond))
	first.Start()
	running := 1
	for _, n := range c.Nodes {
		if n != first && slices.Contains(voters, n.ID) && running < len(voters)/2+1 {
			n.Start()
			running++
		}
	}
	c.Await("the idle time is in the log", func() bool {
		var now id.Time
		first.View(func(s *fsm.State) { now = s.Time() })
		return now >= end
	})
}

// newestLog returns the node whose log raft would elect.
func (c *Cluster) newestLog() *Node {
	c.T.Helper()
	var newest *Node
	var term, index uint64
	for _, n := range c.Nodes {
		s := n.offline()
		l := c.lastEntry(s)
		c.must(s.Close())
		if l.Term > term || (l.Term == term && l.Index > index) {
			newest, term, index = n, l.Term, l.Index
		}
	}
	if newest == nil {
		c.T.Fatal("no node has a log")
	}
	return newest
}

// lastEntry returns the last entry of a log. It is empty if the leader's snapshot has just
// replaced the log, which never happens to the leader's own.
func (c *Cluster) lastEntry(s store.Store) (l raft.Log) {
	c.T.Helper()
	last, err := s.Log.LastIndex()
	c.must(err)
	if last > 0 {
		c.must(s.Log.GetLog(last, &l))
	}
	return l
}

// offline opens the store of a node that does not run.
func (n *Node) offline() store.Store {
	n.c.T.Helper()
	if n.Running() {
		n.c.T.Fatalf("%s runs", n.Name)
	}
	s, err := n.open(hclog.NewNullLogger())
	n.c.must(err)
	return s
}

// tick appends the entries of an idle time to a node's log. It returns the cluster time at
// the end, and the voters.
func (c *Cluster) tick(n *Node, idle id.Duration) (end id.Time, voters []id.Node) {
	c.T.Helper()
	s := n.offline()
	left, err := cluster.ReadStore(context.Background(), s, n.ID, func(uint64, uint64) {})
	c.must(err)
	state, last := left.State, c.lastEntry(s)
	end = state.Time().Add(idle)
	body := fsm.Proposal{Command: fsm.Tick{}}.Encode(nil)
	for state.Time() < end {
		now := end
		if due, some := state.Due(); some {
			now = min(end, max(due, state.Time()).Add(tickDelay))
		}
		wall := state.Clock() + id.Wall(now.Sub(state.Time()))
		data := fsm.EncodeEntry(nil, fsm.Stamp{Term: last.Term, Now: now, Wall: wall}, 1, body)
		last = raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogCommand, Data: data}
		stored := last // a store in memory keeps the pointer
		c.must(s.Log.StoreLog(&stored))
		_, err := state.Apply(id.Index(last.Index), last.Term, data)
		c.must(err)
	}
	for _, m := range state.Members().Members() {
		if m.Role == member.Voter {
			voters = append(voters, m.ID)
		}
	}
	c.must(s.Close())
	return end, voters
}
