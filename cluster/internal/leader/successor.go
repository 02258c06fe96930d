package leader

import (
	"context"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// yesResponse is the positive response to peer.MsgElectable and peer.MsgCallBack. An empty response means no.
const yesResponse = "\x01"

func encodeBool(is bool) []byte {
	if is {
		return []byte(yesResponse)
	}
	return nil
}

// isEligibleSuccessor reports whether the node is another voter that is not being demoted or removed.
func (h *Handover) isEligibleSuccessor(node id.Node) bool {
	return node != h.env.Self && h.view.HasVote(node) && !h.view.IsNonVoterOrRemoved(node)
}

// chooseSuccessor returns the first candidate that has caught up and can be elected.
func (h *Handover) chooseSuccessor(ctx context.Context, candidates []id.Node) (successor id.Node, ok bool) {
	ctx, cancel := h.timing.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	applied := h.view.Applied()
	first := base.FirstNToSucceed(ctx, candidates, 1, func(ctx context.Context, node id.Node) bool {
		return h.peers.AwaitApplied(ctx, node, applied) && h.isElectable(ctx, node)
	})
	if first == nil {
		return "", false
	}
	return first[0], true
}

// isElectable asks a node whether it can win an election. Nominating a node that cannot win would depose this leader
// repeatedly for nothing.
func (h *Handover) isElectable(ctx context.Context, node id.Node) bool {
	answer, err := h.peers.Call(ctx, node, peer.MsgElectable, nil)
	return err == nil && string(answer) == yesResponse
}

// serveElectabilityCheck handles peer.MsgElectable. It checks that this node can open new connections to a majority,
// as a candidate has to.
func (h *Handover) serveElectabilityCheck(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
	if !h.trans.MayLead() || h.env.IsStopping() {
		return encodeBool(false), nil
	}
	ctx, cancel := h.timing.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	voters := h.view.Voters()
	return encodeBool(base.AtLeastN(ctx, voters, len(voters)/2+1, h.canDial)), nil
}

func (h *Handover) canDial(ctx context.Context, node id.Node) bool {
	if node == h.env.Self {
		return true
	}
	conn, err := h.peers.Dial(ctx, peer.Proto, node)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}
