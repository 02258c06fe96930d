// Package raftpeer lets a test send Raft's requests to a node, with the credentials of another node.
package raftpeer

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"moniker/transport"
)

// Proto is the name of Raft's protocol in the TLS handshake.
const Proto = "moniker-raft/3"

// NewTransport returns a transport that sends requests from a port which does not run. The caller must close it.
func NewTransport(port *transport.Port, timeout time.Duration) *raft.NetworkTransport {
	return raft.NewNetworkTransport(streamLayer{port.Layer(Proto), port}, 0, timeout, io.Discard)
}

type streamLayer struct {
	*transport.Layer
	port *transport.Port
}

func (l streamLayer) Dial(addr raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return Dial(l.port, string(addr))
}

// Dial connects to Raft at addr, and exchanges the greeting of a node that knows nothing about its peer.
func Dial(port *transport.Port, addr string) (net.Conn, error) {
	conn, err := port.Dial(context.Background(), Proto, addr, "")
	if err != nil {
		return nil, err
	}
	exchange := func(kind byte, payload string) error {
		if err := transport.WriteFrame(conn, kind, []byte(payload)); err != nil {
			return err
		}
		_, _, err := transport.ReadFrame(conn, 1<<10, nil)
		return err
	}
	const hello, upToDate = 1, 2
	if err := errors.Join(exchange(hello, "\x00\x04test\x00"), exchange(upToDate, "")); err != nil {
		conn.Close()
		return nil, err
	}
	return transport.NewRepeatConn(conn), nil
}
