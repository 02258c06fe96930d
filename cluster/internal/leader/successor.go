package leader

import (
	"context"
	"errors"
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
	"moniker/transport"
)

// yesResponse is the positive response to peer.MsgElectable and peer.MsgCallBack. An empty response means no.
const yesResponse = "\x01"

func encodeBool(is bool) []byte {
	if is {
		return []byte(yesResponse)
	}
	return nil
}

// nominationCooldown is how long a node is skipped as a successor after it was nominated and did not win. It applies
// only to old releases that do not support peer.MsgElectable.
const nominationCooldown = 30 * time.Second

// cooldownPolicy says whether nominationCooldown applies to a handover.
type cooldownPolicy int

const (
	respectCooldown cooldownPolicy = iota
	ignoreCooldown
)

// nominationCooldowns tracks the cooldown of each nominated node. It is safe for concurrent use.
type nominationCooldowns struct {
	until sync.Map // maps id.Node to the end of its cooldown, a time.Duration on the boot clock
}

func (c *nominationCooldowns) start(node id.Node, now time.Duration) {
	c.until.Store(node, now+nominationCooldown)
}

func (c *nominationCooldowns) clear(node id.Node) { c.until.Delete(node) }

func (c *nominationCooldowns) isActive(node id.Node, now time.Duration) bool {
	until, ok := c.until.Load(node)
	return ok && now < until.(time.Duration)
}

// OnLeaderChanged clears the new leader's cooldown. It must be called whenever raft learns of a new leader or loses
// the current one.
func (h *Handover) OnLeaderChanged() {
	if leader, _, known := h.view.Leader(); known {
		h.cooldowns.clear(leader)
	}
}

// isEligibleSuccessor reports whether the node is another voter that is not being demoted or removed.
func (h *Handover) isEligibleSuccessor(node id.Node) bool {
	return node != h.env.Self && h.view.HasVote(node) && !h.view.IsNonVoterOrRemoved(node)
}

// chooseSuccessor returns the first candidate that has caught up and can be elected.
func (h *Handover) chooseSuccessor(ctx context.Context, candidates []id.Node, rule cooldownPolicy) (successor id.Node, ok bool) {
	ctx, cancel := h.timing.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	applied := h.view.Applied()
	first := base.FirstNToSucceed(ctx, candidates, 1, func(ctx context.Context, node id.Node) bool {
		return h.peers.AwaitApplied(ctx, node, applied) && h.isElectable(ctx, node, rule)
	})
	if first == nil {
		return "", false
	}
	return first[0], true
}

// isElectable asks a node whether it can win an election. Nominating a node that cannot win would depose this leader
// repeatedly for nothing. Releases up to 0.3.0 do not support the request, so such a node counts as electable unless
// its cooldown applies.
func (h *Handover) isElectable(ctx context.Context, node id.Node, rule cooldownPolicy) bool {
	answer, err := h.peers.Call(ctx, node, peer.MsgElectable, nil)
	if errors.As(err, new(*transport.RemoteError)) {
		return rule == ignoreCooldown || !h.cooldowns.isActive(node, h.env.Clock.Boot())
	}
	return string(answer) == yesResponse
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
