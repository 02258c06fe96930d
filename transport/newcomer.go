package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

// Newcomer responds to other nodes on behalf of a node that is not yet a cluster member and therefore has no Port.
type Newcomer struct {
	Key NodeKey

	// Describe returns the response to a Join request whose sender has proven that it knows the shared secret. If
	// Describe is nil, Join requests are not answered.
	Describe func() []byte
	Secret   JoinToken

	// Called is invoked when a member of any cluster dials this address. It may be nil and must not block.
	Called func(Caller)
}

// Answer serves Port.Reaches, NodeAt and Join requests on l until stop is called. It does not close l. ok is false if
// l lacks the SetDeadline method of TCP listeners, which is needed to interrupt Accept.
func (n Newcomer) Answer(l net.Listener) (stop func(), ok bool) {
	base, err := joinClientConfig(n.Key)
	if err != nil {
		return func() {}, false
	}
	reach, join := base.Clone(), base.Clone()
	reach.NextProtos, reach.VerifyConnection = []string{reachProto}, nil
	join.ClientAuth, join.SessionTicketsDisabled = tls.RequireAnyClientCert, true
	return serveHandshakes(l, n.handleJoin, func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if n.Describe != nil && slices.Equal(hello.SupportedProtos, join.NextProtos) {
			return join, nil
		}
		if caller, isNode := callerFromClientHello(hello); isNode && n.Called != nil {
			n.Called(caller)
		}
		return reach, nil
	})
}

// handleJoin responds to an authenticated Join request with the result of n.Describe.
func (n Newcomer) handleJoin(ctx context.Context, secure *tls.Conn) {
	if secure.ConnectionState().NegotiatedProtocol != joinProto {
		return
	}
	proof, key, _, err := authenticateJoinRequest(ctx, secure, n.Key.Public(), func(_ context.Context, tokenID string) ([32]byte, bool) {
		return n.Secret.Key(), tokenID == n.Secret.ID
	})
	if err == nil {
		WriteFrame(secure, kindAdmitted, proof.signResponse(key, kindAdmitted, n.Describe()))
	}
}

// serveHandshakes accepts connections on l until stop is called. For each connection, it performs a TLS handshake,
// calls handle on success, and closes the connection. It does not close l. ok is false if l has no SetDeadline method
// with which to interrupt Accept.
func serveHandshakes(l net.Listener, handle func(context.Context, *tls.Conn), getConfig func(*tls.ClientHelloInfo) (*tls.Config, error)) (stop func(), ok bool) {
	interruptible, ok := l.(interface{ SetDeadline(time.Time) error })
	if !ok {
		return func() {}, false
	}
	ctx, cancel := context.WithCancel(context.Background())
	slots := &handshakeSlots{limit: defaultMaxHandshakes}
	answer := func(raw net.Conn) {
		defer raw.Close()
		releaseSlot, ok := slots.acquire(raw)
		if !ok {
			return
		}
		defer releaseSlot()
		raw.SetDeadline(time.Now().Add(defaultHandshakeTimeout))
		if secure := tls.Server(raw, &tls.Config{GetConfigForClient: getConfig}); secure.HandshakeContext(ctx) == nil {
			handle(ctx, secure)
		}
	}
	var work sync.WaitGroup
	work.Go(func() {
		for {
			switch raw, err := l.Accept(); {
			case err == nil:
				work.Go(func() { answer(raw) })
			case ctx.Err() != nil || errors.Is(err, net.ErrClosed):
				return
			default: // the process probably has no free file descriptors
				select {
				case <-time.After(100 * time.Millisecond):
				case <-ctx.Done():
				}
			}
		}
	})
	return func() {
		cancel()
		interruptible.SetDeadline(time.Unix(1, 0))
		slots.close()
		work.Wait()
		interruptible.SetDeadline(time.Time{})
	}, true
}
