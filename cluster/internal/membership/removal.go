package membership

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

const (
	removalCheckEvery = 500 * time.Millisecond
	selfRemovalChecks = 50 // consecutive checks after which this node assumes that its removal is committed; one second in total
	voteCheckEvery    = 20 * time.Millisecond
	unneededAfter     = 2 * time.Second // a removed node stops after this long without entries or vote requests
)

// RemovalWatcher tracks the removal of nodes from raft's configuration. Its methods are safe for concurrent use.
//
// A removed node stops serving users as soon as it has applied its removal. It keeps running raft for as long as it
// is a voter, because the other nodes may need its vote. In a two-voter cluster, for example, even committing the
// removal needs both nodes. Once the node has left raft's configuration, the other nodes refuse its connections.
type RemovalWatcher struct {
	env    *base.Env
	view   *view.View
	timing *timing.Timing
	peers  *peer.Peers
}

// NewRemovalWatcher returns a RemovalWatcher.
func NewRemovalWatcher(env *base.Env, v *view.View, t *timing.Timing, peers *peer.Peers) *RemovalWatcher {
	return &RemovalWatcher{env: env, view: v, timing: t, peers: peers}
}

// Run stops this node once it has been removed and is no longer needed for a quorum. That is the case when a member
// has rejected it as removed, and no node has sent it entries or requested its vote for 2 s. Run also returns when
// ctx ends.
func (r *RemovalWatcher) Run(ctx context.Context) {
	var voteWanted atomic.Int64 // when another node last requested this node's vote, on the boot clock
	o := raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RequestVoteRequest, raft.RequestPreVoteRequest:
			voteWanted.Store(int64(r.env.Clock.Boot()))
		}
		return false
	})
	r.view.Raft().RegisterObserver(o)
	defer r.view.Raft().DeregisterObserver(o)
	select {
	case <-r.env.Removed.Done():
	case <-ctx.Done():
		return
	}
	r.env.Log.Warn("this node was removed from the cluster: it serves no users any more, and stops when the other nodes no longer need its vote")
	ticker := time.NewTicker(removalCheckEvery)
	defer ticker.Stop()
	for {
		r.contactServers(ctx)
		wanted := r.env.Clock.Boot() - time.Duration(voteWanted.Load())
		if r.peers.WasRejectedAsRemoved() && !r.view.IsLeader() && wanted > unneededAfter && time.Since(r.view.Raft().LastContact()) > unneededAfter {
			r.env.Halt(base.ErrRemoved)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// contactServers calls the other servers to find out whether they reject this node as removed.
func (r *RemovalWatcher) contactServers(ctx context.Context) {
	ctx, cancel := r.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	var servers []id.Node
	for _, s := range r.view.Servers() {
		servers = append(servers, id.Node(s.ID))
	}
	r.peers.Reports(ctx, servers)
}

// AwaitVoterRemoval waits until raft has committed a configuration in which the node is not a voter. See
// cluster.Node.AwaitNoVote.
func (r *RemovalWatcher) AwaitVoterRemoval(ctx context.Context, node id.Node) error {
	ticker := time.NewTicker(voteCheckEvery)
	defer ticker.Stop()
	checks, newest := 0, uint64(0) // number of consecutive checks in which the node was not a voter, and the last log index at the second such check
	for {
		checks++
		if r.hasVote(node) {
			checks = 0
		}
		switch self := node == r.env.Self && r.view.IsRemoved(node); {
		case self && checks >= selfRemovalChecks:
			return nil // a member has rejected this node, and the others have had time to commit the removal
		case self || checks == 0:
		case checks == 2: // not the first check, because raft publishes a new configuration just before it updates LastIndex
			newest = r.view.Raft().LastIndex()
		}
		// This node may see the new configuration before the configuration is committed. A commit index that has
		// reached the recorded last log index proves that the configuration is committed.
		if checks >= 2 && newest > 0 && r.view.Raft().CommitIndex() >= newest {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// hasVote reports whether a node is a voter in this node's latest configuration. A removed node never receives the
// configuration that excludes it, so it considers itself a voter until a member rejects its connections.
func (r *RemovalWatcher) hasVote(node id.Node) bool {
	if node == r.env.Self && r.view.IsRemoved(node) {
		return !r.peers.WasRejectedAsRemoved()
	}
	return r.view.HasVote(node)
}
