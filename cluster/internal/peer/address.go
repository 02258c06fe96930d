package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	nextAddressAfter = 200 * time.Millisecond // how long a dial may take before the node's next address is tried as well
	addressesKey     = "moniker.addresses"    // stable store key for the addresses at which nodes last responded
	ipsKey           = "moniker.ips"          // stable store key for the nodes' IP addresses

	// ipTimeout limits a dial to a cached IP address, so that a dead address does not delay the next dial by host
	// name. The host name may now belong to a new, empty node, and such a node waits only 2 s for an existing cluster
	// to dial it.
	ipTimeout = 1500 * time.Millisecond
)

// MaxNodes limits the length of node lists that grow with input from peers.
const MaxNodes = 256

// addressBook tracks the addresses of the other nodes. It has three sources, each of which can be out of date:
//
//   - The address at which a node last responded. It is persisted, because there may be no other source after a
//     restart.
//   - The replicated state. After a restart, it is only as new as the last snapshot until there is a leader.
//   - Raft's configuration. The leader updates it only after the node has registered.
//
// A dial therefore tries all three. As a last resort it tries the IP address at which the node last responded,
// because DNS may be down or wrong. The address book never takes the state lock, because raft consults it for every
// message.
type addressBook struct {
	member  func(id.Node) (member.Member, bool) // looks up a member in the replicated state
	servers func() []raft.Server                // raft's newest configuration
	connect func(ctx context.Context, proto, addr string, want id.Node) (*transport.Conn, error)
	stable  raft.StableStore
	changed base.Signal // signaled when the cached addresses need to be saved

	mu       sync.Mutex
	verified map[id.Node]string // the address at which each node last responded
	ips      map[id.Node]string // the resolved IP address and port at which each node last responded
}

// replicatedAddresses returns a node's addresses in the state and in raft's configuration.
func (b *addressBook) replicatedAddresses(node id.Node) (all []string) {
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

// candidateAddresses returns all known addresses of a node, the most likely first.
func (b *addressBook) candidateAddresses(node id.Node) []string {
	all := b.replicatedAddresses(node)
	b.mu.Lock()
	defer b.mu.Unlock()
	if addr, ok := b.verified[node]; ok {
		all = slices.Insert(slices.DeleteFunc(all, func(a string) bool { return a == addr }), 0, addr)
	}
	return all
}

// bestAddress returns the most likely address of a node, or "" if none is known.
func (b *addressBook) bestAddress(node id.Node) string {
	b.mu.Lock()
	addr, isVerified := b.verified[node]
	b.mu.Unlock()
	if isVerified {
		return addr
	}
	return cmp.Or(b.replicatedAddresses(node)...)
}

// recordAddress records that a node has authenticated at addr. It reports whether the node was expected at a
// different address.
func (b *addressBook) recordAddress(node id.Node, addr string) (moved bool) {
	moved = b.bestAddress(node) != addr
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.verified[node]; len(addr) > member.MaxAddr || (!known && len(b.verified) >= MaxNodes) {
		return false
	}
	if b.verified[node] != addr {
		b.verified[node] = addr
		b.changed.Notify()
	}
	return moved
}

// forget deletes the cached addresses of a removed node.
func (b *addressBook) forget(node id.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.verified, node)
	delete(b.ips, node)
}

// route is one address to try when dialing a node.
type route struct {
	addr string
	isIP bool // addr is a cached IP address from addressBook.ips
}

// routes returns the routes to a node, the most likely first.
func (b *addressBook) routes(node id.Node) (routes []route) {
	all := b.candidateAddresses(node)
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

// recordIP caches a node's IP address. It does nothing unless the node has a verified address.
func (b *addressBook) recordIP(node id.Node, ip string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.verified[node]; known && b.ips[node] != ip {
		b.ips[node] = ip
		b.changed.Notify()
	}
}

// dial connects to a node over the first route that works. If all routes fail, it returns the error of the most
// likely route.
func (b *addressBook) dial(ctx context.Context, proto string, node id.Node) (*transport.Conn, error) {
	routes := b.routes(node)
	if len(routes) == 0 {
		return nil, base.ErrNoAddress
	}
	conn, taken, err := dialFirstReachable(ctx, routes, func(ctx context.Context, r route) (*transport.Conn, error) {
		if r.isIP {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, ipTimeout)
			defer cancel()
		}
		return b.connect(ctx, proto, r.addr, node)
	})
	if err == nil && !taken.isIP {
		b.recordAddress(node, taken.addr)
		b.recordIP(node, conn.RemoteAddr().String())
	}
	return conn, err
}

// dialFirstReachable dials the routes with staggered starts and returns the first connection that succeeds. Each dial
// starts when the previous dial has failed or has taken nextAddressAfter. If all fail, dialFirstReachable returns the
// first route's error.
func dialFirstReachable(ctx context.Context, routes []route, connect func(context.Context, route) (*transport.Conn, error)) (*transport.Conn, route, error) {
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

// load reads the saved addresses from the stable store.
func (b *addressBook) load() error {
	b.verified = map[id.Node]string{}
	b.ips = map[id.Node]string{}
	read := func(key string, into map[id.Node]string) error {
		return ReadPerNodeValues(b.stable, key, func(node id.Node, d *wire.Decoder) { into[node] = d.String(member.MaxAddr) })
	}
	return errors.Join(read(addressesKey, b.verified), read(ipsKey, b.ips))
}

// save writes addresses, which is b.verified or b.ips, to the stable store under key.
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

// ReadPerNodeValues reads a list of (node id, value) pairs from the stable store, calling decodeValue for each pair.
// A missing key is treated as an empty list.
func ReadPerNodeValues(stable raft.StableStore, key string, decodeValue func(id.Node, *wire.Decoder)) error {
	b, err := stable.Get([]byte(key))
	if err != nil && !store.IsMissingKey(err) {
		return fmt.Errorf("read the store: %w", err)
	}
	d := wire.NewDecoder(b)
	for d.Left() > 0 && d.Err() == nil {
		decodeValue(id.Node(d.String(MaxFingerprint)), d)
	}
	if d.Err() != nil {
		return &store.Error{What: fmt.Sprintf("raft.db is damaged: %s: %v", key, d.Err()), Do: store.JoinAnew, Err: d.Err()}
	}
	return nil
}
