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

// yes is the answer to peer.MsgElectable and peer.MsgCallBack. An empty answer means no.
const yes = "\x01"

func answerOf(is bool) []byte {
	if is {
		return []byte(yes)
	}
	return nil
}

// lostElectionPause is how long a node of an old release is passed over after its nomination, unless it wins.
const lostElectionPause = 30 * time.Second

// pauseRule says whether lostElectionPause applies to a handover.
type pauseRule int

const (
	obeyPause pauseRule = iota
	skipPause
)

// pauses holds one lostElectionPause for each nominee. It is safe for concurrent use.
type pauses struct {
	until sync.Map // by id.Node, a time.Duration on the boot clock
}

func (p *pauses) start(node id.Node, now time.Duration) { p.until.Store(node, now+lostElectionPause) }

func (p *pauses) end(node id.Node) { p.until.Delete(node) }

func (p *pauses) has(node id.Node, now time.Duration) bool {
	until, ok := p.until.Load(node)
	return ok && now < until.(time.Duration)
}

// LeaderChanged must be called when raft knows another leader, or none.
func (h *Handover) LeaderChanged() {
	if leader, _, known := h.view.Leader(); known {
		h.pauses.end(leader)
	}
}

// maySucceed reports whether a node is another voter that keeps its vote.
func (h *Handover) maySucceed(node id.Node) bool {
	return node != h.env.Self && h.view.HasVote(node) && !h.view.IsOutgoing(node)
}

// chooseSuccessor returns the first candidate that has caught up and can be elected.
func (h *Handover) chooseSuccessor(ctx context.Context, candidates []id.Node, rule pauseRule) (successor id.Node, ok bool) {
	ctx, cancel := h.timing.Within(ctx, chooseTimeout)
	defer cancel()
	applied := h.view.Applied()
	first := base.First(ctx, candidates, 1, func(ctx context.Context, node id.Node) bool {
		return h.peers.AwaitApplied(ctx, node, applied) && h.isElectable(ctx, node, rule)
	})
	if first == nil {
		return "", false
	}
	return first[0], true
}

// isElectable asks a node whether it can win an election. A successor that cannot would depose this leader for
// nothing, again and again. Releases up to 0.3.0 do not know the question, so only an election shows it.
func (h *Handover) isElectable(ctx context.Context, node id.Node, rule pauseRule) bool {
	answer, err := h.peers.Call(ctx, node, peer.MsgElectable, nil)
	if errors.As(err, new(*transport.RemoteError)) {
		return rule == skipPause || !h.pauses.has(node, h.env.Clock.Boot())
	}
	return string(answer) == yes
}

// serveElectable answers peer.MsgElectable. It opens new connections to a majority, as a candidate must.
func (h *Handover) serveElectable(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
	if !h.trans.MayLead() || h.env.IsEnding() {
		return answerOf(false), nil
	}
	ctx, cancel := h.timing.Within(ctx, chooseTimeout)
	defer cancel()
	voters := h.view.Voters()
	return answerOf(base.Agree(ctx, voters, len(voters)/2+1, h.canDial)), nil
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
