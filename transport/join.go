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
	joinTimeout     = 30 * time.Second // how long both the joining node and the server wait for the cluster to admit or refuse the node
)

// ErrTokenRefused means that a join token is unknown, used or expired, or that its secret is wrong. The server does
// not reveal which case applies. The refusal is not authenticated, because without a valid token the two sides share
// no key for a MAC.
var ErrTokenRefused = errors.New("the join token was refused. It is unknown, used or expired, or the connection is intercepted. Create a new token with: moniker admin token create")

// ErrServerUnproven means that the server did not prove that it knows the token, so its response was ignored.
var ErrServerUnproven = errors.New("the other side did not prove that it knows the join token. It belongs to another cluster, or the connection is intercepted")

// RefusedError is an authenticated refusal by the cluster. Text is for the operator.
type RefusedError struct{ Text string }

func (e *RefusedError) Error() string { return "the cluster refused: " + e.Text }

// RedirectError means that the join request should be sent to the node at Addr instead.
type RedirectError struct{ Addr string }

func (e *RedirectError) Error() string { return "ask " + e.Addr + " instead" }

// Join asks the node at addr to admit this node, identified by key, to the cluster. It returns the response and the
// ID of the responding node. The request is limited to 64 KiB and the response to 1 MiB.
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
	config, err := joinClientConfig(key)
	if err != nil {
		return nil, "", fmt.Errorf("join: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout+defaultHandshakeTimeout)
	defer cancel()
	raw, secure, err := dialForJoin(ctx, network, addr, config)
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
		response, err = sendJoinRequest(secure, proof, token.Key(), request)
		return err
	})
	if err != nil {
		return nil, "", fmt.Errorf("join through %s: %w", addr, err)
	}
	return response, NodeID(proof.server), nil
}

// dialForJoin connects to addr and completes the TLS handshake within defaultHandshakeTimeout.
func dialForJoin(ctx context.Context, network Network, addr string, config *tls.Config) (net.Conn, *tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultHandshakeTimeout)
	defer cancel()
	return dialTLS(ctx, network, addr, config)
}

func sendJoinRequest(conn io.ReadWriter, proof joinProof, key [32]byte, request []byte) ([]byte, error) {
	msg := joinRequest{tokenID: proof.tokenID, mac: proof.mac(key, roleJoiner, kindJoin, request), payload: request}
	if err := WriteFrame(conn, kindJoin, msg.encode()); err != nil {
		return nil, err
	}
	kind, payload, err := ReadFrame(conn, macSize+maxJoinResponse, nil)
	if err != nil {
		return nil, fmt.Errorf("the connection was lost before the answer. This node may or may not have been admitted: %w", err)
	}
	return proof.verifyResponse(key, kind, payload)
}

// joinClientConfig returns the TLS config of a joining node. The node presents a self-signed certificate to prove
// that it holds its key. The server is authenticated by its proof of the token, not by TLS.
func joinClientConfig(key NodeKey) (*tls.Config, error) {
	if key.IsZero() {
		return nil, errors.New("no node key")
	}
	template := newCertTemplate("joining", key.Public())
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key.private)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key.private}},
		NextProtos:         []string{joinProto},
		InsecureSkipVerify: true, // the CA is not known yet, so nothing is trusted until the token proof is verified
		VerifyConnection:   checkJoinPeer,
		Time:               certVerificationTime,
	}, nil
}

// joinServerConfig returns the TLS server config for join requests. It accepts any client certificate, because only
// the key matters and TLS verifies that the client holds it.
func (i *tlsIdentity) joinServerConfig() *tls.Config {
	c := i.baseTLSConfig(joinProto)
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
