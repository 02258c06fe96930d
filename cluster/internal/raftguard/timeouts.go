package raftguard

import (
	"context"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
)

// electionBackoff holds the shortest timeout by the number of terms without a leader. The last value also applies to
// more terms. The measured latency ignores writes that stall, and an election needs a write on each voter, so it
// could otherwise time out again and again. On even disks, only an election that fails pays for this. A candidate lags
// by one step, because raft reads its timeout before it begins a term.
var electionBackoff = []time.Duration{0, time.Second, 2 * time.Second, 4 * time.Second}

// termPollInterval is how often a node without a leader checks its term, because raft does not announce a new one.
const termPollInterval = 100 * time.Millisecond

// TimeoutTuner adapts raft's timeouts to the measured latency of the cluster, and to elections that fail.
type TimeoutTuner struct {
	raft    *raft.Raft
	initial raft.ReloadableConfig // raft's settings at startup, which suit a fast cluster
	timing  *timing.Timing
	log     hclog.Logger
	wake    base.Signal
}

// NewTimeoutTuner returns a TimeoutTuner for a raft instance that has just started.
func NewTimeoutTuner(r *raft.Raft, t *timing.Timing, log hclog.Logger) *TimeoutTuner {
	return &TimeoutTuner{raft: r, initial: r.ReloadableConfig(), timing: t, log: log, wake: base.NewSignal()}
}

// Wake must be called when the leader or the measurements have changed. It does not block.
func (t *TimeoutTuner) Wake() { t.wake.Notify() }

// Run adjusts raft's timeouts until ctx ends.
func (t *TimeoutTuner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var poll <-chan time.Time
		if t.hasLeader() {
			t.update(0)
		} else {
			t.update(electionBackoff[min(t.leaderlessTerms(), uint64(len(electionBackoff)-1))])
			poll = time.After(termPollInterval)
		}
		select {
		case <-ctx.Done():
		case <-t.wake:
		case <-poll:
		}
	}
}

// hasLeader reports whether this node leads or follows a leader. A candidate may still remember an old leader.
func (t *TimeoutTuner) hasLeader() bool {
	leader, _ := t.raft.LeaderWithID()
	return leader != "" && t.raft.State() != raft.Candidate
}

// leaderlessTerms returns how many terms have begun since this node's last entry, including the current one. Each
// leader begins its term with an entry, so none of these terms had a leader that replicated to this node.
func (t *TimeoutTuner) leaderlessTerms() uint64 {
	led, _ := LastEntry(t.raft)
	return max(t.raft.CurrentTerm(), led) - led
}

// update sets raft's timeouts to what the measured latency needs, and to at least backoff. A leader continues to send
// heartbeats as often as in a fast cluster, because a follower has short timeouts until it has measured the cluster
// itself.
func (t *TimeoutTuner) update(backoff time.Duration) {
	old := t.raft.ReloadableConfig()
	c := old
	c.HeartbeatTimeout = t.initial.HeartbeatTimeout
	if t.raft.State() != raft.Leader {
		c.HeartbeatTimeout = max(c.HeartbeatTimeout, t.timing.ContactTimeout(), backoff)
	}
	c.ElectionTimeout = max(t.initial.ElectionTimeout, t.timing.VotingTimeout(), c.HeartbeatTimeout) // raft requires the last
	if c == old {
		return
	}
	if err := t.raft.ReloadConfig(c); err != nil {
		t.log.Warn("raft's time-outs could not be changed", "why", err)
	}
}

// LastEntry returns the term and index of the last entry in raft's log or snapshot. It uses Stats because that is the
// only way to get the term without reading the disk.
func LastEntry(r *raft.Raft) (term, index uint64) {
	stats := r.Stats()
	number := func(key string) uint64 {
		n, _ := strconv.ParseUint(stats[key], 10, 64)
		return n
	}
	if number("last_log_index") >= number("last_snapshot_index") {
		return number("last_log_term"), number("last_log_index")
	}
	return number("last_snapshot_term"), number("last_snapshot_index")
}
