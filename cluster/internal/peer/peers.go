package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/transport"
)

// Hooks connect Peers to the components that produce and consume reports. They must not block.
type Hooks struct {
	LocalReport    func() Report         // returns this node's report
	ReportReceived func(id.Node, Report) // called with each report received from another node
}

// Peers manages the connections to the other nodes. Its methods are safe for concurrent use, but hooks and handlers
// must be set before the port runs.
type Peers struct {
	Hooks Hooks

	env               *base.Env
	view              *view.View
	timing            *timing.Timing
	port              *transport.Port
	book              *addressBook
	calls             map[Kind]Handler
	oneways           map[Kind]func(from id.Node, payload []byte)
	rejectedAsRemoved atomic.Bool

	newMembers base.Signal // signaled when the node names need to be saved

	mu         sync.Mutex
	open       map[linkKey]*transport.Peer
	closed     bool                      // the node has stopped, so new connections are closed at once
	answeredAt map[id.Node]time.Duration // when each node last responded, on the boot clock
	absent     map[id.Node]peerOutage
}

// Handler handles a call from another node. If it returns an error, the caller receives the error's text.
type Handler func(ctx context.Context, from id.Node, payload []byte) ([]byte, error)

type linkKey struct {
	node          id.Node
	addr          string // part of the key, so that a node gets a new connection when its address changes
	dedicatedKind Kind   // set for renewals and archive pages, which use dedicated connections to avoid head-of-line blocking
}

// New returns a Peers that serves Proto on the port. It loads the saved node addresses and names from the stable
// store.
func New(env *base.Env, v *view.View, t *timing.Timing, port *transport.Port, stable raft.StableStore) (*Peers, error) {
	p := &Peers{
		env: env, view: v, timing: t, port: port, calls: map[Kind]Handler{}, oneways: map[Kind]func(id.Node, []byte){},
		open: map[linkKey]*transport.Peer{}, answeredAt: map[id.Node]time.Duration{}, absent: map[id.Node]peerOutage{}, newMembers: base.NewSignal(),
	}
	p.book = &addressBook{member: v.Member, servers: v.Servers, connect: p.DialAt, stable: stable, changed: base.NewSignal()}
	p.Handle(MsgReport, p.serveReport)
	port.Handle(Proto, func(ctx context.Context, conn *transport.Conn) {
		_ = transport.Serve(ctx, conn, transport.Handler{Call: p.serveCall, Oneway: p.serveOneway}, transport.Limits{})
	})
	return p, errors.Join(p.book.load(), loadNames(stable, v))
}

// Handle registers h as the handler for calls of the given kind.
func (p *Peers) Handle(kind Kind, h Handler) { p.calls[kind] = h }

// HandleOneway registers h as the handler for one-way messages of the given kind. h receives the messages in order
// and must not block.
func (p *Peers) HandleOneway(kind Kind, h func(from id.Node, payload []byte)) { p.oneways[kind] = h }

// openToRemoved lists the calls that a removed node may make. It may still lead or vote, and to vote it must be able to
// ask about a candidate that it does not know.
var openToRemoved = []Kind{MsgReport, MsgElectable, MsgMember}

func (p *Peers) serveCall(ctx context.Context, from string, kind byte, payload []byte) ([]byte, error) {
	h, known := p.calls[Kind(kind)]
	switch {
	case !slices.Contains(openToRemoved, Kind(kind)) && p.view.IsRemoved(id.Node(from)):
		return nil, base.ErrRemoved
	case !known:
		return nil, fmt.Errorf("this version does not know messages of kind %d", kind)
	}
	return h(ctx, id.Node(from), payload)
}

func (p *Peers) serveOneway(_ context.Context, from string, kind byte, payload []byte) {
	if h, known := p.oneways[Kind(kind)]; known && !p.view.IsRemoved(id.Node(from)) {
		h(id.Node(from), payload)
	}
}

// Call sends a message to another node and returns its answer.
func (p *Peers) Call(ctx context.Context, node id.Node, kind Kind, payload []byte) ([]byte, error) {
	link, err := p.getOrCreateLink(node, kind)
	if err != nil {
		return nil, err
	}
	answer, err := link.Call(ctx, byte(kind), payload)
	if err == nil {
		p.recordResponse(node)
	}
	return answer, err
}

// Send sends a one-way message to another node, and returns the connection that it used. The message may be lost if
// that connection is reestablished.
func (p *Peers) Send(ctx context.Context, node id.Node, kind Kind, payload []byte) (*transport.Peer, error) {
	link, err := p.getOrCreateLink(node, kind)
	if err != nil {
		return nil, err
	}
	return link, link.Send(ctx, byte(kind), payload)
}

