package roster

import (
	"context"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/timing"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

const unknownPeerDelay = 100 * time.Millisecond // delay after asking about a peer that no member vouched for

// Authorizer asks the members about unknown peers, and closes connections that the Roster no longer allows.
type Authorizer struct {
	*Roster
	env    *base.Env
	timing *timing.Timing
	port   *transport.Port
	peers  *peer.Peers
}

// NewAuthorizer returns an Authorizer for the port and registers it as the handler of peer.MsgMember.
func NewAuthorizer(env *base.Env, r *Roster, t *timing.Timing, port *transport.Port, peers *peer.Peers) *Authorizer {
	a := &Authorizer{Roster: r, env: env, timing: t, port: port, peers: peers}
	port.SetRoster(r)
	peers.Handle(peer.MsgMember, a.serveMembershipQuery)
	return a
}

// DisconnectRemovedNodes closes the connections of removed nodes that have left raft's configuration, and sets
// env.Removed if this node was removed. It must be called when the members or raft's configuration change. It does
// not block.
func (a *Authorizer) DisconnectRemovedNodes() {
	for _, m := range a.view.Members() {
		if m.Role != member.Removed {
			continue
		}
		a.revokeAcceptance(m.ID)
		if m.ID == a.env.Self {
			a.env.Removed.Set()
		} else if a.IsFullyRemoved(string(m.ID)) {
			a.port.Drop(string(m.ID))
			a.peers.Forget(m.ID)
		}
	}
}

// DisconnectUnknownPeers closes the connections of peers that are not known to be members. It must be called when
// this node first appears in the state, and after a snapshot restore. It does not block.
func (a *Authorizer) DisconnectUnknownPeers() {
	if a.view.Raft() == nil {
		return
	}
	for _, node := range a.port.Peers() {
		if a.IsUnknownPeer(node) {
			a.port.Drop(node)
		}
	}
}

// RecheckAcceptedPeers revokes the acceptance of all peers that were accepted only because a member or the operator
// vouched for them. Those peers must then be verified again. Otherwise a lagging node could keep trusting a peer that
// the cluster has since removed and purged.
func (a *Authorizer) RecheckAcceptedPeers() {
	for _, node := range a.revokeAllAcceptances() { // only the accepted peers, because other unknown peers may be joining
		if a.IsUnknownPeer(string(node)) {
			a.port.Drop(string(node))
		}
	}
}

// Run asks the members about each queued unknown peer, one peer at a time, until ctx ends.
func (a *Authorizer) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case node := <-a.unknownPeers:
			switch {
			case a.view.IsMember(node):
			case a.anyMemberVouches(ctx, node):
				a.Accept(node)
			default:
				base.Sleep(ctx, unknownPeerDelay)
			}
		}
	}
}

// anyMemberVouches reports whether any known member confirms that the unknown peer is a member.
func (a *Authorizer) anyMemberVouches(ctx context.Context, unknown id.Node) bool {
	ctx, cancel := a.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	others := slices.DeleteFunc(a.view.Nodes(), func(node id.Node) bool { return node == a.env.Self })
	return base.AtLeastN(ctx, others, 1, func(ctx context.Context, node id.Node) bool {
		answer, err := a.peers.Call(ctx, node, peer.MsgMember, []byte(unknown))
		return err == nil && len(answer) == 1 && answer[0] == 1
	})
}

func (a *Authorizer) serveMembershipQuery(_ context.Context, _ id.Node, payload []byte) ([]byte, error) {
	if a.view.IsMember(id.Node(payload)) {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}
