package peer

import (
	"context"
	"errors"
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
	ipsKey           = "moniker.ips"          // and the IP addresses; release 0.3.0 accepts no further field at addressesKey

	// ipTimeout limits a dial to a remembered IP address, so that a dead one does not delay the next try of the
	// name. An empty node at that name listens for only 2 s whether a cluster dials it.
	ipTimeout = 1500 * time.Millisecond
)

// MaxNodes bounds the lists of nodes that other nodes can make grow.
const MaxNodes = 256

// addressBook knows where the other nodes are. It has three sources, and each can be out of date:
//
//   - where a node last answered, which is stored, because the next process may have no other source;
//   - the state, which after a start is that of the last snapshot until there is a leader;
//   - raft's configuration, which the leader changes only after the node has registered.
//
// So a dial tries all of them. Last it tries the IP address at which the node has answered, because DNS may
// be down or wrong. The book never takes the state's lock, because raft asks it for every message.
type addressBook struct {
	member  func(id.Node) (member.Member, bool) // from the state
	servers func() []raft.Server                // raft's newest configuration
	connect func(ctx context.Context, proto, addr string, want id.Node) (*transport.Conn, error)
	stable  raft.StableStore
	changed base.Signal // receives when found and ips are to be stored

	mu    sync.Mutex
	found map[id.Node]string // where each node last answered
	ips   map[id.Node]string // the same as IP address and port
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
	delete(b.ips, node)
}

// route is one way to a node.
type route struct {
	addr string
	isIP bool // addr is from ips
}

// routes returns the ways to a node, the likeliest first.
func (b *addressBook) routes(node id.Node) (routes []route) {
	all := b.all(node)
	for _, addr := range all {
		routes = append(routes, route{addr: addr})
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if ip, known := b.ips[node]; known && !slices.Contains(all, ip) {
		routes = append(routes, route{addr: ip, isIP: true})
	}
	return routes
}

// recordIP records the IP address of a node that is in found.
func (b *addressBook) recordIP(node id.Node, ip string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.found[node]; known && b.ips[node] != ip {
		b.ips[node] = ip
		b.changed.Poke()
	}
}

// dial connects to a node by the first route on which it answers. The error is that of the likeliest route.
func (b *addressBook) dial(ctx context.Context, proto string, node id.Node) (*transport.Conn, error) {
	routes := b.routes(node)
	if len(routes) == 0 {
		return nil, base.ErrNoAddress
	}
	conn, taken, err := dialFirst(ctx, routes, func(ctx context.Context, r route) (*transport.Conn, error) {
		if r.isIP {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, ipTimeout)
			defer cancel()
		}
		return b.connect(ctx, proto, r.addr, node)
	})
	if err == nil && !taken.isIP {
		b.answeredAt(node, taken.addr)
		b.recordIP(node, conn.RemoteAddr().String())
	}
	return conn, err
}

// dialFirst returns the first connection that any route gives, or the error of the first route. Each route is
// tried when the one before has failed, or has taken nextAddressAfter.
func dialFirst(ctx context.Context, routes []route, connect func(context.Context, route) (*transport.Conn, error)) (*transport.Conn, route, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns := make([]*transport.Conn, len(routes))
	errs := make([]error, len(routes))
	var dialling sync.WaitGroup
	for i, r := range routes {
		headStart, end := context.WithTimeout(ctx, nextAddressAfter)
		dialling.Go(func() {
			defer end()
			conns[i], errs[i] = connect(ctx, r)
			if errs[i] == nil {
				cancel()
			}
		})
		<-headStart.Done()
		if ctx.Err() != nil {
			break
		}
	}
	dialling.Wait()
	first := slices.IndexFunc(conns, func(conn *transport.Conn) bool { return conn != nil })
	if first < 0 {
		return nil, route{}, errs[0]
	}
	for _, spare := range conns[first+1:] {
		if spare != nil {
			_ = spare.Close()
		}
	}
	return conns[first], routes[first], nil
}

// load reads where the nodes answered in earlier processes.
func (b *addressBook) load() error {
	b.found = map[id.Node]string{}
	b.ips = map[id.Node]string{}
	read := func(key string, into map[id.Node]string) error {
		return ReadByNode(b.stable, key, func(node id.Node, d *wire.Decoder) { into[node] = d.String(member.MaxAddr) })
	}
	return errors.Join(read(addressesKey, b.found), read(ipsKey, b.ips))
}

// save writes b.found or b.ips to its key.
func (b *addressBook) save(key string, addresses map[id.Node]string) error {
	var e wire.Encoder
	b.mu.Lock()
	for node, addr := range addresses {
		e.String(string(node))
		e.String(addr)
	}
	b.mu.Unlock()
	return b.stable.Set([]byte(key), e.Bytes())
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
