package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

const (
	maxStrangers  = 16                     // that wait to be asked about
	strangerPause = 100 * time.Millisecond // after a question that no member answered with yes
)

// strangers has nodes that show a certificate of the cluster, but are no members as far as
// this node knows.
//
// A certificate is not enough, because removed voters still have the CA's key and could
// sign one for any key. But a node that lags behind does not know new members yet, and one
// of them may be its leader. So it refuses a stranger for now, asks the members that it
// knows whether the stranger is one, and accepts it at its next try if one says yes.
type strangers struct {
	ask chan id.Node

	mu      sync.Mutex
	members map[id.Node]bool // strangers that are members, as another member has said
}

func newStrangers() *strangers {
	return &strangers{ask: make(chan id.Node, maxStrangers), members: map[id.Node]bool{}}
}

// accept notes that a stranger is a member, as another member or the operator has said.
func (s *strangers) accept(node id.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.members) < maxPlaces {
		s.members[node] = true
	}
}

// forget removes nodes that were removed from the cluster.
func (s *strangers) forget(removed []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, node := range removed {
		delete(s.members, id.Node(node))
	}
}

// forgetAll removes all nodes and returns them. Those that are members are asked about again.
func (s *strangers) forgetAll() []id.Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Sorted(maps.Keys(s.members))
	clear(s.members)
	return all
}

func (s *strangers) accepted(node id.Node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.members[node]
}

// roster tells the port which keys belong to members.
type roster struct{ node *Node }

// Knows implements transport.Roster.
func (r roster) Knows(peer string) bool {
	n, node := r.node, id.Node(peer)
	return n.isMember(node) || n.strangers.accepted(node) || slices.Contains(n.config.Members, node) && !n.hasJoined()
}

// AbsentAt implements transport.Roster. The version is the applied index.
func (r roster) AbsentAt(peer string) uint64 {
	sum := r.node.machine.summary()
	if _, known := sum.member(id.Node(peer)); known {
		return 0
	}
	return uint64(sum.applied)
}

// member returns a node from this node's state, even if it was removed.
func (n *Node) member(node id.Node) (member.Member, bool) { return n.machine.summary().member(node) }

// hasJoined reports whether this node has received the entry with itself.
func (n *Node) hasJoined() bool {
	_, known := n.member(n.config.Self)
	return known || n.isServer(n.config.Self)
}

// isMember reports whether this node's state or raft's newest configuration here has a node
// as a member. raft's configuration may have members that the state does not have yet.
func (n *Node) isMember(node id.Node) bool {
	m, known := n.member(node)
	return known && m.Role != member.Removed || n.isServer(node)
}

// servers returns raft's newest configuration here.
func (n *Node) servers() []raft.Server {
	r := n.startedRaft.Load()
	if r == nil {
		return nil
	}
	return r.GetConfiguration().Configuration().Servers
}

// isServer reports whether raft's newest configuration here has a node.
func (n *Node) isServer(node id.Node) bool {
	return slices.ContainsFunc(n.servers(), func(s raft.Server) bool { return s.ID == raft.ServerID(node) })
}

// isStranger reports whether to refuse a node for now. A new node refuses none until it has
// received the entry with itself, because it cannot know the members before.
func (n *Node) isStranger(peer string) bool {
	node := id.Node(peer)
	if !n.hasJoined() || n.isMember(node) || n.strangers.accepted(node) {
		return false
	}
	select {
	case n.strangers.ask <- node:
	default: // it is asked about at its next try
	}
	return true
}

// dropStrangers closes the connections of strangers. It is called when this node's state
// has itself for the first time, or was replaced by a snapshot.
func (n *Node) dropStrangers() {
	if n.startedRaft.Load() == nil {
		return
	}
	for _, peer := range n.port.Peers() {
		if n.isStranger(peer) {
			n.port.Drop(peer)
		}
	}
}

// recheckStrangers stops accepting nodes on the word of others. A node that lagged behind may
// have accepted one that the cluster has forgotten since, and would never see its removal.
func (n *Node) recheckStrangers() {
	for _, node := range n.strangers.forgetAll() { // not all peers, because some may be joining
		if n.isStranger(string(node)) {
			n.port.Drop(string(node))
		}
	}
}

// askAboutStrangers asks the members about strangers, one after the other, until ctx ends.
func (n *Node) askAboutStrangers(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case node := <-n.strangers.ask:
			if n.isMember(node) {
				continue
			}
			if !n.askMembers(ctx, node) {
				pause(ctx, strangerPause)
				continue
			}
			n.strangers.accept(node)
		}
	}
}

// askMembers reports whether a member that this node knows says that a stranger is one too.
func (n *Node) askMembers(ctx context.Context, stranger id.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(askTimeout))
	defer cancel()
	members := map[id.Node]bool{}
	for _, s := range n.servers() {
		members[id.Node(s.ID)] = true
	}
	for _, m := range n.machine.summary().members {
		if m.Role != member.Removed {
			members[m.ID] = true
		}
	}
	delete(members, n.config.Self)
	answers := make(chan bool, len(members))
	for m := range members {
		go func() { answers <- n.askMember(ctx, m, stranger) }()
	}
	yes := false
	for range members {
		if <-answers {
			yes = true
			cancel() // the others need not answer
		}
	}
	return yes
}

// askMember asks one member about a stranger. A node of release 0.1.0 does not know the
// question, but its report names the leader, which is a member.
func (n *Node) askMember(ctx context.Context, member, stranger id.Node) bool {
	addr := n.address(member)
	if addr == "" {
		return false
	}
	answer, err := n.peers.get(member, addr, false).Call(ctx, msgMember, []byte(stranger))
	if errors.As(err, new(*transport.RemoteError)) {
		r, err := n.askReport(ctx, member)
		return err == nil && r.leader == stranger
	}
	return err == nil && len(answer) == 1 && answer[0] == 1
}

// serveMember answers msgMember.
func (n *Node) serveMember(node id.Node) []byte {
	if n.isMember(node) {
		return []byte{1}
	}
	return []byte{0}
}
