package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/fsm/member"
)

const (
	measureEvery    = 5 * time.Second
	measureSoon     = 500 * time.Millisecond // while no leader is known
	measureTimeout  = 3 * time.Second
	electionSteps   = 8 // round trips and writes that an election may take: new connections, two terms and two votes
	longestElection = 10 * time.Second
	maxWrite        = 60e6 // microseconds of a write that a node may report
)

// pace measures how long the nodes take to write to their disks and to answer each other,
// and derives raft's time-outs from that. They are those of raftConfig while a majority is
// fast, so that a dead leader is replaced quickly. Where a majority is far away or has slow
// disks they are longer, because no election would succeed otherwise, and no leader would
// last.
//
// Each node decides for itself, by what a majority needs. So there is nothing to configure,
// and one slow node does not delay the others.
type pace struct {
	election atomic.Int64 // how long an election may take, a time.Duration; zero if the cluster is fast

	mu     sync.Mutex
	writes recent // of this node
	nodes  map[id.Node]*measured
}

// measured is what a node knows of the pace and the clock of another.
type measured struct {
	roundTrip recent
	clock     recent        // how far its wall clock is ahead of this node's; empty if it does not say
	write     time.Duration // typical time of a write to its disk; zero if it does not say
	silent    bool          // it did not answer the last time
	saysWrite bool          // release 0.1.0 does not
}

// recent holds the newest measurements of one thing.
type recent struct {
	all  [9]time.Duration
	next int
	have int
}

func (r *recent) add(d time.Duration) {
	r.all[r.next] = d
	r.next = (r.next + 1) % len(r.all)
	r.have = min(r.have+1, len(r.all))
}

// typical returns the median, so that a few outliers do not count. It is zero if nothing was
// measured.
func (r *recent) typical() time.Duration {
	if r.have == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(r.all[:r.have]))
	return sorted[r.have/2]
}

// least returns the shortest measurement, or zero if nothing was measured.
func (r *recent) least() time.Duration {
	if r.have == 0 {
		return 0
	}
	return slices.Min(r.all[:r.have])
}

func newPace() *pace { return &pace{nodes: map[id.Node]*measured{}} }

// wrote records how long a write to this node's disk took.
func (p *pace) wrote(took time.Duration) {
	p.mu.Lock()
	p.writes.add(took)
	p.mu.Unlock()
}

// write returns the typical time of a write to this node's disk.
func (p *pace) write() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.writes.typical()
}

// answered records another node's report, which took so long to arrive. now is this node's
// wall clock.
func (p *pace) answered(node id.Node, r report, took time.Duration, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.nodes[node]
	if m == nil {
		m = &measured{}
		p.nodes[node] = m
	}
	m.roundTrip.add(took)
	m.write, m.silent = time.Duration(min(r.write, maxWrite))*time.Microsecond, false
	m.saysWrite = r.process != 0
	if r.wall != 0 {
		m.clock.add(time.UnixMilli(r.wall).Sub(now.Add(-took / 2)))
	}
}

// asked records which of the other nodes have not answered, and forgets all that were not asked.
func (p *pace) asked(nodes []id.Node, reports []*report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.nodes, func(node id.Node, _ *measured) bool { return !slices.Contains(nodes, node) })
	for i, node := range nodes {
		if m := p.nodes[node]; m != nil {
			m.silent = reports[i] == nil
		}
	}
}

// decide sets the time-outs for a cluster with these voters. This node's own disk always counts.
// Otherwise a slow candidate would begin its next election before it has stored its own vote.
func (p *pace) decide(self id.Node, voters []id.Node) {
	step := p.write()
	if last, ok := p.lastOfMajority(self, voters); ok {
		p.mu.Lock()
		step = max(step, p.nodes[last].delay())
		p.mu.Unlock()
	}
	d := min(electionSteps*step, longestElection)
	if d <= fastTimeout {
		d = 0
	}
	p.election.Store(int64(d))
}

