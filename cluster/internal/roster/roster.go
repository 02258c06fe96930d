package roster

import (
	"maps"
	"slices"
	"sync"

	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

const maxStrangers = 16 // that wait to be asked about

// Roster knows which keys belong to members. It is a transport.Roster. Its methods are safe for
// concurrent use.
type Roster struct {
	view   *view.View
	joined []id.Node    // the members when this node joined
	ask    chan id.Node // strangers for the Gate

	mu       sync.Mutex
	accepted map[id.Node]bool // strangers that are members, as another member has said
}

// New returns a Roster. A new node trusts the members from its join until it has received the log.
func New(v *view.View, joined []id.Node) *Roster {
	return &Roster{view: v, joined: joined, ask: make(chan id.Node, maxStrangers), accepted: map[id.Node]bool{}}
}

// Knows implements transport.Roster.
func (r *Roster) Knows(nodeID string) bool {
	node := id.Node(nodeID)
	return r.view.IsMember(node) || r.isAccepted(node) || (slices.Contains(r.joined, node) && !r.view.HasJoined())
}

// AbsentAt implements transport.Roster. The version is the applied index.
func (r *Roster) AbsentAt(nodeID string) uint64 { return uint64(r.view.AbsentAt(id.Node(nodeID))) }

// IsShutOut reports whether a node gets no connection: it was removed, and raft's configuration here
// does not have it.
func (r *Roster) IsShutOut(nodeID string) bool {
	return r.view.Raft() != nil && r.view.IsRemoved(id.Node(nodeID)) && !r.view.IsServer(id.Node(nodeID))
}

// IsStranger reports whether to refuse a node for now. A new node refuses none until it has
// received the entry with itself, because it cannot know the members before.
func (r *Roster) IsStranger(nodeID string) bool {
	node := id.Node(nodeID)
	if !r.view.HasJoined() || r.view.IsMember(node) || r.isAccepted(node) {
		return false
	}
	select {
	case r.ask <- node:
	default: // it is asked about at its next try
	}
	return true
}

// Accept records that a stranger is a member, as another member or the operator has said.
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

// forget undoes Accept.
func (r *Roster) forget(node id.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.accepted, node)
}

// forgetAll undoes Accept for all nodes, and returns them.
func (r *Roster) forgetAll() []id.Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Sorted(maps.Keys(r.accepted))
	clear(r.accepted)
	return all
}
