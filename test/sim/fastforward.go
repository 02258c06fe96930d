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

// tickDelay is how long after a deadline, such as a lease expiry, the simulated leader writes the Tick entry that
// processes the deadline.
const tickDelay = id.Duration(250 * id.Millisecond)

// FastForward advances cluster time by d instantly. All nodes must be stopped. It advances their wall clocks, and
// then appends Tick entries to the most up-to-date log as an idle leader would. There is one Tick for each expiry and
// one at the end, so leases, grace periods and registrations expire on time.
//
// FastForward then starts the node whose log it extended, and just enough other nodes to form a majority. A node that
// lacks the new entries therefore cannot win the election. FastForward returns when the first node has applied the
// entries. The caller must start the remaining nodes.
func (c *Cluster) FastForward(d time.Duration) {
	c.T.Helper()
	c.idle += d
	for _, n := range c.Nodes {
		n.Clock.advance(d)
	}
	first := c.nodeWithNewestLog()
	end, voters := c.appendTicks(first, id.Duration(d/time.Microsecond))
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

// nodeWithNewestLog returns the node whose log is the most up to date by Raft's election rule.
func (c *Cluster) nodeWithNewestLog() *Node {
	c.T.Helper()
	var newest *Node
	var term, index uint64
	for _, n := range c.Nodes {
		s := n.openStoppedStore()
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

// lastEntry returns the last entry in the store's log, or the zero value if the log is empty. Only a follower that
// has just installed a snapshot has an empty log.
func (c *Cluster) lastEntry(s store.Store) (l raft.Log) {
	c.T.Helper()
	last, err := s.Log.LastIndex()
	c.must(err)
	if last > 0 {
		c.must(s.Log.GetLog(last, &l))
	}
	return l
}

// openStoppedStore opens the store of a stopped node.
func (n *Node) openStoppedStore() store.Store {
	n.c.T.Helper()
	if n.Running() {
		n.c.T.Fatalf("%s runs", n.Name)
	}
	s, err := n.openStore(hclog.NewNullLogger())
	n.c.must(err)
	return s
}

// appendTicks appends the Tick entries of an idle period to a node's log. It returns the resulting cluster time and
// the voters.
func (c *Cluster) appendTicks(n *Node, idle id.Duration) (end id.Time, voters []id.Node) {
	c.T.Helper()
	s := n.openStoppedStore()
	recovered, err := cluster.ReadStore(context.Background(), s, n.ID, func(uint64, uint64) {})
	c.must(err)
	state, last := recovered.State, c.lastEntry(s)
	end = state.Time().Add(idle)
	body := fsm.Proposal{Command: fsm.Tick{}}.Encode(nil)
	for state.Time() < end {
		now := end
		if due, ok := state.Due(); ok {
			now = min(end, max(due, state.Time()).Add(tickDelay))
		}
		wall := state.Clock() + id.Wall(now.Sub(state.Time()))
		data := fsm.EncodeEntry(nil, fsm.Stamp{Term: last.Term, Now: now, Wall: wall}, 1, body)
		last = raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogCommand, Data: data}
		stored := last // copy, because the in-memory store retains the pointer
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
