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

// Newcomer answers at the address of a node that is no member yet, and so has no Port.
type Newcomer struct {
	Key NodeKey

	// Describe returns the answer to a Join that has proven Secret. If it is nil, there is no such answer.
	Describe func() []byte
	Secret   JoinToken

	// Called reports a member of any cluster that dials this address. It may be nil, and must not block.
	Called func(Caller)
}

// Answer answers Port.Reaches, NodeAt and Join on l until stop is called. l stays open. ok is false if l
// cannot be interrupted, which TCP can.
func (n Newcomer) Answer(l net.Listener) (stop func(), ok bool) {
	own, err := joinClient(n.Key)
	if err != nil {
		return func() {}, false
	}
	reach, join := own.Clone(), own.Clone()
	reach.NextProtos, reach.VerifyConnection = []string{reachProto}, nil
	join.ClientAuth, join.SessionTicketsDisabled = tls.RequireAnyClientCert, true
	return handshakeAll(l, n.describe, func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if n.Describe != nil && slices.Equal(hello.SupportedProtos, join.NextProtos) {
			return join, nil
		}
		if caller, isNode := callerOf(hello); isNode && n.Called != nil {
			n.Called(caller)
		}
		return reach, nil
	})
}

// describe answers a Join.
func (n Newcomer) describe(ctx context.Context, secure *tls.Conn) {
	if secure.ConnectionState().NegotiatedProtocol != joinProto {
		return
	}
	proof, key, _, err := proveJoin(ctx, secure, n.Key.Public(), func(_ context.Context, tokenID string) ([32]byte, bool) {
		return n.Secret.Key(), tokenID == n.Secret.ID
	})
	if err == nil {
		WriteFrame(secure, kindAdmitted, proof.seal(key, kindAdmitted, n.Describe()))
	}
}

// handshakeAll answers each connection of l with a handshake, calls then if that succeeds, and closes the
// connection, until stop is called. l stays open. ok is false if l cannot be interrupted.
func handshakeAll(l net.Listener, then func(context.Context, *tls.Conn), choose func(*tls.ClientHelloInfo) (*tls.Config, error)) (stop func(), ok bool) {
	interruptible, ok := l.(interface{ SetDeadline(time.Time) error })
	if !ok {
		return func() {}, false
	}
	ctx, cancel := context.WithCancel(context.Background())
	slots := &handshakeSlots{limit: defaultMaxHandshakes}
	answer := func(raw net.Conn) {
		defer raw.Close()
		leave, ok := slots.acquire(raw)
		if !ok {
			return
		}
		defer leave()
		raw.SetDeadline(time.Now().Add(defaultHandshakeTimeout))
		if secure := tls.Server(raw, &tls.Config{GetConfigForClient: choose}); secure.HandshakeContext(ctx) == nil {
			then(ctx, secure)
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
