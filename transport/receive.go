package transport

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Values of the greeting, which is the first byte that the server sends after the handshake. In TLS 1.3, the client's
// handshake completes before the server has checked the client's certificate. The greeting therefore reports whether
// the server accepted the client.
const (
	greetWelcome     = 1
	greetRemoved     = 2 // permanent refusal; the node that receives it shuts down
	greetFull        = 3
	greetUnknownPeer = 4 // temporary refusal; followed by the 8 bytes of Roster.AbsentAt
)

// serveConn authenticates a new connection and passes it to the handler of its protocol. It
// returns when the handler has finished.
func (p *Port) serveConn(ctx context.Context, raw net.Conn, config *tls.Config) {
	releaseSlot, ok := p.handshakes.acquire(raw)
	if !ok {
		raw.Close()
		return
	}
	raw.SetDeadline(time.Now().Add(p.config.HandshakeTimeout))
	secure, err := p.handshake(ctx, raw, config)
	if err != nil {
		releaseSlot()
		raw.Close()
		p.logRejected(raw, err)
		return
	}
	proto := secure.ConnectionState().NegotiatedProtocol
	if proto == joinProto {
		p.joins.serve(ctx, raw, secure, releaseSlot)
		return
	}
	conn, err := p.admitPeer(raw, secure)
	releaseSlot()
	if err != nil {
		raw.Close()
		p.logRejected(raw, err)
		return
	}
	p.routes[proto](ctx, conn)
}

// admitPeer checks that the peer is a member, and sends a greeting that accepts the connection or gives the reason
// for refusing it. The connection is added to the table before Config.Denied is called, so that Port.Drop finds it if
// the node is removed concurrently.
func (p *Port) admitPeer(raw net.Conn, secure *tls.Conn) (*Conn, error) {
	state := secure.ConnectionState()
	id, err := memberID(state.PeerCertificates[0], p.identity.Load().clusterID)
	if err != nil {
		return nil, err
	}
	conn := &Conn{Conn: secure, PeerID: id, raw: raw, table: p.conns}
	greeting := byte(greetWelcome)
	if !p.conns.add(conn) {
		greeting, err = greetFull, fmt.Errorf("node %s already has %d connections", id, maxConnsPerPeer)
	}
	switch {
	case p.config.Denied(id):
		greeting, err = greetRemoved, fmt.Errorf("node %s %w", id, errPeerRemoved)
		// refuse an unknown peer temporarily before checking its CA, because it may be a new member whose certificate
		// comes from a newer CA
	case err == nil && p.config.IsUnknownPeer(id):
		greeting, err = greetUnknownPeer, fmt.Errorf("node %s is an unknown peer", id)
	case !p.roster.Knows(id) && p.identity.Load().verifyCert(state.PeerCertificates[0]) != nil:
		greeting, err = greetUnknownPeer, fmt.Errorf("node %s is an unknown peer, and has a certificate of another CA", id)
	}
	answer := []byte{greeting}
	if greeting == greetUnknownPeer {
		answer = binary.BigEndian.AppendUint64(answer, p.roster.AbsentAt(id))
	}
	_, sendErr := secure.Write(answer)
	if err == nil {
		err = sendErr
	}
	if err == nil {
		err = raw.SetDeadline(time.Time{})
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

var errPeerRemoved = errors.New("was removed from this cluster")

// SetLogger replaces Config.Logger. Call it before Run.
func (p *Port) SetLogger(l hclog.Logger) { p.config.Logger = l }

// logRejected logs a failed handshake. The logging is rate-limited, because unauthenticated clients could otherwise
// flood the log.
func (p *Port) logRejected(raw net.Conn, err error) {
	// These errors are not logged. They mean that the port is stopping, the handshake was evicted from its slot, or
	// the client disconnected. A disconnect is normal when a node dials several members and another dial succeeds
	// first.
	for _, harmless := range []error{context.Canceled, net.ErrClosed, io.EOF, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, harmless) {
			return
		}
	}
	level, limit := hclog.Warn, &p.logLimit
	if errors.Is(err, errPeerRemoved) { // this refusal is expected, because a removed node learns of its removal by being refused
		level, limit = hclog.Info, &p.logRemoved
	}
	limit.Do(func() {
		p.config.Logger.Log(level, "rejected a connection on the node port", "from", raw.RemoteAddr().String(), "error", err)
	})
}
