package roster

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/timing"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

const strangerPause = 100 * time.Millisecond // after a question that no member answered with yes

// Gate asks the members about strangers, and closes the connections that the Roster would refuse
// by now.
type Gate struct {
	*Roster
	env    *base.Env
	timing *timing.Timing
	port   *transport.Port
	peers  *peer.Peers
}

// NewGate returns the Gate of a port, which answers peer.MsgMember.
func NewGate(env *base.Env, r *Roster, t *timing.Timing, port *transport.Port, peers *peer.Peers) *Gate {
	g := &Gate{Roster: r, env: env, timing: t, port: port, peers: peers}
	port.SetRoster(r)
	peers.Handle(peer.MsgMember, g.serveMember)
	return g
}

// DropRemoved closes the connections of nodes that are shut out, and records it if this node was
// removed. It must be called when the members or raft's configuration have changed. It does not block.
func (g *Gate) DropRemoved() {
	for _, m := range g.view.Members() {
		if m.Role != member.Removed {
			continue
		}
		g.forget(m.ID)
		if m.ID == g.env.Self {
			g.env.Removed.Set()
		} else if g.IsShutOut(string(m.ID)) {
			g.port.Drop(string(m.ID))
			g.peers.Forget(m.ID)
		}
	}
}

// DropStrangers closes the connections of strangers. It must be called when the state has this node
// for the first time, or was replaced by a snapshot. It does not block.
func (g *Gate) DropStrangers() {
	if g.view.Raft() == nil {
		return
	}
	for _, node := range g.port.Peers() {
		if g.IsStranger(node) {
			g.port.Drop(node)
		}
	}
}

// Recheck stops accepting nodes on the word of others, and asks about them again. A node that lagged
// behind may have accepted one that the cluster has forgotten since, and would never see its removal.
func (g *Gate) Recheck() {
	for _, node := range g.forgetAll() { // not all peers, because some may be joining
		if g.IsStranger(string(node)) {
			g.port.Drop(string(node))
		}
	}
}

// Run asks the members about strangers, one after the other, until ctx ends.
func (g *Gate) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case node := <-g.ask:
			switch {
			case g.view.IsMember(node):
			case g.askMembers(ctx, node):
				g.Accept(node)
			default:
				base.Pause(ctx, strangerPause)
			}
		}
	}
}

// askMembers reports whether a member that this node knows says that a stranger is one too. A node of
// release 0.1.0 does not know the question, but its report names the leader, which is a member.
func (g *Gate) askMembers(ctx context.Context, stranger id.Node) bool {
	ctx, cancel := g.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	others := slices.DeleteFunc(g.view.Nodes(), func(node id.Node) bool { return node == g.env.Self })
	return base.Agree(ctx, others, 1, func(ctx context.Context, node id.Node) bool {
		answer, err := g.peers.Call(ctx, node, peer.MsgMember, []byte(stranger))
		if errors.As(err, new(*transport.RemoteError)) {
			r, err := g.peers.Report(ctx, node)
			return err == nil && r.Leader == stranger
		}
		return err == nil && len(answer) == 1 && answer[0] == 1
	})
}

func (g *Gate) serveMember(_ context.Context, _ id.Node, payload []byte) ([]byte, error) {
	if g.view.IsMember(id.Node(payload)) {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}
