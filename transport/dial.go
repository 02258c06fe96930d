package transport

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"
)

// ErrRemoved means that a member refused the connection because this node was removed from the cluster. Removal is
// permanent.
var ErrRemoved = errors.New("this node was removed from the cluster")

// ErrUnknownPeer means that the remote node refused the connection because it does not know this node as a member. The
// remote node may just be lagging, so the caller should retry.
var ErrUnknownPeer = errors.New("this node is not known there yet")

// UnknownPeerError is an ErrUnknownPeer that also reports which version of the remote node's member list lacks this node
// (Roster.AbsentAt). If this node became a member before that version, replication lag on the remote node cannot
// explain the refusal.
type UnknownPeerError struct{ AbsentAt uint64 }

func (UnknownPeerError) Error() string { return ErrUnknownPeer.Error() }

// Unwrap returns ErrUnknownPeer.
func (UnknownPeerError) Unwrap() error { return ErrUnknownPeer }

// Dial opens a connection for a protocol to addr. When it returns, both sides are
// authenticated and the other side has accepted the connection. If wantID is not empty and
// another node answers, the error is ErrWrongPeer and names that node. If wantID is empty, any
// member is accepted. Dial fails after the handshake timeout, or when ctx ends. The connection
// stays open after ctx ends.
func (p *Port) Dial(ctx context.Context, proto, addr, wantID string) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, p.config.HandshakeTimeout)
	defer cancel()
	config := p.identity.Load().memberClientConfig(proto, addr, wantID, p.config.Denied, p.roster)
	raw, secure, err := dialTLS(ctx, p.config.Network, addr, config)
	if wantID != "" {
		var other OtherClusterError
		errors.As(err, &other)
		p.observer.Dialled(wantID, addr, other.Cluster)
	}
	if err != nil {
		return nil, err
	}
	state := secure.ConnectionState()
	id, err := memberID(state.PeerCertificates[0], p.identity.Load().clusterID)
	if err != nil {
		raw.Close()
		return nil, err
	}
	conn := &Conn{Conn: secure, PeerID: id, raw: raw, table: p.conns}
	if !p.conns.add(conn) {
		raw.Close()
		return nil, fmt.Errorf("connect to %s: this node is stopping, or already has %d connections to it: %w", addr, maxConnsPerPeer, net.ErrClosed)
	}
	err = withContext(ctx, raw, func() error { return readGreeting(secure, proto, addr) })
	if err == nil && p.config.Denied(id) {
		err = fmt.Errorf("%s is node %s, which was removed from this cluster", addr, id)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func readGreeting(secure *tls.Conn, proto, addr string) error {
	var greeting [1]byte
	if _, err := io.ReadFull(secure, greeting[:]); err != nil {
		return explainHandshakeError(addr, err)
	}
	switch greeting[0] {
	case greetWelcome:
		return nil
	case greetRemoved:
		return fmt.Errorf("%s refused the connection: %w", addr, ErrRemoved)
	case greetUnknownPeer:
		var unknownErr UnknownPeerError
		_ = binary.Read(secure, binary.BigEndian, &unknownErr.AbsentAt) // AbsentAt stays zero if the connection closes first
		return fmt.Errorf("%s refused the connection: %w", addr, unknownErr)
	case greetFull:
		return fmt.Errorf("%s refused the connection: it is stopping, or has too many connections from this node", addr)
	}
	return fmt.Errorf("%s sent an unknown answer (%[3]d) for %[2]s. It may run another version of moniker", addr, proto, greeting[0])
}

// dialTLS connects and performs the TLS handshake under ctx. It leaves no deadline on the
// connection.
func dialTLS(ctx context.Context, network Network, addr string, config *tls.Config) (net.Conn, *tls.Conn, error) {
	raw, err := network.Dial(ctx, addr)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot connect to %s. Check the address, and that a node is running there: %w", addr, err)
	}
	secure := tls.Client(raw, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, nil, explainHandshakeError(addr, err)
	}
	return raw, secure, nil
}

// withContext runs f, which does I/O on conn. If ctx ends before f returns, withContext interrupts that I/O by
// setting a deadline on conn. If withContext returns nil, conn has no deadline.
func withContext(ctx context.Context, conn net.Conn, f func() error) error {
	ended := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(ended)
		conn.SetDeadline(time.Unix(1, 0))
	})
	err := f()
	if !stop() {
		<-ended
		if cause := context.Cause(ctx); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			return cause
		}
	}
	return err
}

// explainHandshakeError adds the probable cause of a failed handshake, for the operator.
func explainHandshakeError(addr string, err error) error {
	var (
		notTLS tls.RecordHeaderError
		alert  tls.AlertError
	)
	switch {
	case strings.HasPrefix(err.Error(), addr): // the error from memberClientConfig already includes an explanation
		return err
	case errors.As(err, &notTLS):
		return fmt.Errorf("%s does not use TLS. Use the address of the node port, not of the SSH port: %w", addr, err)
	case errors.As(err, &alert), isRemoteAlert(err):
		return fmt.Errorf("%s refused the connection. It has an empty data directory, belongs to another cluster, or runs an older release that does not support this protocol: %w", addr, err)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s accepted the connection but did not complete the handshake in time: %w", addr, err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%s closed the connection during the handshake. It may be overloaded or run another version: %w", addr, err)
	}
	return fmt.Errorf("handshake with %s: %w", addr, err)
}
