package transport

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"
)

// maxConcurrentJoins is the maximum number of nodes with a valid token that wait for the
// cluster's decision at the same time.
const maxConcurrentJoins = 16

// JoinRequest is the request of a node that has proven that it knows a token.
type JoinRequest struct {
	TokenID string
	PeerID  string            // the ID of the joining node, derived from its public key
	PeerPub ed25519.PublicKey // the joining node's public key; the node has proven that it holds the private key
	Payload []byte            // opaque, at most 64 KiB
}

// joinHandler is the server side of the join protocol.
type joinHandler struct {
	port   *Port
	lookup func(ctx context.Context, tokenID string) (key [32]byte, ok bool)
	admit  func(ctx context.Context, request JoinRequest) (response []byte, err error)
	slots  chan struct{} // limits concurrent calls to the admit callback
}

// HandleJoin enables the join protocol on the port. The lookup callback returns the key of a token (JoinToken.Key),
// or false if the token is unknown or already used. Unauthenticated clients can trigger lookup, so it must be cheap.
// The admit callback runs once for each request that proves knowledge of a token, and must ensure that each token is
// used only once. The result of admit is sent to the joining node with a MAC. That result is a response (at most 1
// MiB), a *RedirectError, or another error, whose text (at most 1 KiB) is shown to the operator.
func (p *Port) HandleJoin(
	lookup func(ctx context.Context, tokenID string) (key [32]byte, ok bool),
	admit func(ctx context.Context, request JoinRequest) (response []byte, err error),
) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.started {
		panic("transport: joining added to a port that runs")
	}
	p.joins = &joinHandler{port: p, lookup: lookup, admit: admit, slots: make(chan struct{}, maxConcurrentJoins)}
}

// serve handles one join request. Until the node has proven that it knows a token, its connection occupies a
// handshake slot and is subject to the handshake deadline.
func (d *joinHandler) serve(ctx context.Context, raw net.Conn, secure *tls.Conn, releaseSlot func()) {
	conn := &Conn{Conn: secure, raw: raw, table: d.port.conns}
	defer conn.Close()
	handshakeCtx, cancel := context.WithTimeout(ctx, d.port.config.HandshakeTimeout)
	proof, key, request, err := authenticateJoinRequest(handshakeCtx, secure, d.port.config.Credentials.Key.Public(), d.lookup)
	cancel()
	releaseSlot()
	conn.PeerID = NodeID(request.PeerPub)
	if err != nil {
		d.port.logRejected(raw, fmt.Errorf("join request: %w", err))
		return
	}
	request.PeerID = conn.PeerID
	if !d.port.conns.add(conn) { // track the connection so that it is closed when Run ends
		return
	}
	raw.SetDeadline(time.Now().Add(joinTimeout))
	kind, body := d.requestAdmission(ctx, request)
	WriteFrame(secure, kind, proof.signResponse(key, kind, body))
}

// errSecretMismatch is logged when a joining node has a different shared secret than this node.
var errSecretMismatch = errors.New("its shared secret is not that of this node")

// authenticateJoinRequest reads a join request and verifies that the sender knows the token. If verification fails,
// it sends a refusal. An unknown token and a wrong secret follow the same code path, so that the sender cannot
// distinguish them.
func authenticateJoinRequest(
	ctx context.Context, secure *tls.Conn, localKey ed25519.PublicKey, lookup func(ctx context.Context, tokenID string) ([32]byte, bool),
) (proof joinProof, key [32]byte, request JoinRequest, err error) {
	pub, err := peerKey(secure.ConnectionState())
	if err != nil {
		return proof, key, request, err
	}
	request.PeerPub = pub
	kind, payload, err := ReadFrame(secure, 1+maxTokenID+macSize+maxJoinRequest, nil)
	if err != nil {
		return proof, key, request, err
	}
	if kind != kindJoin {
		return proof, key, request, fmt.Errorf("got a frame of kind %d instead of a join request", kind)
	}
	msg, err := decodeJoinRequest(payload)
	if err != nil {
		return proof, key, request, err
	}
	if proof, err = newJoinProof(secure, msg.tokenID, localKey, false); err != nil {
		return proof, key, request, err
	}
	key, known := lookup(ctx, msg.tokenID)
	validMAC := hmac.Equal(msg.mac, proof.mac(key, roleJoiner, kindJoin, msg.payload))
	if !known || !validMAC {
		WriteFrame(secure, kindTokenRefused, nil)
		if msg.tokenID == SecretID {
			return proof, key, request, errSecretMismatch
		}
		return proof, key, request, ErrTokenRefused
	}
	request.TokenID, request.Payload = msg.tokenID, msg.payload
	return proof, key, request, nil
}

// requestAdmission runs the admit callback and returns the frame kind and body of the response.
func (d *joinHandler) requestAdmission(ctx context.Context, request JoinRequest) (kind byte, body []byte) {
	if d.port.config.Denied(request.PeerID) {
		return kindRefused, fmt.Appendf(nil, "this node (%s) was removed from the cluster and cannot return. Start it with an empty data directory, so that it gets a new key", request.PeerID)
	}
	select {
	case d.slots <- struct{}{}:
		defer func() { <-d.slots }()
	default:
		return kindRefused, []byte("too many nodes are joining at the same time. Try again in a moment")
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	response, err := d.admit(ctx, request)
	var redirect *RedirectError
	switch {
	case errors.As(err, &redirect):
		return kindRedirect, []byte(sanitizeText(redirect.Addr, maxJoinText))
	case err != nil:
		return kindRefused, []byte(sanitizeText(err.Error(), maxJoinText))
	case len(response) > maxJoinResponse:
		return kindRefused, fmt.Appendf(nil, "internal error: the answer has %d bytes, the limit is %d", len(response), maxJoinResponse)
	}
	return kindAdmitted, response
}
