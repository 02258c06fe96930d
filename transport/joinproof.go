package transport

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// Frame kinds of the join protocol. The values are part of the protocol and must not be renumbered.
const (
	kindJoin         = 1 // from the joining node: token ID, MAC, request
	kindAdmitted     = 2 // from the server: MAC, response
	kindRefused      = 3 // from the server: MAC, text for the operator
	kindRedirect     = 4 // from the server: MAC, address
	kindTokenRefused = 5 // from the server: empty; the token was refused, so there is no key for a MAC
)

const (
	macSize    = sha256.Size
	roleJoiner = "moniker join v1 joiner"
	roleServer = "moniker join v1 server"
)

// joinProof holds the values that bind a join MAC to one connection. The exporter is secret keying material from the
// TLS session. A man in the middle has two sessions with different exporters, so a MAC from one session is invalid in
// the other.
type joinProof struct {
	exporter       []byte
	tokenID        string
	joiner, server ed25519.PublicKey
}

// newJoinProof returns the joinProof for a connection that has completed its handshake.
func newJoinProof(conn *tls.Conn, tokenID string, localKey ed25519.PublicKey, joining bool) (joinProof, error) {
	state := conn.ConnectionState()
	exporter, err := state.ExportKeyingMaterial("EXPORTER-moniker-join", nil, 32)
	if err != nil {
		return joinProof{}, err
	}
	peer, err := peerKey(state)
	if err != nil {
		return joinProof{}, err
	}
	p := joinProof{exporter: exporter, tokenID: tokenID, joiner: peer, server: localKey}
	if joining {
		p.joiner, p.server = localKey, peer
	}
	return p, nil
}

// mac returns a MAC that proves knowledge of key. The MAC is valid only for this connection and the given role, kind
// and payload. Each input is length-prefixed, so that different inputs cannot produce the same byte sequence.
func (p joinProof) mac(key [32]byte, role string, kind byte, payload []byte) []byte {
	mac := hmac.New(sha256.New, key[:])
	for _, part := range [][]byte{[]byte(role), p.exporter, []byte(p.tokenID), p.joiner, p.server, {kind}, payload} {
		mac.Write(binary.BigEndian.AppendUint64(nil, uint64(len(part))))
		mac.Write(part)
	}
	return mac.Sum(nil)
}

// signResponse returns the server's response body, prefixed with its MAC.
func (p joinProof) signResponse(key [32]byte, kind byte, body []byte) []byte {
	return append(p.mac(key, roleServer, kind, body), body...)
}

// verifyResponse checks the MAC of the server's response and returns the body. A refusal or redirect is returned as
// an error.
func (p joinProof) verifyResponse(key [32]byte, kind byte, payload []byte) ([]byte, error) {
	if kind == kindTokenRefused {
		return nil, ErrTokenRefused
	}
	if len(payload) < macSize {
		return nil, ErrServerUnproven
	}
	mac, body := payload[:macSize], payload[macSize:]
	if !hmac.Equal(mac, p.mac(key, roleServer, kind, body)) {
		return nil, ErrServerUnproven
	}
	switch kind {
	case kindAdmitted:
		return body, nil
	case kindRefused:
		return nil, &RefusedError{Text: sanitizeText(string(body), maxJoinText)}
	case kindRedirect:
		return nil, &RedirectError{Addr: sanitizeText(string(body), maxJoinText)}
	}
	return nil, fmt.Errorf("unknown answer (kind %d): the other node runs a newer version", kind)
}

// joinRequest is encoded as the length of the ID (1 byte), ID, MAC and payload.
type joinRequest struct {
	tokenID string
	mac     []byte
	payload []byte
}

func (r joinRequest) encode() []byte {
	b := append([]byte{byte(len(r.tokenID))}, r.tokenID...)
	b = append(b, r.mac...)
	return append(b, r.payload...)
}

func decodeJoinRequest(b []byte) (joinRequest, error) {
	if len(b) == 0 || len(b) < 1+int(b[0])+macSize {
		return joinRequest{}, errors.New("incomplete join request")
	}
	n := int(b[0])
	id := string(b[1 : 1+n])
	if err := checkTokenID(id); err != nil {
		return joinRequest{}, err
	}
	return joinRequest{tokenID: id, mac: b[1+n : 1+n+macSize], payload: b[1+n+macSize:]}, nil
}

// sanitizeText truncates text exchanged with another node to max bytes and removes control characters.
func sanitizeText(s string, max int) string {
	if len(s) > max {
		s = s[:max]
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case r < ' ' || (0x7f <= r && r < 0xa0):
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, ""))
}
