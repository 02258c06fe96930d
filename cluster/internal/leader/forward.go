package leader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

// Forwarder delivers commands to the leader's batcher, which may be on this node. Its methods are safe for concurrent
// use.
type Forwarder struct {
	env        *base.Env
	view       *view.View
	peers      *peer.Peers
	leadership *Leadership
	leaderCtx  *leaderContext
}

// forwardedKinds lists the message kinds that carry commands. Each kind uses its own connection.
var forwardedKinds = []peer.Kind{peer.MsgStream, peer.MsgUrgent}

// NewForwarder returns a Forwarder and registers it as the handler of peer.MsgStream and peer.MsgUrgent.
func NewForwarder(l *Leadership, peers *peer.Peers) *Forwarder {
	f := &Forwarder{env: l.env, view: l.view, peers: peers, leadership: l, leaderCtx: newLeaderContext()}
	for _, kind := range forwardedKinds {
		peers.HandleOneway(kind, func(from id.Node, payload []byte) { f.receive(from, kind, payload) })
	}
	return f
}

// OnLeaderChanged cancels all sends to the previous leader.
func (f *Forwarder) OnLeaderChanged() { f.leaderCtx.reset() }

// CanSend reports whether there is a known leader that accepts commands.
func (f *Forwarder) CanSend() bool {
	_, self, ok := f.view.Leader()
	return ok && (!self || f.leadership.IsLeading())
}

// SendBundle sends encoded proposals from this node's stream to the leader. It returns the connection that it used,
// or nil if this node is the leader.
func (f *Forwarder) SendBundle(ctx context.Context, bundle [][]byte) (*transport.Peer, error) {
	return f.send(ctx, peer.MsgStream, bundle)
}

// SendUrgent sends the leader a command that is not part of a stream. It returns nil as soon as the command is sent.
// To learn whether the command was applied, the caller must check the state.
func (f *Forwarder) SendUrgent(ctx context.Context, from id.Incarnation, c fsm.Command) error {
	_, err := f.send(ctx, peer.MsgUrgent, [][]byte{fsm.Proposal{From: from, Command: c}.Encode(nil)})
	return err
}

func (f *Forwarder) send(ctx context.Context, kind peer.Kind, bundle [][]byte) (*transport.Peer, error) {
	if _, self, _ := f.view.Leader(); self {
		return nil, f.enqueue(kind, bundle)
	}
	ctx, cancel := f.leaderCtx.withTimeout(ctx, base.ProgressTimeout)
	defer cancel()
	leader, self, ok := f.view.Leader() // look up the leader again, so that any later leader change cancels ctx
	if !ok || self {
		return nil, base.ErrNoLeader
	}
	return f.peers.Send(ctx, leader, kind, bytes.Join(bundle, nil))
}

// enqueue passes proposals to the local batcher. It returns ErrNoLeader if this node is not running a batcher.
func (f *Forwarder) enqueue(kind peer.Kind, bundle [][]byte) error {
	b := f.leadership.current.Load()
	if b == nil {
		return base.ErrNoLeader
	}
	urgent := kind == peer.MsgUrgent
	b.enqueue(bundle, urgent, urgent && len(bundle) == 1 && fsm.Kind(bundle[0][0]) == fsm.KindRenew)
	return nil
}

// receive accepts proposals that another node forwards. It checks them first, because
// a command that replicas cannot decode would stop them all.
func (f *Forwarder) receive(from id.Node, kind peer.Kind, payload []byte) {
	var bundle [][]byte
	for len(payload) > 0 {
		d := wire.NewDecoder(payload)
		p := fsm.DecodeProposal(d)
		if _, isBootstrap := p.Command.(fsm.Bootstrap); isBootstrap {
			return // the bootstrap node has restarted and has not replayed its log yet
		}
		if d.Err() != nil || !f.mayPropose(from, p) || (p.Number == 0) != (kind == peer.MsgUrgent) {
			f.env.Log.Warn("refused a proposal from another node", "node", from, "why", cmp.Or(d.Err(), errors.New("it may not propose that")))
			return
		}
		size := len(payload) - d.Left()
		bundle = append(bundle, payload[:size:size])
		payload = payload[size:]
	}
	_ = f.enqueue(kind, bundle) // the sender retries on failure
}

// mayPropose reports whether the node is allowed to forward p. A node may not forward commands of another member's
// latest incarnation. Commands of older incarnations are allowed, because the state machine ignores them. RaiseLevel
// is allowed only if all nodes support the level. The Tick, LeaderStart and Bootstrap commands may never be forwarded.
// mayPropose does not take the state lock, which a reader may be holding.
func (f *Forwarder) mayPropose(node id.Node, p fsm.Proposal) bool {
	inc := p.From
	switch c := p.Command.(type) {
	case fsm.LeaderStart, fsm.Tick, fsm.Bootstrap:
		return false
	case fsm.Register:
		return c.Node == node
	case fsm.Renew:
		inc = c.Incarnation
	case fsm.RaiseLevel:
		return !f.view.AnyNodeLacksLevel(c.Level)
	case fsm.Exit:
		inc = c.Incarnation
	}
	return inc == 0 || !slices.ContainsFunc(f.view.Members(), func(m member.Member) bool { return m.Incarnation == inc && m.ID != node })
}

// leaderContext provides contexts that are canceled when the leader changes, so that a call to the old leader does
// not delay calls to the new leader.
type leaderContext struct {
	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelFunc
}

func newLeaderContext() *leaderContext {
	e := &leaderContext{}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	return e
}

// reset cancels the current context and creates a new one.
func (c *leaderContext) reset() {
	c.mu.Lock()
	c.cancel()
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.mu.Unlock()
}

// withTimeout returns a child of ctx that is canceled when the leader changes or the timeout elapses.
func (c *leaderContext) withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	c.mu.Lock()
	stop := context.AfterFunc(c.ctx, cancel)
	c.mu.Unlock()
	return ctx, func() {
		stop()
		cancel()
	}
}
