package peer

import (
	"context"
	"errors"
	"fmt"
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

// Hooks connect Peers with the parts that know what a report has. They must not block.
type Hooks struct {
	Own   func() Report         // returns this node's report
	Heard func(id.Node, Report) // is called with each report of another node
}

// Peers has the connections to the other nodes. Its methods are safe for concurrent use, but hooks and
// handlers must be set before the port runs.
type Peers struct {
	Hooks Hooks

	env     *base.Env
	view    *view.View
	timing  *timing.Timing
	port    *transport.Port
	book    *addressBook
	calls   map[Kind]Handler
	oneways map[Kind]func(from id.Node, payload []byte)
	shutOut atomic.Bool

	newMembers base.Signal // receives when the names are to be stored

	mu         sync.Mutex
	open       map[linkKey]*transport.Peer
	closed     bool                      // the node has stopped, so new connections are closed at once
	answeredAt map[id.Node]time.Duration // boot clock of each node's last answer
	absent     map[id.Node]absence
}

// Handler answers a call of another node. The caller gets the text of an error.
type Handler func(ctx context.Context, from id.Node, payload []byte) ([]byte, error)

type linkKey struct {
	node id.Node
	addr string // a connection is replaced when the node moves
	own  Kind   // renewals and pages of the archive have connections of their own, so that no message waits behind a long one
}

// New serves Proto on the port. It reads where the nodes answered in earlier processes from stable.
func New(env *base.Env, v *view.View, t *timing.Timing, port *transport.Port, stable raft.StableStore) (*Peers, error) {
	p := &Peers{
		env: env, view: v, timing: t, port: port, calls: map[Kind]Handler{}, oneways: map[Kind]func(id.Node, []byte){},
		open: map[linkKey]*transport.Peer{}, answeredAt: map[id.Node]time.Duration{}, absent: map[id.Node]absence{}, newMembers: base.NewSignal(),
	}
	p.book = &addressBook{member: v.Member, servers: v.Servers, connect: p.DialAt, stable: stable, changed: base.NewSignal()}
	p.Handle(MsgReport, p.serveReport)
	port.Handle(Proto, func(ctx context.Context, conn *transport.Conn) {
		_ = transport.Serve(ctx, conn, transport.Handler{Call: p.serveCall, Oneway: p.serveOneway}, transport.Limits{})
	})
	return p, errors.Join(p.book.load(), loadNames(stable, v))
}

// Handle makes h answer the calls of a kind.
func (p *Peers) Handle(kind Kind, h Handler) { p.calls[kind] = h }

// HandleOneway makes h receive the one-way messages of a kind, in order. h must not block.
func (p *Peers) HandleOneway(kind Kind, h func(from id.Node, payload []byte)) { p.oneways[kind] = h }

func (p *Peers) serveCall(ctx context.Context, from string, kind byte, payload []byte) ([]byte, error) {
	h, known := p.calls[Kind(kind)]
	switch {
	case Kind(kind) != MsgReport && Kind(kind) != MsgElectable && p.view.IsRemoved(id.Node(from)): // a removed node may still vote or lead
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
	link, err := p.link(node, kind)
	if err != nil {
		return nil, err
	}
	answer, err := link.Call(ctx, byte(kind), payload)
	if err == nil {
		p.recordAnswer(node)
	}
	return answer, err
}

// Send sends a one-way message to another node, and returns the link that it has used. The message
// may be lost when the link connects again.
func (p *Peers) Send(ctx context.Context, node id.Node, kind Kind, payload []byte) (*transport.Peer, error) {
	link, err := p.link(node, kind)
	if err != nil {
		return nil, err
	}
	return link, link.Send(ctx, byte(kind), payload)
}

// Reaches reports whether another node answers on the connection that messages of a kind use.
func (p *Peers) Reaches(ctx context.Context, node id.Node, kind Kind) bool {
	link, err := p.link(node, kind)
	if err != nil {
		return false
	}
	_, err = link.Call(ctx, byte(MsgReport), nil)
	return err == nil
}

// link returns the connection to a node. If the address has changed, link closes the old connection
// and makes a new one.
func (p *Peers) link(node id.Node, kind Kind) (*transport.Peer, error) {
	k := linkKey{node: node, addr: p.Address(node)}
	if kind == MsgUrgent || kind == MsgRows {
		k.own = kind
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

// SinceAnswer returns how long ago a node last answered a call. ok is false if it never has.
func (p *Peers) SinceAnswer(node id.Node) (since time.Duration, ok bool) {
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
	return p.book.likeliest(node)
}

// Addresses returns the addresses at which a node may be, the likeliest first. For this node they are
// those that the cluster has recorded.
func (p *Peers) Addresses(node id.Node) []string { return p.book.all(node) }

// FoundAt records that a node has proven its key at an address. It reports whether the node was
// expected elsewhere.
func (p *Peers) FoundAt(node id.Node, addr string) (moved bool) { return p.book.answeredAt(node, addr) }

// Forget deletes where a removed node has answered.
func (p *Peers) Forget(node id.Node) { p.book.forget(node) }

// KeepAddresses stores each change of an address or of the names at once, until ctx ends. write is
// store.Store.Write, whose error ends the node.
func (p *Peers) KeepAddresses(ctx context.Context, write func(what string, write func() error) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.book.changed:
			_ = write("save where other nodes are", func() error { return p.book.save(addressesKey, p.book.found) })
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

// DialAt connects to the node want at an address, or to any member if want is empty. If the other node
// answers that this one was removed, DialAt believes it, because the other has proven to be a member. A
// removed node may have no other way to learn it, because it is not sent the entry with its removal.
func (p *Peers) DialAt(ctx context.Context, proto, addr string, want id.Node) (*transport.Conn, error) {
	conn, err := p.port.Dial(ctx, proto, addr, string(want))
	if errors.Is(err, transport.ErrRemoved) || wasForgotten(p.view, err) {
		p.shutOut.Store(true)
		p.env.Removed.Set()
	}
	return conn, err
}

// IsShutOut reports whether a member has refused this node as removed. Raft's configuration there does
// not have this node then.
func (p *Peers) IsShutOut() bool { return p.shutOut.Load() }

// wasForgotten reports whether a refusal shows that this node was removed and forgotten. The
// other node has applied more than this node's log has, including the entry that added this
// node, and still does not know it.
func wasForgotten(v *view.View, refusal error) bool {
	var stranger transport.StrangerError
	return errors.As(refusal, &stranger) && v.Raft() != nil && v.HasJoined() && stranger.AbsentAt > v.NewestEntry()
}
