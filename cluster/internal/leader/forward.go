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

// Forwarder brings commands to the batcher of the leader, which may be this node. Its methods are safe
// for concurrent use.
type Forwarder struct {
	env        *base.Env
	view       *view.View
	peers      *peer.Peers
	leadership *Leadership
	untilNext  *leaderContext
	renewals   *arrivals // and other commands outside of streams, since the leader last changed
}

// forwardedKinds are the messages with commands. Each kind has a connection of its own.
var forwardedKinds = []peer.Kind{peer.MsgStream, peer.MsgUrgent}

// NewForwarder returns a Forwarder, which receives peer.MsgStream and peer.MsgUrgent.
func NewForwarder(l *Leadership, peers *peer.Peers) *Forwarder {
	f := &Forwarder{env: l.env, view: l.view, peers: peers, leadership: l, untilNext: newLeaderContext(), renewals: newArrivals(l.env.Clock)}
	for _, kind := range forwardedKinds {
		peers.HandleOneway(kind, func(from id.Node, payload []byte) { f.receive(from, kind, payload) })
	}
	return f
}

// LeaderChanged gives up what is being sent to the old leader.
func (f *Forwarder) LeaderChanged() {
	f.untilNext.renew()
	f.renewals.reset()
}

// CanSend reports whether a leader is known that accepts commands.
func (f *Forwarder) CanSend() bool {
	_, self, ok := f.view.Leader()
	return ok && (!self || f.leadership.Leads())
}

// SendBundle sends encoded proposals of this node's stream. It returns the link that it has used, or
// nil if this node leads.
func (f *Forwarder) SendBundle(ctx context.Context, bundle [][]byte) (*transport.Peer, error) {
	return f.send(ctx, peer.MsgStream, bundle)
}

// SendUrgent sends a command that is not part of a stream. It returns nil once the command
// is sent. Only the state shows whether it was applied.
func (f *Forwarder) SendUrgent(ctx context.Context, from id.Incarnation, c fsm.Command) error {
	_, err := f.send(ctx, peer.MsgUrgent, [][]byte{fsm.Proposal{From: from, Command: c}.Encode(nil)})
	return err
}

func (f *Forwarder) send(ctx context.Context, kind peer.Kind, bundle [][]byte) (*transport.Peer, error) {
	if _, self, _ := f.view.Leader(); self {
		return nil, f.enqueue(kind, bundle)
	}
	ctx, cancel := f.untilNext.with(ctx, base.ProgressTimeout)
	defer cancel()
	leader, self, ok := f.view.Leader() // read again, so that ctx ends with any later change of leader
	if !ok || self {
		return nil, base.ErrNoLeader
	}
	return f.peers.Send(ctx, leader, kind, bytes.Join(bundle, nil))
}

// enqueue gives proposals to the batcher. It returns ErrNoLeader if this node has none.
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
	if kind == peer.MsgUrgent {
		f.renewals.record(from)
	}
	var bundle [][]byte
	for len(payload) > 0 {
		d := wire.NewDecoder(payload)
		p := fsm.DecodeProposal(d)
		if _, founds := p.Command.(fsm.Found); founds {
			return // the founder has started again, and has not applied the log yet
		}
		if d.Err() != nil || !f.mayPropose(from, p) || (p.Number == 0) != (kind == peer.MsgUrgent) {
			f.env.Log.Warn("refused a proposal from another node", "node", from, "why", cmp.Or(d.Err(), errors.New("it may not propose that")))
			return
		}
		size := len(payload) - d.Left()
		bundle = append(bundle, payload[:size:size])
		payload = payload[size:]
	}
	_ = f.enqueue(kind, bundle) // the sender tries again
}

// mayPropose reports whether a node may send p. It may send only commands of its own
// incarnation, and RaiseLevel if all nodes know the level. Stamps, ticks and leader starts
// come from the leader alone. It does not take the state's lock, which a reader may hold. An incarnation that
// is no member's newest has ended, and the state ignores its commands.
func (f *Forwarder) mayPropose(node id.Node, p fsm.Proposal) bool {
	inc := p.From
	switch c := p.Command.(type) {
	case fsm.LeaderStart, fsm.Tick, fsm.Found:
		return false
	case fsm.Register:
		return c.Node == node
	case fsm.Renew:
		inc = c.Incarnation
	case fsm.RaiseLevel:
		return !f.view.IsHeldBack(c.Level)
	case fsm.Exit:
		inc = c.Incarnation
	}
	return inc == 0 || !slices.ContainsFunc(f.view.Members(), func(m member.Member) bool { return m.Incarnation == inc && m.ID != node })
}

// leaderContext ends when the leader changes, so that a call to the old leader does not
// delay calls to the next one.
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

// renew ends the context and begins the next.
func (c *leaderContext) renew() {
	c.mu.Lock()
	c.cancel()
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.mu.Unlock()
}

// with returns ctx, which also ends when the leader changes, or after limit.
func (c *leaderContext) with(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	c.mu.Lock()
	stop := context.AfterFunc(c.ctx, cancel)
	c.mu.Unlock()
	return ctx, func() {
		stop()
		cancel()
	}
}
