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

// provider gives raft the id of a server and its address. Raft keeps idle connections under that
// text, so it uses none to an address that the server has left.
type provider struct{ address func(id.Node) string }

// ServerAddr implements raft.ServerAddressProvider.
func (p provider) ServerAddr(server raft.ServerID) (raft.ServerAddress, error) {
	return raft.ServerAddress(string(server) + "@" + p.address(id.Node(server))), nil
}

// streamLayer provides the node's port to raft.
type streamLayer struct {
	*transport.Layer
	ctx        context.Context // ends with the node, so that no dial delays its shutdown
	dial       func(ctx context.Context, proto string, node id.Node) (*transport.Conn, error)
	advertised advertised
	callers    *callers
}

// Dial implements raft.StreamLayer. The address begins with the id of the node that must answer,
// see provider. So if another member has taken over an address, the wrong node cannot vote.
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
	return conn, nil
}

// dialError marks the failure of a new connection.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// Addr implements net.Listener. Raft sends this address to other nodes.
func (l *streamLayer) Addr() net.Addr { return l.advertised }

// advertised is the address at which other nodes reach this one.
type advertised string

// Network implements net.Addr.
func (advertised) Network() string { return "tcp" }

func (a advertised) String() string { return string(a) }
