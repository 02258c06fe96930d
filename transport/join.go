package transport

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

const (
	joinProto       = "moniker-join/1"
	maxJoinRequest  = 64 << 10
	maxJoinResponse = 1 << 20
	maxJoinText     = 1 << 10
	joinTimeout     = 30 * time.Second // time limit for the cluster's decision, on both sides
)

// ErrTokenRefused marks a token that the cluster does not know, that was used or has expired,
// or whose secret is wrong. The answer does not say which. It is also not authenticated,
// because that would need the token's key.
var ErrTokenRefused = errors.New("the join token was refused. It is unknown, used or expired, or the connection is intercepted. Make a new token with: moniker admin token create")

// ErrServerUnproven marks an answer from a server that does not know the token. The answer was
// ignored.
var ErrServerUnproven = errors.New("the other side did not prove that it knows the join token. It belongs to another cluster, or the connection is intercepted")

// RefusedError is an authenticated refusal by the cluster. Text is for the operator.
type RefusedError struct{ Text string }

func (e *RefusedError) Error() string { return "the cluster refused: " + e.Text }

// RedirectError says which other node to ask.
type RedirectError struct{ Addr string }

func (e *RedirectError) Error() string { return "ask " + e.Addr + " instead" }

// Join asks the node at addr to admit the owner of key. It returns the response and the ID of
// that node. The request may have at most 64 KiB, the response at most 1 MiB.
//
// Join trusts no answer before the other side has proven that it knows the token. The only
// exception is ErrTokenRefused. If the cluster refuses, the error is a *RefusedError or a
// *RedirectError. After any other error, the result is unknown: the cluster may have admitted
// the node and used up the token.
func Join(ctx context.Context, network Network, addr string, token JoinToken, key NodeKey, request []byte) (response []byte, serverID string, err error) {
	if len(request) > maxJoinRequest {
		return nil, "", fmt.Errorf("join: the request has %d bytes, the limit is %d", len(request), maxJoinRequest)
	}
	if err := checkTokenID(token.ID); err != nil {
		return nil, "", fmt.Errorf("join: %w", err)
	}
	config, err := joinClient(key)
	if err != nil {
		return nil, "", fmt.Errorf("join: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout+defaultHandshakeTimeout)
	defer cancel()
	raw, secure, err := joinDial(ctx, network, addr, config)
	if err != nil {
		return nil, "", err
	}
	conn := &Conn{Conn: secure, raw: raw}
	defer conn.Close()
	proof, err := newJoinProof(secure, token.ID, key.Public(), true)
	if err != nil {
		return nil, "", err
	}
	err = withContext(ctx, raw, func() error {
		response, err = joinExchange(secure, proof, token.Key(), request)
		return err
	})
	if err != nil {
		return nil, "", fmt.Errorf("join through %s: %w", addr, err)
	}
	return response, NodeID(proof.server), nil
}

// joinDial connects and performs the handshake within the time of a normal handshake.
func joinDial(ctx context.Context, network Network, addr string, config *tls.Config) (net.Conn, *tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultHandshakeTimeout)
	defer cancel()
	return dialTLS(ctx, network, addr, config)
}

func joinExchange(conn io.ReadWriter, proof joinProof, key [32]byte, request []byte) ([]byte, error) {
	msg := joinRequest{tokenID: proof.tokenID, mac: proof.mac(key, roleJoiner, kindJoin, request), payload: request}
	if err := WriteFrame(conn, kindJoin, msg.encode()); err != nil {
		return nil, err
	}
	kind, payload, err := ReadFrame(conn, macSize+maxJoinResponse, nil)
	if err != nil {
		return nil, fmt.Errorf("the connection was lost before the answer. This node may or may not have been admitted: %w", err)
	}
	return proof.open(key, kind, payload)
}

// joinClient returns the TLS settings of a joining node. It uses a self-signed certificate,
// which proves that the node has the key. The other side is authenticated by its proof, not by
// TLS.
func joinClient(key NodeKey) (*tls.Config, error) {
	if key.IsZero() {
		return nil, errors.New("no node key")
	}
	template := newTemplate("joining", key.Public())
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key.private)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key.private}},
		NextProtos:         []string{joinProto},
		InsecureSkipVerify: true, // the node does not know the authority yet; it trusts nothing before the proof
		VerifyConnection:   checkJoinPeer,
		Time:               certTime,
	}, nil
}

// joinServer accepts any certificate. Only its key matters, and TLS verifies that the client
// has it.
func (i *identity) joinServer() *tls.Config {
	c := i.baseTLS(joinProto)
	c.ClientAuth = tls.RequireAnyClientCert
	c.VerifyConnection = checkJoinPeer
	return c
}

func checkJoinPeer(s tls.ConnectionState) error {
	if s.NegotiatedProtocol != joinProto {
		return errors.New("the other side does not accept joining nodes. Use the address of the node port of a running node")
	}
	_, err := peerKey(s)
	return err
}

func peerKey(s tls.ConnectionState) (ed25519.PublicKey, error) {
	if len(s.PeerCertificates) == 0 {
		return nil, errors.New("the other side sent no certificate")
	}
	pub, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok {
		return nil, errors.New("the other side's key is not ed25519")
	}
	return bytes.Clone(pub), nil
}
