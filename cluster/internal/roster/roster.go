package roster

import (
	"maps"
	"slices"
	"sync"

	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

const maxQueuedUnknownPeers = 16 // max unknown peers waiting for a membership check

// Roster knows which keys belong to members. It is a transport.Roster. Its methods are safe for
// concurrent use.
type Roster struct {
	view          *view.View
	membersAtJoin []id.Node    // the members when this node joined
	unknownPeers  chan id.Node // queue of unknown peers for the Authorizer to check

	mu       sync.Mutex
	accepted map[id.Node]bool // peers that a member or the operator has vouched for
}

// New returns a Roster. joined lists the members from the join response, which a new node trusts until it has
// received the log.
func New(v *view.View, joined []id.Node) *Roster {
	return &Roster{view: v, membersAtJoin: joined, unknownPeers: make(chan id.Node, maxQueuedUnknownPeers), accepted: map[id.Node]bool{}}
}

// Knows implements transport.Roster.
func (r *Roster) Knows(nodeID string) bool {
	node := id.Node(nodeID)
	return r.view.IsMember(node) || r.isAccepted(node) || (slices.Contains(r.membersAtJoin, node) && !r.view.HasJoined())
}

// AbsentAt implements transport.Roster. It returns the applied index if the state has no record of the node, and zero
// otherwise.
func (r *Roster) AbsentAt(nodeID string) uint64 { return uint64(r.view.AbsentAt(id.Node(nodeID))) }

// IsFullyRemoved reports whether a node was removed and has also left the local raft configuration. Such a node may
// not connect.
func (r *Roster) IsFullyRemoved(nodeID string) bool {
	return r.view.Raft() != nil && r.view.IsRemoved(id.Node(nodeID)) && !r.view.IsServer(id.Node(nodeID))
}

// IsUnknownPeer reports whether a node must be refused for now because it is not known to be a member. If so, it
// queues the node for a membership check. A new node refuses no peers until it has received the entry that adds it,
// because it cannot know the members before that.
func (r *Roster) IsUnknownPeer(nodeID string) bool {
	node := id.Node(nodeID)
	if !r.view.HasJoined() || r.view.IsMember(node) || r.isAccepted(node) {
		return false
	}
	select {
	case r.unknownPeers <- node:
	default: // the queue is full, so the peer is checked when it retries
	}
	return true
}

// Accept allows an unknown peer to connect, because a member or the operator has vouched for it.
func (r *Roster) Accept(node id.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.accepted) < peer.MaxNodes {
		r.accepted[node] = true
	}
}

func (r *Roster) isAccepted(node id.Node) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.accepted[node]
}

// revokeAcceptance undoes Accept.
func (r *Roster) revokeAcceptance(node id.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.accepted, node)
}

// revokeAllAcceptances undoes Accept for all nodes, and returns them.
func (r *Roster) revokeAllAcceptances() []id.Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Sorted(maps.Keys(r.accepted))
	clear(r.accepted)
	return all
}
