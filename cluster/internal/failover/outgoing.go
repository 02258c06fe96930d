package failover

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

// outgoingPatience is how long an outgoing voter leaves the election to the voters that stay.
const outgoingPatience = time.Second

// RunAsOutgoingVoter makes this node stand for election if it has lost its vote and blocks the others, until ctx
// ends. Raft must have started.
//
// The leader may die when only this node has the entry that takes its vote away. The others still need that vote,
// and do not get it, because their logs are shorter. So the node must stand (Raft thesis, section 4.2.2), which
// raft v1.7.3 does not let it. Raft does not count the node's own vote, and steps down when the entry is committed.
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
			due := func() bool { return w.follows(term) && w.blocks(o.Data.(raft.RequestPreVoteRequest)) }
			if due() && w.majorityHasNoLeader(ctx) && w.trans.Campaign(ctx, due) {
				w.env.Log.Warn("this node stands for election without a vote, because the others lack the entry that has taken it away")
			}
		}
	}
}

// blocks reports whether this node has no vote, has long heard no leader, and has a newer log than a candidate.
func (w *Watcher) blocks(candidate raft.RequestPreVoteRequest) bool {
	r := w.view.Raft()
	if w.view.HasVote(w.env.Self) || time.Since(r.LastContact()) < w.timing.Stretch(outgoingPatience) {
		return false
	}
	term, index := lastEntry(r)
	own := opinion{logTerm: term, logIndex: index}
	return compareLogs(own, opinion{logTerm: candidate.LastLogTerm, logIndex: candidate.LastLogIndex}) > 0
}

// majorityHasNoLeader takes the place of a pre-vote. It asks for reports, which a removed node gets too.
func (w *Watcher) majorityHasNoLeader(ctx context.Context) bool {
	ctx, cancel := w.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	voters := w.view.Voters()
	return base.Agree(ctx, voters, len(voters)/2+1, func(ctx context.Context, voter id.Node) bool {
		report, err := w.peers.Report(ctx, voter)
		return err == nil && report.Leader == ""
	})
}
