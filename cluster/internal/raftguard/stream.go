package raftguard

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/transport"
)

// addressProvider supplies raft with server addresses of the form "id@address". Raft pools idle connections by that
// string, so it never reuses a connection to a server's old address.
type addressProvider struct{ address func(id.Node) string }

// ServerAddr implements raft.ServerAddressProvider.
func (p addressProvider) ServerAddr(server raft.ServerID) (raft.ServerAddress, error) {
	return raft.ServerAddress(string(server) + "@" + p.address(id.Node(server))), nil
}

// streamLayer provides the node's port to raft.
type streamLayer struct {
	*transport.Layer
	ctx        context.Context // canceled when the node stops, so that dials do not delay shutdown
	dial       func(ctx context.Context, proto string, node id.Node) (*transport.Conn, error)
	advertised advertisedAddr
	inbound    *inboundConns
	disk       diskGate
}

// Dial implements raft.StreamLayer. It connects only to the node whose id is in the address (see addressProvider). A
// member that has taken over an address therefore cannot vote on behalf of the address's previous owner.
func (l *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	node, _, _ := strings.Cut(string(address), "@")
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	conn, err := l.dial(ctx, Proto, id.Node(node))
	if err != nil {
		return nil, dialError{err}
	}
	if err := l.Greet(ctx, conn); err != nil {
		conn.Close()
		return nil, dialError{err}
	}
	return transport.NewRepeatConn(conn), nil
}

// dialError marks the failure of a new connection.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// Addr implements net.Listener. Raft sends this address to other nodes.
func (l *streamLayer) Addr() net.Addr { return l.advertised }

// advertisedAddr is the address at which other nodes reach this one.
type advertisedAddr string

// Network implements net.Addr.
func (advertisedAddr) Network() string { return "tcp" }

func (a advertisedAddr) String() string { return string(a) }
