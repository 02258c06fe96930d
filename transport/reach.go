package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
)

// reachProto is the protocol for checking that a joining node is reachable. It carries no data, because the handshake
// alone proves which node answered.
const reachProto = "moniker-reach/1"

// AnswerReaches responds to Port.Reaches probes on l, using the given key, until stop is called. It does not close l.
// ok is false if l lacks the SetDeadline method of TCP listeners.
func AnswerReaches(l net.Listener, key NodeKey) (stop func(), ok bool) {
	return Newcomer{Key: key}.Answer(l)
}

// Reaches returns nil if the node with the given ID is reachable at addr. That node must be running AnswerReaches.
func (p *Port) Reaches(ctx context.Context, addr, nodeID string) error {
	config := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{reachProto},
		InsecureSkipVerify: true, // only the key matters, and the handshake proves that the other side has it
		Time:               certVerificationTime,
		VerifyConnection: func(s tls.ConnectionState) error {
			pub, err := peerKey(s)
			if err == nil && s.NegotiatedProtocol != reachProto {
				err = errors.New("it is not a joining node")
			}
			if err == nil && NodeID(pub) != nodeID {
				err = fmt.Errorf("%s answered as %s: %w", addr, NodeID(pub), ErrWrongPeer)
			}
			return err
		},
	}
	raw, _, err := dialTLS(ctx, p.config.Network, addr, config)
	if err != nil {
		return err
	}
	return raw.Close()
}
