package cluster

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Counts has the counters of a node since it started, which only rise, and some current
// values.
type Counts struct {
	Applied            int64 // log entries applied here
	Proposed           int64 // commands added to this node's stream
	Resent             int64 // how often a command was sent to a leader again
	LeaderChanges      int64 // how often this node saw a new leader or a new term
	TimesLeading       int64 // how often this node became leader
	IncarnationsLost   int64 // how often other nodes ended its incarnation while it ran: expired, replaced or removed
	TimesWaiting       int64 // how often users' input began to wait for the leader
	TimesReadOnly      int64 // how often its lease may have ended
	ReadsConfirmed     int64 // linearizable reads answered
	SnapshotsTaken     int64 // snapshots written of its own state
	SnapshotsInstalled int64 // snapshots of a leader that replaced its state
	FeedLost           int64 // events that readers of the feed missed, because they fell behind or a snapshot was restored
	Messages           int64 // messages of users of all nodes that were applied here
	OtherClusterCalls  int64 // how often a node of another cluster dialled this one

	LogBytes       int64 // current size of the file with the log; -1 if it is not known
	OutboxPending  int64 // commands in the stream that are not applied yet
	Sessions       int64 // users with a session here
	Leads          int64 // 1 while this node leads, else 0
	Standing       int64 // 0 serving, 1 waiting, 2 read-only, 3 lost or removed, 4 starting
	Term           int64 // raft's term, as this node knows it
	Ready          int64 // 1 once the node has served (see Node.Ready), else 0
	Level          int64 // the cluster's feature level, as this node knows it
	HasLeader      int64 // 1 while this node knows the leader, else 0
	Voters         int64 // voters in raft's newest configuration here
	ClockAhead     int64 // milliseconds that its wall clock is ahead of the other nodes'; zero if that is not known
	TakenAddresses int64 // addresses of members at which another cluster answers
}

// tally has the counters that no other type keeps.
type tally struct {
	leaders, timesLeading, lost, waiting, readOnly, reads, installed, messages atomic.Int64
}

// entered counts a change of standing.
func (t *tally) entered(was, now Standing) {
	switch {
	case was == now:
	case now == Waiting:
		t.waiting.Add(1)
	case now == ReadOnly:
		t.readOnly.Add(1)
	}
}

// Counts returns the node's counters and current values. It does not block.
func (n *Node) Counts() Counts {
	proposed, resent, pending := n.commands.counts()
	c := Counts{
		Applied: n.machine.entries.Load(), Proposed: proposed, Resent: resent,
		LeaderChanges: n.counts.leaders.Load(), TimesLeading: n.counts.timesLeading.Load(),
		IncarnationsLost: n.counts.lost.Load(), TimesWaiting: n.counts.waiting.Load(), TimesReadOnly: n.counts.readOnly.Load(),
		ReadsConfirmed: n.counts.reads.Load(), SnapshotsTaken: n.machine.snapshots.Load(),
		SnapshotsInstalled: n.counts.installed.Load(), FeedLost: n.feed.lost.Load(), Messages: n.counts.messages.Load(),
		LogBytes: n.config.Store.Size(), OutboxPending: pending, Sessions: int64(n.seats.count()),
		Standing: n.Health().Standing.gauge(), Level: int64(n.machine.level.Load()),
		ClockAhead: n.pace.clocks(n.config.Self)[n.config.Self].Milliseconds(),
	}
	others, calls := n.otherClusters.seen()
	c.OtherClusterCalls, c.TakenAddresses = calls, int64(len(others.Taken))
	if n.leadership.Load() != nil {
		c.Leads = 1
	}
	if r := n.startedRaft.Load(); r != nil {
		c.Term = int64(r.CurrentTerm())
	}
	if _, _, ok := n.leader(); ok {
		c.HasLeader = 1
	}
	for _, s := range n.servers() {
		if s.Suffrage == raft.Voter {
			c.Voters++
		}
	}
	select {
	case <-n.ready:
		c.Ready = 1
	default:
	}
	return c
}

// gauge returns the standing as a metric value. The numbers are append-only.
func (s Standing) gauge() int64 {
	switch s {
	case Serving:
		return 0
	case Waiting:
		return 1
	case ReadOnly:
		return 2
	case Lost:
		return 3
	}
	return 4
}
