package failover

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/raftguard"
	"moniker/fsm/id"
)

// outgoingVoterDelay is how long a demoted voter waits for the remaining voters to elect a leader before it campaigns
// itself.
const outgoingVoterDelay = time.Second

// RunAsOutgoingVoter starts an election whenever this node has been demoted but its newer log keeps the other nodes
// from electing a leader. It runs until ctx ends. Raft must have started.
//
// The leader may fail after replicating the demotion entry only to this node. The other nodes then still need this
// node's vote, but this node refuses to vote for them because their logs are shorter. This node must therefore
// campaign (Raft thesis, section 4.2.2), which raft v1.7.3 does not do on its own. The node's own vote does not
// count, and the node steps down once the demotion is committed.
func (w *Watcher) RunAsOutgoingVoter(ctx context.Context) {
	requests := make(chan raft.Observation, 16)
	observer := raft.NewObserver(requests, false, func(o *raft.Observation) bool {
		_, is := o.Data.(raft.RequestPreVoteRequest)
		return is
	})
	w.view.Raft().RegisterObserver(observer)
	defer w.view.Raft().DeregisterObserver(observer)
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-requests:
			term := w.view.Term()
			due := func() bool {
				return w.isFollowerInTerm(term) && w.isBlockingElection(o.Data.(raft.RequestPreVoteRequest))
			}
			if due() && w.majorityHasNoLeader(ctx) && w.trans.Campaign(ctx, due) {
				w.env.Log.Warn("this node stands for election without a vote, because the others lack the entry that has removed its vote")
			}
		}
	}
}

// isBlockingElection reports whether this node is a non-voter, has not heard from a leader for outgoingVoterDelay,
// and has a newer log than the candidate.
func (w *Watcher) isBlockingElection(candidate raft.RequestPreVoteRequest) bool {
	r := w.view.Raft()
	if w.view.HasVote(w.env.Self) || time.Since(r.LastContact()) < w.timing.AdjustTimeout(outgoingVoterDelay) {
		return false
	}
	term, index := raftguard.LastEntry(r)
	own := leaderAssessment{logTerm: term, logIndex: index}
	return compareLogs(own, leaderAssessment{logTerm: candidate.LastLogTerm, logIndex: candidate.LastLogIndex}) > 0
}

// majorityHasNoLeader reports whether a majority of the voters knows of no leader. This check takes the place of
// raft's pre-vote. It asks the voters for status reports, because they answer that request even from a removed node.
func (w *Watcher) majorityHasNoLeader(ctx context.Context) bool {
	ctx, cancel := w.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	voters := w.view.Voters()
	return base.AtLeastN(ctx, voters, len(voters)/2+1, func(ctx context.Context, voter id.Node) bool {
		report, err := w.peers.Report(ctx, voter)
		return err == nil && report.Leader == ""
	})
}
