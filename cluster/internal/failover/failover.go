package failover

import (
	"context"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

// probeTimeout limits each probe of the leader and each poll of the voters.
const probeTimeout = 100 * time.Millisecond

// Watcher detects a failed leader and starts an early election. Its methods are safe for concurrent use.
type Watcher struct {
	env    *base.Env
	view   *view.View
	timing *timing.Timing
	peers  *peer.Peers
	trans  *raftguard.Transport

	leaderChanged  base.Signal
	campaigns      atomic.Int64
	challengedTerm atomic.Uint64 // term of the last leader that this node campaigned against
}

// New returns a Watcher and registers it as the handler of peer.MsgSuspect.
func New(env *base.Env, v *view.View, t *timing.Timing, peers *peer.Peers, trans *raftguard.Transport) *Watcher {
	w := &Watcher{env: env, view: v, timing: t, peers: peers, trans: trans, leaderChanged: base.NewSignal()}
	peers.Handle(peer.MsgSuspect, w.serveLeaderAssessment)
	return w
}

// serveLeaderAssessment responds to peer.MsgSuspect with this node's assessment of the leader.
func (w *Watcher) serveLeaderAssessment(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
	term, _ := binary.Uvarint(payload) // a malformed payload yields term zero, which is treated as a past term
	// Raft exposes a new term only after persisting it. Until then, only challengedTerm shows that this node has
	// started an election.
	electionStarted := func() bool { return w.view.Term() > term || w.challengedTerm.Load() == term }
	var own leaderAssessment
	if !electionStarted() { // during an election, assessLeader would wait for the disk and the response would be too late
		own, _ = w.assessLeader(ctx, term)
	}
	own.electionStarted = electionStarted()
	return peer.Encode(&own), nil
}

// CampaignCount returns how many elections this node has started before raft's timeout.
func (w *Watcher) CampaignCount() int64 { return w.campaigns.Load() }

// OnLeaderChanged makes Run continue if this node has lost its leadership. It does not block.
func (w *Watcher) OnLeaderChanged() { w.leaderChanged.Notify() }

// Run monitors the leader until ctx ends. Raft must have started.
func (w *Watcher) Run(ctx context.Context) {
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
		case <-w.trans.Disconnected():
		}
		delay := w.maybeCampaign(ctx)
		w.waitWhileLeading(ctx)
		next.Reset(delay)
	}
}

// waitWhileLeading returns when this node is not the leader, or when ctx ends.
func (w *Watcher) waitWhileLeading(ctx context.Context) {
	for ctx.Err() == nil {
		if _, self, _ := w.view.Leader(); !self {
			return
		}
		select {
		case <-ctx.Done():
		case <-w.leaderChanged:
		}
	}
}

// maybeCampaign starts an election if a majority suspects the leader and this node is the best candidate. It returns
// the delay until the next check. The delay is short while this node suspects the leader, because the other voters
// may detect the failure a moment later. The retries stop when raft's own timeout makes this node a candidate.
func (w *Watcher) maybeCampaign(ctx context.Context) time.Duration {
	term := w.view.Term()
	leader, self, known := w.view.Leader()
	if !known || self || !w.view.HasVote(w.env.Self) {
		return timing.FastTimeout // raft's timeout may be much longer now than under the next leader
	}
	lastContact := w.view.Raft().LastContact()
	own, reason := w.assessLeader(ctx, term)
	if !own.suspects {
		return max(w.heartbeatTimeout()-time.Since(w.view.Raft().LastContact()), base.RetryInterval)
	}
	voters := w.view.Voters()
	if !shouldCampaign(own, w.pollVoters(ctx, voters, leader, term), len(voters)) {
		return base.RetryInterval
	}
	name := w.view.NameOf(leader)
	due := func() bool {
		if !w.isFollowerInTerm(term) || !w.view.Raft().LastContact().Equal(lastContact) {
			return false
		}
		w.challengedTerm.Store(term)
		return true
	}
	if w.trans.Campaign(ctx, due) {
		w.campaigns.Add(1)
		w.env.Log.Warn("a majority has lost the leader, so this node stands for election", "leader", name, "why", reason)
	}
	return base.RetryInterval
}

