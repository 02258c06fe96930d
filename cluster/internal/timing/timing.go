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
	FastTimeout   = 300 * time.Millisecond // heartbeat and election timeout in a fast cluster
	SlowThreshold = 100 * time.Millisecond // a disk write or round trip that takes at least this long counts as slow

	electionSteps      = 8 // round trips and disk writes that an election may need, for new connections and for storing two terms, with a margin
	votingSteps        = 6 // those of the steps that come after the pre-vote
	maxElection        = 10 * time.Second
	minHandoverSpeedup = 4 // a leader hands over only if a majority is this many times faster than its own disk
)

// Timing holds one node's latency measurements and the timeouts derived from them. Its methods are safe for
// concurrent use.
type Timing struct {
	step atomic.Int64 // how long one of the electionSteps may take, a time.Duration

	mu     sync.Mutex
	writes sampleWindow // recent write latencies of this node's disk
	nodes  map[id.Node]*peerStats
}

// peerStats holds the measured latency and clock offset of another node.
type peerStats struct {
	roundTrip    sampleWindow
	clockOffset  sampleWindow  // how far the peer's wall clock is ahead of this node's
	writeLatency time.Duration // the peer's typical disk write latency
	unresponsive bool          // the peer did not respond in the last round
}

// sampleWindow is a ring buffer of the most recent measurements of one quantity.
type sampleWindow struct {
	samples [9]time.Duration
	next    int
	count   int
}

func (w *sampleWindow) add(d time.Duration) {
	w.samples[w.next] = d
	w.next = (w.next + 1) % len(w.samples)
	w.count = min(w.count+1, len(w.samples))
}

// median returns the median sample, which is robust against a few outliers. It returns zero if there are no samples.
func (w *sampleWindow) median() time.Duration {
	if w.count == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(w.samples[:w.count]))
	return sorted[w.count/2]
}

// minimum returns the shortest measurement, or zero if nothing was measured.
func (w *sampleWindow) minimum() time.Duration {
	if w.count == 0 {
		return 0
	}
	return slices.Min(w.samples[:w.count])
}

// New returns a Timing that assumes a fast cluster until it has measurements.
func New() *Timing { return &Timing{nodes: map[id.Node]*peerStats{}} }

// RecordWrite records how long a write to this node's disk took.
func (t *Timing) RecordWrite(took time.Duration) {
	t.mu.Lock()
	t.writes.add(took)
	t.mu.Unlock()
}

// WriteLatency returns the typical time of a write to this node's disk.
func (t *Timing) WriteLatency() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writes.median()
}

// Sample holds the measurements taken from one response of another node.
type Sample struct {
	RoundTrip    time.Duration
	WriteLatency time.Duration // the peer's typical disk write latency
	ClockOffset  time.Duration // how far the peer's wall clock is ahead of this node's
}

// RecordSample records the measurements from one response of another node.
func (t *Timing) RecordSample(node id.Node, a Sample) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.nodes[node]
	if m == nil {
		m = &peerStats{}
		t.nodes[node] = m
	}
	m.roundTrip.add(a.RoundTrip)
	m.writeLatency = a.WriteLatency
	m.unresponsive = false
	m.clockOffset.add(a.ClockOffset)
}

// RecordRespondingNodes records which nodes responded in a measurement round. It discards the measurements of nodes
// that are not in the map.
func (t *Timing) RecordRespondingNodes(answered map[id.Node]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for node, m := range t.nodes {
		if did, asked := answered[node]; asked {
			m.unresponsive = !did
		} else {
			delete(t.nodes, node)
		}
	}
}

// UpdateTimeouts recomputes the timeouts for a cluster with the given voters. It always takes the local disk into
// account, because a slow candidate would otherwise start its next election before it has stored its term.
func (t *Timing) UpdateTimeouts(self id.Node, voters []id.Node) {
	step := t.WriteLatency()
	if last, ok := t.SlowestInQuorum(self, voters); ok {
		t.mu.Lock()
		step = max(step, t.nodes[last].replicationLatency())
		t.mu.Unlock()
	}
	t.step.Store(int64(step))
}

