package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
)

// reachProto is spoken by a node that joins. It has no content: the handshake proves who
// answers.
const reachProto = "moniker-reach/1"

// AnswerReaches answers Port.Reaches on l, as the owner of key, until stop is called. l stays
// open. AnswerReaches returns false if l cannot be interrupted, which TCP can.
func AnswerReaches(l net.Listener, key NodeKey) (stop func(), ok bool) {
	return Newcomer{Key: key}.Answer(l)
}

// Reaches returns nil if the node with this ID answers at addr. It must be in AnswerReaches.
func (p *Port) Reaches(ctx context.Context, addr, nodeID string) error {
	config := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{reachProto},
		InsecureSkipVerify: true, // only the key matters, and the handshake proves that the other side has it
		Time:               certTime,
		VerifyConnection: func(s tls.ConnectionState) error {
			pub, err := peerKey(s)
			if err == nil && s.NegotiatedProtocol != reachProto {
				err = errors.New("it is no node that joins")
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