// CanReach reports whether the node responds on the connection used for messages of the given kind.
func (p *Peers) CanReach(ctx context.Context, node id.Node, kind Kind) bool {
	link, err := p.getOrCreateLink(node, kind)
	if err != nil {
		return false
	}
	_, err = link.Call(ctx, byte(MsgReport), nil)
	return err == nil
}

// getOrCreateLink returns the connection to a node for the given message kind. If the node's address has changed, it
// closes the old connection and creates a new one.
func (p *Peers) getOrCreateLink(node id.Node, kind Kind) (*transport.Peer, error) {
	k := linkKey{node: node, addr: p.Address(node)}
	if kind == MsgUrgent || kind == MsgRows {
		k.dedicatedKind = kind
	}
	if k.addr == "" {
		return nil, base.ErrNoAddress
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if link, ok := p.open[k]; ok {
		return link, nil
	}
	link := transport.NewPeer(func(ctx context.Context) (*transport.Conn, error) { return p.Dial(ctx, Proto, node) })
	if p.closed {
		_ = link.Close() // nothing uses it yet, so Close does not block
		return link, nil
	}
	for old, stale := range p.open {
		if old.node == node && old.addr != k.addr {
			delete(p.open, old)
			go stale.Close() // Close waits for the connection's goroutines
		}
	}
	p.open[k] = link
	return link, nil
}

// Close closes all connections. Later calls fail.
func (p *Peers) Close() {
	p.mu.Lock()
	open := p.open
	p.closed = true
	p.open = map[linkKey]*transport.Peer{}
	p.mu.Unlock()
	for _, link := range open {
		_ = link.Close()
	}
}

// TimeSinceLastResponse returns how long ago a node last answered a call. ok is false if it never has.
func (p *Peers) TimeSinceLastResponse(node id.Node) (since time.Duration, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := p.answeredAt[node]
	return p.env.Clock.Boot() - at, ok
}

// Address returns the likeliest address of a node, or "" if none is known.
func (p *Peers) Address(node id.Node) string {
	if node == p.env.Self {
		return p.env.Peer
	}
	return p.book.bestAddress(node)
}

// Addresses returns all known addresses of a node, the most likely first. For the local node, it returns the
// addresses that the cluster has on record.
func (p *Peers) Addresses(node id.Node) []string { return p.book.candidateAddresses(node) }

// RecordAddress records that a node has authenticated at addr. It reports whether the node was expected at a
// different address.
func (p *Peers) RecordAddress(node id.Node, addr string) (moved bool) {
	return p.book.recordAddress(node, addr)
}

// Forget deletes the cached addresses of a removed node.
func (p *Peers) Forget(node id.Node) { p.book.forget(node) }

// PersistAddresses saves the nodes' addresses and names whenever they change, until ctx ends. write must be
// store.Store.Write, which stops the node on an error.
func (p *Peers) PersistAddresses(ctx context.Context, write func(what string, write func() error) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.book.changed:
			_ = write("save the addresses of other nodes", func() error { return p.book.save(addressesKey, p.book.verified) })
			_ = write("save the IP addresses of other nodes", func() error { return p.book.save(ipsKey, p.book.ips) })
		case <-p.newMembers:
			_ = write("save the names of the nodes", func() error { return saveNames(p.book.stable, p.view) })
		}
	}
}

// Dial connects to a node, at any of its addresses.
func (p *Peers) Dial(ctx context.Context, proto string, node id.Node) (*transport.Conn, error) {
	return p.book.dial(ctx, proto, node)
}

// DialAt connects to addr and checks that the peer's id equals want. If want is empty, any member is accepted. If the
// peer responds that this node was removed, DialAt believes the response, because the peer has authenticated as a
// member. The response may be this node's only notice, because a removed node is not sent the entry that removes it.
func (p *Peers) DialAt(ctx context.Context, proto, addr string, want id.Node) (*transport.Conn, error) {
	conn, err := p.port.Dial(ctx, proto, addr, string(want))
	if errors.Is(err, transport.ErrRemoved) || refusalImpliesRemoval(p.view, err) {
		p.rejectedAsRemoved.Store(true)
		p.env.Removed.Set()
	}
	return conn, err
}

// WasRejectedAsRemoved reports whether a member has refused a connection because this node was removed. This implies
// that the member's raft configuration no longer includes this node.
func (p *Peers) WasRejectedAsRemoved() bool { return p.rejectedAsRemoved.Load() }

// refusalImpliesRemoval reports whether a peer's refusal of a connection proves that this node was removed and its
// member record purged. A peer that has applied entries beyond the end of this node's log has also applied the entry
// that added this node. If such a peer does not know this node, this node must have been removed.
func refusalImpliesRemoval(v *view.View, refusal error) bool {
	var unknown transport.UnknownPeerError
	return errors.As(refusal, &unknown) && v.Raft() != nil && v.HasJoined() && unknown.AbsentAt > v.LastIndex()
}
