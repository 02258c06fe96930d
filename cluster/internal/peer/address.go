package peer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	nextAddressAfter = 200 * time.Millisecond // how long a dial may take before the node's next address is tried as well
	addressesKey     = "moniker.addresses"    // where the store has the addresses at which nodes last answered
)

// MaxNodes bounds the lists of nodes that other nodes can make grow.
const MaxNodes = 256

// addressBook knows where the other nodes are. It has three sources, and each can be out of date:
//
//   - where a node last answered, which is stored, because the next process may have no other source;
//   - the state, which after a start is that of the last snapshot until there is a leader;
//   - raft's configuration, which the leader changes only after the node has registered.
//
// So a dial tries all of them. The book never takes the state's lock, because raft asks it for
// every message.
type addressBook struct {
	member  func(id.Node) (member.Member, bool) // from the state
	servers func() []raft.Server                // raft's newest configuration
	connect func(ctx context.Context, proto, addr string, want id.Node) (*transport.Conn, error)
	stable  raft.StableStore
	changed base.Signal // receives when found is to be stored

	mu    sync.Mutex
	found map[id.Node]string // where each node last answered
}

// recorded returns a node's addresses in the state and in raft's configuration.
func (b *addressBook) recorded(node id.Node) (all []string) {
	if m, ok := b.member(node); ok && m.Role != member.Removed {
		all = append(all, m.Peer)
	}
	for _, s := range b.servers() {
		if s.ID == raft.ServerID(node) && !slices.Contains(all, string(s.Address)) {
			all = append(all, string(s.Address))
		}
	}
	return all
}

// all returns the addresses at which a node may be, the likeliest first.
func (b *addressBook) all(node id.Node) []string {
	all := b.recorded(node)
	b.mu.Lock()
	defer b.mu.Unlock()
	if addr, ok := b.found[node]; ok {
		all = slices.Insert(slices.DeleteFunc(all, func(a string) bool { return a == addr }), 0, addr)
	}
	return all
}

// likeliest returns the address of a node, or "" if none is known.
func (b *addressBook) likeliest(node id.Node) string {
	if all := b.all(node); len(all) > 0 {
		return all[0]
	}
	return ""
}

// answeredAt records that a node has proven its key at an address. It reports whether the node
// was expected elsewhere.
func (b *addressBook) answeredAt(node id.Node, addr string) (moved bool) {
	moved = b.likeliest(node) != addr
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.found[node]; len(addr) > member.MaxAddr || (!known && len(b.found) >= MaxNodes) {
		return false
	}
	if b.found[node] != addr {
		b.found[node] = addr
		b.changed.Poke()
	}
	return moved
}

// forget deletes where a removed node has answered.
func (b *addressBook) forget(node id.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.found, node)
}

// dial connects to a node at the first of its addresses at which it answers. An address at which
// nothing answers delays the next one only briefly. The error is that of the likeliest address.
func (b *addressBook) dial(ctx context.Context, proto string, node id.Node) (*transport.Conn, error) {
	type attempt struct {
		addr string
		conn *transport.Conn
		err  error
	}
	all := b.all(node)
	if len(all) == 0 {
		return nil, base.ErrNoAddress
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempts := make(chan attempt)
	for i, addr := range all {
		go func() {
			if i > 0 {
				base.Pause(ctx, time.Duration(i)*nextAddressAfter)
			}
			a := attempt{addr: addr, err: ctx.Err()}
			if a.err == nil {
				a.conn, a.err = b.connect(ctx, proto, addr, node)
			}
			attempts <- a
		}()
	}
	var first *transport.Conn
	var failure error
	for range all {
		switch a := <-attempts; {
		case a.err != nil:
			if a.addr == all[0] {
				failure = a.err
			}
		case first != nil:
			_ = a.conn.Close()
		default:
			first = a.conn
			cancel()
			b.answeredAt(node, a.addr)
		}
	}
	if first == nil {
		return nil, failure
	}
	return first, nil
}

// load reads where the nodes answered in earlier processes.
func (b *addressBook) load() error {
	b.found = map[id.Node]string{}
	return ReadByNode(b.stable, addressesKey, func(node id.Node, d *wire.Decoder) { b.found[node] = d.String(member.MaxAddr) })
}

// save writes where the nodes last answered.
func (b *addressBook) save() error {
	var e wire.Encoder
	b.mu.Lock()
	for node, addr := range b.found {
		e.String(string(node))
		e.String(addr)
	}
	b.mu.Unlock()
	return b.stable.Set([]byte(addressesKey), e.Bytes())
}

// ReadByNode reads a list from the store in which each node's id is followed by a value. value
// decodes that. A missing key is an empty list.
func ReadByNode(stable raft.StableStore, key string, value func(id.Node, *wire.Decoder)) error {
	b, err := stable.Get([]byte(key))
	if err != nil && err.Error() != raftboltdb.ErrKeyNotFound.Error() { // raft's in-memory store has no sentinel for it
		return fmt.Errorf("read the store: %w", err)
	}
	d := wire.NewDecoder(b)
	for d.Left() > 0 && d.Err() == nil {
		value(id.Node(d.String(MaxFingerprint)), d)
	}
	if d.Err() != nil {
		return fmt.Errorf("read what this node knows of other nodes: %w", d.Err())
	}
	return nil
}