// delay returns how long a node takes to store something that another one sends.
// The way to the node is as long as the fastest message says: the others met a new connection, a
// cut or a busy process.
func (m *measured) delay() time.Duration { return m.roundTrip.least() + m.write }

// rank is delay, with the nodes last that do not answer.
func (m *measured) rank() time.Duration {
	if m.silent {
		return m.delay() + time.Hour
	}
	return m.delay()
}

// lastOfMajority returns the slowest of the other voters that this node needs for a majority
// with the fastest ones. ok is false if it needs none, or knows none.
func (p *pace) lastOfMajority(self id.Node, voters []id.Node) (last id.Node, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	needed, others := len(voters)/2+1, p.rankedLocked(self, voters)
	if slices.Contains(voters, self) {
		needed--
	}
	if needed <= 0 || len(others) == 0 {
		return "", false
	}
	return others[min(needed, len(others))-1], true
}

// rankedLocked returns the other voters that were measured, the fastest first.
func (p *pace) rankedLocked(self id.Node, voters []id.Node) []id.Node {
	others := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return v == self || p.nodes[v] == nil })
	slices.SortStableFunc(others, func(a, b id.Node) int { return cmp.Compare(p.nodes[a].rank(), p.nodes[b].rank()) })
	return others
}

// stretch returns a time limit that suits a fast cluster, or a longer one if this cluster is
// slow.
func (p *pace) stretch(limit time.Duration) time.Duration {
	return max(limit, time.Duration(p.election.Load()))
}

// contact returns how long a leader and its followers may hear nothing of each other. It is
// zero if the cluster is fast.
func (p *pace) contact() time.Duration { return time.Duration(p.election.Load()) / 2 }

// keepPace measures the other nodes, sets raft's time-outs, logs what is slow and whose clock is
// wrong, and ends the leadership of a slow disk, until ctx ends.
func (n *Node) keepPace(ctx context.Context) {
	var logged troubles
	slowLeader := false
	for ctx.Err() == nil {
		voters := n.voters()
		all := n.nodes(voters)
		asking, cancel := context.WithTimeout(ctx, measureTimeout)
		n.pace.asked(all, n.askAll(asking, all))
		cancel()
		n.pace.decide(n.config.Self, voters)
		n.setTimeouts()
		n.logTroubles(&logged, voters)
		slowLeader = n.leaveToFaster(voters, slowLeader)
		if _, _, known := n.leader(); known {
			pause(ctx, measureEvery)
		} else {
			pause(ctx, measureSoon)
		}
	}
}

// voters returns the voters in raft's newest configuration.
func (n *Node) voters() (voters []id.Node) {
	for _, s := range n.servers() {
		if s.Suffrage == raft.Voter {
			voters = append(voters, id.Node(s.ID))
		}
	}
	return voters
}

// nodes returns the voters and the other members in the state.
func (n *Node) nodes(voters []id.Node) []id.Node {
	all := slices.Clone(voters)
	for _, m := range n.machine.summary().members {
		if m.Role != member.Removed && !slices.Contains(all, m.ID) {
			all = append(all, m.ID)
		}
	}
	return all
}

// setTimeouts gives raft the time-outs that suit the cluster. A leader goes on sending
// heartbeats as often as in a fast cluster, because some followers may still have short
// time-outs.
func (n *Node) setTimeouts() {
	old := n.raft.ReloadableConfig()
	c := old
	c.HeartbeatTimeout, c.ElectionTimeout = n.fast.HeartbeatTimeout, n.pace.stretch(n.fast.ElectionTimeout)
	if n.raft.State() != raft.Leader {
		c.HeartbeatTimeout = max(c.HeartbeatTimeout, n.pace.contact())
	}
	if c == old {
		return
	}
	if err := n.raft.ReloadConfig(c); err != nil {
		n.log.Warn("raft's time-outs could not be changed", "why", err)
	}
}
