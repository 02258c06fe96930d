// Package switchboard simulates network partitions without requiring OS privileges. Connections to an address that is
// cut stall in both directions, as if every packet were lost. No connection is refused or reset, and delayed data
// arrives after the link is healed.
//
// A Board controls only the connections that were dialled through it. To cut the link between
// two nodes, each node cuts the address of the other on its own Board.
package switchboard

import (
	"bufio"
	"context"
	"io"
	"net"
	"strings"
	"sync"

	"moniker/transport"
)

// Board is a transport.Network whose links can be cut and healed. Its methods may be called from any goroutine.
type Board struct {
	network transport.Network

	mu           sync.Mutex
	cut          map[string]bool
	changed      chan struct{}         // closed and replaced whenever links are cut or healed
	pendingClose map[string][]net.Conn // connections that were closed while their link was cut; the peer sees the close after the link heals
}

// New returns a Board that wraps network. Initially no link is cut.
func New(network transport.Network) *Board {
	return &Board{network: network, changed: make(chan struct{})}
}

// Listen listens on the underlying network.
func (b *Board) Listen(addr string) (net.Listener, error) { return b.network.Listen(addr) }

// Dial connects to addr. If addr is cut, Dial blocks until the link heals or ctx is done.
func (b *Board) Dial(ctx context.Context, addr string) (net.Conn, error) {
	for {
		cut, changed := b.linkState(addr)
		if !cut {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		}
	}
	raw, err := b.network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return newConn(raw, b, addr), nil
}

// Cut cuts the links to these addresses and heals all others.
func (b *Board) Cut(addrs ...string) {
	b.mu.Lock()
	b.cut = map[string]bool{}
	for _, a := range addrs {
		b.cut[a] = true
	}
	var toClose []net.Conn
	for a, conns := range b.pendingClose {
		if !b.cut[a] {
			toClose = append(toClose, conns...)
			delete(b.pendingClose, a)
		}
	}
	close(b.changed)
	b.changed = make(chan struct{})
	b.mu.Unlock()
	for _, c := range toClose {
		c.Close()
	}
}

// Follow reads commands from r, one per line, and executes them until EOF. "cut ADDR ADDR ..." cuts the given
// addresses and heals all others, and "heal" heals all addresses. Other lines are ignored. Follow calls done after
// each line.
func (b *Board) Follow(r io.Reader, done func()) {
	for lines := bufio.NewScanner(r); lines.Scan(); done() {
		switch fields := strings.Fields(lines.Text()); {
		case len(fields) > 0 && fields[0] == "cut":
			b.Cut(fields[1:]...)
		case len(fields) == 1 && fields[0] == "heal":
			b.Cut()
		}
	}
}

// linkState reports whether addr is cut, and returns a channel that is closed at the next call to Cut.
func (b *Board) linkState(addr string) (cut bool, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.cut[addr], b.changed
}

// deferCloseIfCut arranges for the connection to be closed when the link to addr heals. If the link is not cut, it
// does nothing and returns false.
func (b *Board) deferCloseIfCut(addr string, raw net.Conn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.cut[addr] {
		return false
	}
	if b.pendingClose == nil {
		b.pendingClose = map[string][]net.Conn{}
	}
	b.pendingClose[addr] = append(b.pendingClose[addr], raw)
	return true
}
