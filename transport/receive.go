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

// The first byte that the accepting side sends. In TLS 1.3, the handshake of the dialling
// side is complete before the other side has checked its certificate, so it needs an answer.
const (
	greetWelcome  = 1
	greetRemoved  = 2 // for ever, so a node of release 0.1.0 or later stops
	greetFull     = 3
	greetStranger = 4 // for now; the 8 bytes of Roster.AbsentAt follow
)

// receive authenticates a new connection and passes it to the handler of its protocol. It
// returns when the handler has finished.
func (p *Port) receive(ctx context.Context, raw net.Conn, config *tls.Config) {
	leave, ok := p.handshakes.acquire(raw)
	if !ok {
		raw.Close()
		return
	}
	raw.SetDeadline(time.Now().Add(p.config.HandshakeTimeout))
	secure, err := p.handshake(ctx, raw, config)
	if err != nil {
		leave()
		raw.Close()
		p.logRejected(raw, err)
		return
	}
	proto := secure.ConnectionState().NegotiatedProtocol
	if proto == joinProto {
		p.joins.serve(ctx, raw, secure, leave)
		return
	}
	conn, err := p.greet(raw, secure)
	leave()
	if err != nil {
		raw.Close()
		p.logRejected(raw, err)
		return
	}
	p.routes[proto](ctx, conn)
}

// greet accepts a member's connection, or tells the other side why not. The connection is
// added to the table before Denied is called, so that Drop finds it if the node is removed in
// the meantime.
func (p *Port) greet(raw net.Conn, secure *tls.Conn) (*Conn, error) {
	state := secure.ConnectionState()
	id, err := memberID(state.PeerCertificates[0], p.identity.Load().clusterID)
	if err != nil {
		return nil, err
	}
	_, version := splitVersion(state.NegotiatedProtocol)
	conn := &Conn{Conn: secure, PeerID: id, Version: version, raw: raw, table: p.conns}
	greeting := byte(greetWelcome)
	if !p.conns.add(conn) {
		greeting, err = greetFull, fmt.Errorf("node %s already has %d connections", id, maxConnsPerPeer)
	}
	switch {
	case p.config.Denied(id):
		greeting, err = greetRemoved, fmt.Errorf("node %s %w", id, errShutOut)
	case err == nil && p.config.Stranger(id): // before the CA is checked, because it may be a new member with a newer CA
		greeting, err = greetStranger, fmt.Errorf("node %s is not known as a member", id)
	case !p.roster.Knows(id) && p.identity.Load().verify(state.PeerCertificates[0]) != nil:
		greeting, err = greetStranger, fmt.Errorf("node %s is not known as a member, and has a certificate of another CA", id)
	}
	answer := []byte{greeting}
	if greeting == greetStranger {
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

var errShutOut = errors.New("was removed from this cluster")

// SetLogger replaces Config.Logger. Call it before Run.
func (p *Port) SetLogger(l hclog.Logger) { p.config.Logger = l }

// logRejected logs a failed handshake. The number of log lines is limited, because anyone can
// cause them.
func (p *Port) logRejected(raw net.Conn, err error) {
	// The port is stopping, the slot was needed, or the client has left. A node leaves if another dial was faster.
	for _, harmless := range []error{context.Canceled, net.ErrClosed, io.EOF, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, harmless) {
			return
		}
	}
	level, limit := hclog.Warn, &p.logLimit
	if errors.Is(err, errShutOut) { // this is how a node learns of its removal
		level, limit = hclog.Info, &p.logRemoved
	}
	limit.Do(func() {
		p.config.Logger.Log(level, "rejected a connection on the node port", "from", raw.RemoteAddr().String(), "error", err)
	})
}