// durationOfSteps returns how long n steps of an election may take.
func (t *Timing) durationOfSteps(n int64) time.Duration {
	return min(time.Duration(n*t.step.Load()), maxElection)
}

// slowElection returns how long an election may take, or zero if the cluster is fast.
func (t *Timing) slowElection() time.Duration {
	if d := t.durationOfSteps(electionSteps); d > FastTimeout {
		return d
	}
	return 0
}

// replicationLatency estimates how long it takes to send an entry to the peer and have it stored. It uses the minimum
// round-trip time, because longer samples reflect connection setup, an outage or a busy process.
func (s *peerStats) replicationLatency() time.Duration { return s.roundTrip.minimum() + s.writeLatency }

// rankingLatency returns the latency by which peers are sorted. Unresponsive peers get a large penalty, so that they
// sort last.
func (s *peerStats) rankingLatency() time.Duration {
	if s.unresponsive {
		return s.replicationLatency() + time.Hour
	}
	return s.replicationLatency()
}

// SlowestInQuorum returns the voter that determines how quickly this node can reach a majority, which is the slowest
// peer in the fastest possible majority. ok is false if this node alone is a majority or has not measured any other
// voter.
func (t *Timing) SlowestInQuorum(self id.Node, voters []id.Node) (last id.Node, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	needed, others := len(voters)/2+1, t.votersByLatencyLocked(self, voters)
	if slices.Contains(voters, self) {
		needed--
	}
	if needed <= 0 || len(others) == 0 {
		return "", false
	}
	return others[min(needed, len(others))-1], true
}

// votersByLatencyLocked returns the other voters that were measured, the fastest first.
func (t *Timing) votersByLatencyLocked(self id.Node, voters []id.Node) []id.Node {
	others := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return v == self || t.nodes[v] == nil })
	slices.SortStableFunc(others, func(a, b id.Node) int { return cmp.Compare(t.nodes[a].rankingLatency(), t.nodes[b].rankingLatency()) })
	return others
}

// AdjustTimeout adapts a timeout that was chosen for a fast cluster. It returns limit unchanged, or a longer duration
// if the cluster is slow.
func (t *Timing) AdjustTimeout(limit time.Duration) time.Duration {
	return max(limit, t.slowElection())
}

// VotingTimeout returns how long a candidate must wait for its votes. Raft restarts its timer after the pre-vote. A
// longer timeout would delay the next attempt, because a candidate also waits this long if it is refused.
func (t *Timing) VotingTimeout() time.Duration {
	return max(FastTimeout, t.durationOfSteps(votingSteps))
}

// ContactTimeout returns how long a leader and its followers may go without hearing from each other. It returns zero
// if the cluster is fast.
func (t *Timing) ContactTimeout() time.Duration { return t.slowElection() / 2 }

// PeerLatency returns a peer's minimum recent round-trip time and its typical disk write latency.
func (t *Timing) PeerLatency(node id.Node) (roundTrip, write time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.nodes[node]
	if m == nil {
		return 0, 0
	}
	return m.roundTrip.minimum(), m.writeLatency
}

// WithTimeout returns a child of ctx that times out after limit, or later if the cluster is slow.
func (t *Timing) WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, t.AdjustTimeout(limit))
}

// FindFasterLeader returns the fastest other voter. ok is true only if this node's disk is slow and the other voters
// can form a much faster majority.
func (t *Timing) FindFasterLeader(self id.Node, voters []id.Node) (fastest id.Node, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := t.writes.median()
	others := t.votersByLatencyLocked(self, voters)
	last := len(voters) / 2
	if own < SlowThreshold || len(others) <= last || minHandoverSpeedup*t.nodes[others[last]].rankingLatency() > own {
		return "", false
	}
	return others[0], true
}