// pollVoters returns the other voters' assessments of the leader of the given term. A voter that does not answer
// counts as not suspecting the leader. Once a majority has responded, the remaining voters get only about as much
// extra time as the majority needed, so that a dead voter causes little delay.
func (w *Watcher) pollVoters(ctx context.Context, voters []id.Node, leader id.Node, term uint64) []leaderAssessment {
	ctx, cancel := w.timing.WithTimeout(ctx, probeTimeout)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return v == leader || v == w.env.Self })
	began := time.Now()
	var answers atomic.Int64
	return base.ParallelMap(others, func(voter id.Node) leaderAssessment {
		o := leaderAssessment{voter: voter}
		answer, err := w.peers.Call(ctx, voter, peer.MsgSuspect, binary.AppendUvarint(nil, term))
		if err != nil || peer.Decode(answer, &o) != nil {
			return leaderAssessment{}
		}
		if answers.Add(1) == int64(len(voters)/2) {
			time.AfterFunc(time.Since(began)+base.RetryInterval, cancel)
		}
		return o
	})
}

// assessLeader returns this node's assessment of the leader of the given term. If this node suspects the leader, it
// also returns the reason.
func (w *Watcher) assessLeader(ctx context.Context, term uint64) (own leaderAssessment, reason string) {
	r := w.view.Raft()
	if r == nil || term == 0 || w.view.Term() != term || w.view.IsLeader() {
		return leaderAssessment{}, ""
	}
	switch {
	case w.isLeaderSilent(ctx):
		reason = "it is silent"
	case w.hasLeaderExited(ctx):
		reason = "it takes no connections"
	default:
		return leaderAssessment{}, ""
	}
	own = leaderAssessment{suspects: true, voter: w.env.Self, fitness: w.localFitness(term)}
	own.logTerm, own.logIndex = raftguard.LastEntry(r)
	return own, reason
}

// isLeaderSilent reports whether raft has not heard from a leader for one heartbeat timeout. Raft updates its
// last-contact time only after it has stored the leader's entries, so a slow local disk can make a healthy leader
// look silent. Time spent waiting for the disk therefore does not count.
func (w *Watcher) isLeaderSilent(ctx context.Context) bool {
	silent := func() bool { return time.Since(w.view.Raft().LastContact()) >= w.heartbeatTimeout() }
	if !silent() {
		return false
	}
	ctx, cancel := w.timing.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return w.trans.WaitForCurrentRPC(ctx) && silent()
}

// hasLeaderExited reports whether the leader has no connection to this node and refuses a new connection. Any quick
// dial failure counts, because a proxy in front of a dead process accepts the connection and then closes it.
func (w *Watcher) hasLeaderExited(ctx context.Context) bool {
	leader, _, known := w.view.Leader()
	if !known || w.trans.IsConnected(leader) {
		return false
	}
	ctx, cancel := w.timing.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := w.peers.DialAt(ctx, peer.Proto, w.peers.Address(leader), leader)
	if err == nil {
		_ = conn.Close()
		return false
	}
	deadline, _ := ctx.Deadline() // a dial can time out a moment before ctx does
	return ctx.Err() == nil && time.Now().Before(deadline) && w.trans.WaitForCurrentRPC(ctx)
}

func (w *Watcher) localFitness(term uint64) candidateFitness {
	switch _, votes := w.view.VoterAddress(w.env.Self); {
	case !votes || !w.isFollowerInTerm(term) || !w.trans.MayLead() || w.env.IsStopping():
		return unfit
	case w.timing.WriteLatency() >= timing.SlowThreshold:
		return slow
	}
	return fit
}

// isFollowerInTerm reports whether raft is a follower in the given term. A node that is already a candidate must not
// be told to campaign, because it would neither restart its election nor yield to the winner of its term.
func (w *Watcher) isFollowerInTerm(term uint64) bool {
	return w.view.Raft().State() == raft.Follower && w.view.Term() == term
}

// heartbeatTimeout returns raft's current heartbeat timeout, which is longer in a slow cluster.
func (w *Watcher) heartbeatTimeout() time.Duration {
	return w.view.Raft().ReloadableConfig().HeartbeatTimeout
}
