package timing

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"moniker/fsm/id"
)

// Thresholds.
const (
	FastTimeout = 300 * time.Millisecond // how long followers of a fast cluster wait for a heartbeat, and candidates for votes
	SlowStep    = 100 * time.Millisecond // a write or a round trip that takes longer is slow

	electionSteps = 8 // round trips and writes that an election may take: new connections, two terms and two votes
	maxElection   = 10 * time.Second
	muchFaster    = 4 // how many times faster than the leader's disk a majority must be for a handover
)

// Timing has the measurements of one node. Its methods are safe for concurrent use.
type Timing struct {
	election atomic.Int64 // how long an election may take, a time.Duration; zero if the cluster is fast

	mu     sync.Mutex
	writes recent // of this node
	nodes  map[id.Node]*measured
}

// measured is what a node knows of the speed and the clock of another.
type measured struct {
	roundTrip    recent
	clock        recent        // how far its wall clock is ahead of this node's; empty if it does not say
	write        time.Duration // typical time of a write to its disk; zero if it does not say
	silent       bool          // it did not answer the last time
	reportsWrite bool          // release 0.1.0 does not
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

// New returns the Timing of a fast cluster.
func New() *Timing { return &Timing{nodes: map[id.Node]*measured{}} }

// Wrote records how long a write to this node's disk took.
func (t *Timing) Wrote(took time.Duration) {
	t.mu.Lock()
	t.writes.add(took)
	t.mu.Unlock()
}

// Write returns the typical time of a write to this node's disk.
func (t *Timing) Write() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writes.typical()
}

// Answer is what one answer of another node shows.
type Answer struct {
	RoundTrip    time.Duration
	Write        time.Duration // typical time of a write to its disk; zero if it does not say
	ReportsWrite bool          // release 0.1.0 does not
	Ahead        time.Duration // how far its wall clock is ahead of this node's, if ReportsClock
	ReportsClock bool
}

// Answered records an answer of another node.
func (t *Timing) Answered(node id.Node, a Answer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.nodes[node]
	if m == nil {
		m = &measured{}
		t.nodes[node] = m
	}
	m.roundTrip.add(a.RoundTrip)
	m.write = a.Write
	m.reportsWrite = a.ReportsWrite
	m.silent = false
	if a.ReportsClock {
		m.clock.add(a.Ahead)
	}
}

// Asked records which nodes have answered a round of questions, and forgets all that were not asked.
func (t *Timing) Asked(answered map[id.Node]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for node, m := range t.nodes {
		if did, asked := answered[node]; asked {
			m.silent = !did
		} else {
			delete(t.nodes, node)
		}
	}
}

// Decide sets the time-outs for a cluster with these voters. This node's own disk always counts.
// Otherwise a slow candidate would begin its next election before it has stored its own vote.
func (t *Timing) Decide(self id.Node, voters []id.Node) {
	step := t.Write()
	if last, ok := t.LastOfMajority(self, voters); ok {
		t.mu.Lock()
		step = max(step, t.nodes[last].delay())
		t.mu.Unlock()
	}
	d := min(electionSteps*step, maxElection)
	if d <= FastTimeout {
		d = 0
	}
	t.election.Store(int64(d))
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

// LastOfMajority returns the slowest of the other voters that this node needs for a majority
// with the fastest ones. ok is false if it needs none, or knows none.
func (t *Timing) LastOfMajority(self id.Node, voters []id.Node) (last id.Node, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	needed, others := len(voters)/2+1, t.rankedLocked(self, voters)
	if slices.Contains(voters, self) {
		needed--
	}
	if needed <= 0 || len(others) == 0 {
		return "", false
	}
	return others[min(needed, len(others))-1], true
}

// rankedLocked returns the other voters that were measured, the fastest first.
func (t *Timing) rankedLocked(self id.Node, voters []id.Node) []id.Node {
	others := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return v == self || t.nodes[v] == nil })
	slices.SortStableFunc(others, func(a, b id.Node) int { return cmp.Compare(t.nodes[a].rank(), t.nodes[b].rank()) })
	return others
}

// Stretch returns a time limit that suits a fast cluster, or a longer one if this cluster is
// slow.
func (t *Timing) Stretch(limit time.Duration) time.Duration {
	return max(limit, time.Duration(t.election.Load()))
}

// Contact returns how long a leader and its followers may hear nothing of each other. It is
// zero if the cluster is fast.
func (t *Timing) Contact() time.Duration { return time.Duration(t.election.Load()) / 2 }

// Of returns what is typical of another node.
func (t *Timing) Of(node id.Node) (roundTrip, write time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.nodes[node]
	if m == nil {
		return 0, 0
	}
	return m.roundTrip.least(), m.write
}

// Within returns ctx with the time limit that Stretch gives.
func (t *Timing) Within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, t.Stretch(limit))
}

// FasterMajority returns the fastest of the other voters, if this node's disk is slow and a
// majority without this node is much faster.
func (t *Timing) FasterMajority(self id.Node, voters []id.Node) (fastest id.Node, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := t.writes.typical()
	others := t.rankedLocked(self, voters)
	last := len(voters) / 2
	others = slices.DeleteFunc(others, func(v id.Node) bool { return !t.nodes[v].reportsWrite })
	if own < SlowStep || len(others) <= last || muchFaster*t.nodes[others[last]].rank() > own {
		return "", false
	}
	return others[0], true
}
