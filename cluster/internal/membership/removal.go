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
	settledLooks      = 50 // with one every voteCheckEvery, a second
	voteCheckEvery    = 20 * time.Millisecond
	unneededAfter     = 2 * time.Second // how long no other node has needed a removed node's part in raft
)

// Removal follows the removal of nodes. Its methods are safe for concurrent use.
//
// A removed node serves no users from the moment it has applied its removal. It stays in
// raft as long as raft counts its vote, because the others may need it for any decision,
// including its own removal: with two voters, one alone decides nothing. When raft's
// configuration no longer has the node, the others refuse its connections.
type Removal struct {
	env    *base.Env
	view   *view.View
	timing *timing.Timing
	peers  *peer.Peers
}

// NewRemoval returns a Removal.
func NewRemoval(env *base.Env, v *view.View, t *timing.Timing, peers *peer.Peers) *Removal {
	return &Removal{env: env, view: v, timing: t, peers: peers}
}

// Run stops a removed node when no majority needs it any more. That is when a member has shut it out,
// and for 2 s no node has sent it entries or asked for its vote. Run returns when ctx ends.
func (r *Removal) Run(ctx context.Context) {
	var voteWanted atomic.Int64 // boot clock when another node last asked for this node's vote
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
	look := time.NewTicker(removalCheckEvery)
	defer look.Stop()
	for {
		r.contactServers(ctx)
		wanted := r.env.Clock.Boot() - time.Duration(voteWanted.Load())
		if r.peers.IsShutOut() && !r.view.Leads() && wanted > unneededAfter && time.Since(r.view.Raft().LastContact()) > unneededAfter {
			r.env.Halt(base.ErrRemoved)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
}

// contactServers calls the other servers, so that this node learns whether they shut it out.
func (r *Removal) contactServers(ctx context.Context) {
	ctx, cancel := r.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	var servers []id.Node
	for _, s := range r.view.Servers() {
		servers = append(servers, id.Node(s.ID))
	}
	r.peers.Reports(ctx, servers)
}

// AwaitNoVote waits for a committed configuration in which a node has no vote. See
// cluster.Node.AwaitNoVote.
func (r *Removal) AwaitNoVote(ctx context.Context, node id.Node) error {
	look := time.NewTicker(voteCheckEvery)
	defer look.Stop()
	looks, newest := 0, uint64(0) // looks in a row that showed no vote, and the newest entry at the second
	for {
		looks++
		if r.hasVote(node) {
			looks = 0
		}
		switch self := node == r.env.Self && r.view.IsRemoved(node); {
		case self && looks >= settledLooks:
			return nil // one member has shut it out, and the others had time to commit that
		case self || looks == 0:
		case looks == 2: // not 1: raft shows a new configuration just before it counts its entry
			newest = r.view.Raft().LastIndex()
		}
		// This node may have the new configuration before it is committed. Once the newest
		// entry is committed, the configuration is as well.
		if looks >= 2 && newest > 0 && r.view.Raft().CommitIndex() >= newest {
			return nil
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// hasVote reports whether a node is a voter in the newest configuration that this node
// has. A removed node does not receive the configuration without it, and learns of it when
// a member shuts it out.
func (r *Removal) hasVote(node id.Node) bool {
	if node == r.env.Self && r.view.IsRemoved(node) {
		return !r.peers.IsShutOut()
	}
	return r.view.HasVote(node)
}
