package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeAdmitter provides the HandleJoin callbacks for a single token, and records the requests.
type fakeAdmitter struct {
	token JoinToken
	got   []JoinRequest
	err   error
}

func (a *fakeAdmitter) lookup(_ context.Context, id string) ([32]byte, bool) {
	if id != a.token.ID {
		return [32]byte{}, false
	}
	return a.token.Key(), true
}

func (a *fakeAdmitter) admit(_ context.Context, r JoinRequest) ([]byte, error) {
	a.got = append(a.got, r)
	return []byte("welcome"), a.err
}

// withJoinServer runs a node at b:1 that allows other nodes to join.
func withJoinServer(t *testing.T, f func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter), change ...func(*Config)) {
	synctest.Test(t, func(t *testing.T) {
		token, err := NewJoinToken(seededRand(7))
		if err != nil {
			t.Fatal(err)
		}
		w, d := newTestCluster(t), &fakeAdmitter{token: token}
		b := w.newPort("b", 2, change...)
		b.HandleJoin(d.lookup, d.admit)
		b.Handle(testProto, echo)
		stop := runPorts(t, b)
		f(t, w, b, d)
		stop()
	})
}

func TestJoinSucceedsWithValidToken(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		key := newKey(t, 1)
		response, server, err := Join(t.Context(), w.net.Host("j"), "b:1", d.token, key, []byte("let me in"))
		if err != nil || string(response) != "welcome" || server != b.ID() {
			t.Fatalf("got %q from %s, %v", response, server, err)
		}
		if len(d.got) != 1 {
			t.Fatalf("admit was asked %d times", len(d.got))
		}
		r := d.got[0]
		if r.PeerID != key.ID() || !r.PeerPub.Equal(key.Public()) || r.TokenID != d.token.ID || string(r.Payload) != "let me in" {
			t.Errorf("admit was asked %+v", r)
		}
	})
}

// The response must not reveal whether a token exists, and the admit callback must not run.
func TestUnknownTokenAndWrongSecretGetTheSameAnswer(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		unknown, wrong := d.token, d.token
		unknown.ID = "0000"
		wrong.Secret[0] ^= 1
		for name, token := range map[string]JoinToken{"unknown": unknown, "wrong": wrong} {
			if _, _, err := Join(t.Context(), w.net.Host("j"), "b:1", token, newKey(t, 1), nil); !errors.Is(err, ErrTokenRefused) {
				t.Errorf("%s: got %v, want ErrTokenRefused", name, err)
			}
		}
		conn, proof := openJoinConn(t, w, newKey(t, 1), "0000") // the server checks unknown tokens against an all-zero key, so an attacker may try that key
		defer conn.Close()
		if _, err := sendJoinRequest(conn, proof, [32]byte{}, nil); !errors.Is(err, ErrTokenRefused) {
			t.Errorf("the zero key got %v, want ErrTokenRefused", err)
		}
		if len(d.got) != 0 {
			t.Errorf("admit was asked %d times", len(d.got))
		}
	})
}

// openJoinConn returns the connection of a joining node that has not sent its request yet.
func openJoinConn(t *testing.T, w *testCluster, key NodeKey, tokenID string) (*tls.Conn, joinProof) {
	t.Helper()
	config, err := joinClientConfig(key)
	if err != nil {
		t.Fatal(err)
	}
	_, secure, err := dialTLS(t.Context(), w.net.Host("j"), "b:1", config)
	if err != nil {
		t.Fatal(err)
	}
	proof, err := newJoinProof(secure, tokenID, key.Public(), true)
	if err != nil {
		t.Fatal(err)
	}
	return secure, proof
}

func TestRefusalAndRedirectReachTheJoiner(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		join := func() error {
			_, _, err := Join(t.Context(), w.net.Host("j"), "b:1", d.token, newKey(t, 1), nil)
			return err
		}
		var refused *RefusedError
		d.err = errors.New("the name n2 is taken\x1b[31m" + strings.Repeat("x", 5000))
		if err := join(); !errors.As(err, &refused) || !strings.HasPrefix(refused.Text, "the name n2 is taken[31mx") || len(refused.Text) > maxJoinText {
			t.Errorf("got %v, want the refusal, bounded and harmless", err)
		}
		var redirect *RedirectError
		d.err = &RedirectError{Addr: "a:1"}
		if err := join(); !errors.As(err, &redirect) || redirect.Addr != "a:1" {
			t.Errorf("got %v, want to be sent to a:1", err)
		}
	})
}

func TestRemovedNodeCannotJoinAgain(t *testing.T) {
	victim := newKey(t, 1)
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		var refused *RefusedError
		_, _, err := Join(t.Context(), w.net.Host("j"), "b:1", d.token, victim, nil)
		if !errors.As(err, &refused) || !strings.Contains(refused.Text, "was removed") || len(d.got) != 0 {
			t.Errorf("got %v, and admit was asked %d times", err, len(d.got))
		}
	}, func(c *Config) { c.Denied = func(id string) bool { return id == victim.ID() } })
}

// startManInTheMiddle starts a proxy at m:1 that terminates TLS on both sides with its own key and forwards all data.
func startManInTheMiddle(t *testing.T, w *testCluster, change func([]byte) []byte) (stop func()) {
	t.Helper()
	authority := newAuthority(t, "c1", 66)
	who, err := newTLSIdentity(newMemberCredentials(t, authority, 67))
	if err != nil {
		t.Fatal(err)
	}
	l, err := w.net.Host("m").Listen(":1")
	if err != nil {
		t.Fatal(err)
	}
	var work sync.WaitGroup
	work.Go(func() {
		raw, err := l.Accept()
		if err != nil {
			return
		}
		in := tls.Server(raw, who.joinServerConfig())
		defer in.Close()
		config, _ := joinClientConfig(newKey(t, 67))
		_, out, err := dialTLS(context.Background(), w.net.Host("m"), "b:1", config)
		if err != nil || in.Handshake() != nil {
			t.Error("the relay is broken")
			return
		}
		defer out.Close()
		kind, payload, err := ReadFrame(in, 1<<20, nil)
		if err != nil {
			return
		}
		WriteFrame(out, kind, payload)
		if kind, payload, err = ReadFrame(out, 1<<20, nil); err != nil {
			return
		}
		WriteFrame(in, kind, change(payload))
	})
	return func() { l.Close(); work.Wait() }
}

func TestJoinThroughManInTheMiddleIsRefused(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		stop := startManInTheMiddle(t, w, bytes.Clone)
		defer stop()
		response, _, err := Join(t.Context(), w.net.Host("j"), "m:1", d.token, newKey(t, 1), []byte("x"))
		if !errors.Is(err, ErrTokenRefused) || response != nil {
			t.Errorf("through a relay got %q, %v, want ErrTokenRefused", response, err)
		}
		if len(d.got) != 0 {
			t.Error("the cluster admitted a node through the relay")
		}
	})
}

// A server that does not know the token cannot create a valid answer.
func TestServerWithoutTokenIsNotTrusted(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		key := newKey(t, 1)
		conn, proof := openJoinConn(t, w, key, d.token.ID)
		defer conn.Close()
		right := d.token.Key()
		wrong := right
		wrong[0] ^= 1
		good := proof.signResponse(right, kindAdmitted, []byte("ok"))
		if body, err := proof.verifyResponse(right, kindAdmitted, good); err != nil || string(body) != "ok" {
			t.Fatalf("the true server was not believed: %v", err)
		}
		other := proof
		other.exporter = make([]byte, 32)
		for name, payload := range map[string][]byte{
			"nothing":            nil,
			"no mac":             []byte("ok"),
			"another key":        proof.signResponse(wrong, kindAdmitted, []byte("ok")),
			"another connection": other.signResponse(right, kindAdmitted, []byte("ok")),
			"another body":       append(bytes.Clone(good), 'x'),
			"another kind":       proof.signResponse(right, kindRedirect, []byte("ok")),
			"our own mac":        append(proof.mac(right, roleJoiner, kindAdmitted, []byte("ok")), "ok"...),
		} {
			if body, err := proof.verifyResponse(right, kindAdmitted, payload); !errors.Is(err, ErrServerUnproven) || body != nil {
				t.Errorf("%s: got %q, %v, want ErrServerUnproven", name, body, err)
			}
		}
	})
}

// A request that was changed or replayed on another connection must be refused.
func TestJoinRequestIsBoundToItsConnection(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		first, old := openJoinConn(t, w, newKey(t, 1), d.token.ID)
		first.Close()
		conn, proof := openJoinConn(t, w, newKey(t, 1), d.token.ID)
		defer conn.Close()
		proof.exporter = old.exporter
		if _, err := sendJoinRequest(conn, proof, d.token.Key(), []byte("x")); !errors.Is(err, ErrTokenRefused) || len(d.got) != 0 {
			t.Errorf("a replayed proof got %v", err)
		}
		conn, proof = openJoinConn(t, w, newKey(t, 1), d.token.ID)
		defer conn.Close()
		key := d.token.Key()
		msg := joinRequest{tokenID: d.token.ID, mac: proof.mac(key, roleJoiner, kindJoin, []byte("x")), payload: []byte("y")}
		WriteFrame(conn, kindJoin, msg.encode())
		if kind, _, err := ReadFrame(conn, 1<<20, nil); err != nil || kind != kindTokenRefused || len(d.got) != 0 {
			t.Errorf("a changed request got kind %d, %v", kind, err)
		}
	})
}

func TestJoinerCannotUseMemberProtocols(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		config, err := joinClientConfig(newKey(t, 1))
		if err != nil {
			t.Fatal(err)
		}
		config.NextProtos = []string{joinProto, testProto}
		config.VerifyConnection = nil
		_, secure, err := dialTLS(t.Context(), w.net.Host("j"), "b:1", config)
		if err == nil {
			defer secure.Close()
			_, err = secure.Read(make([]byte, 1))
		}
		if err == nil {
			t.Error("a self-signed certificate was accepted as a member's")
		}
	})
}

func TestSilentJoinerIsDisconnected(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		conn, _ := openJoinConn(t, w, newKey(t, 1), d.token.ID)
		defer conn.Close()
		began := time.Now()
		if _, err := conn.Read(make([]byte, 1)); err == nil || time.Since(began) > defaultHandshakeTimeout {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestJoinReportsUnreachableNodeAndBadInput(t *testing.T) {
	withJoinServer(t, func(t *testing.T, w *testCluster, b *Port, d *fakeAdmitter) {
		_, _, err := Join(t.Context(), w.net.Host("j"), "nowhere:1", d.token, newKey(t, 1), nil)
		var op *net.OpError
		if !errors.As(err, &op) || !strings.Contains(err.Error(), "that a node is running there") {
			t.Errorf("the error is %v, want a network error that asks whether a node is running", err)
		}
		if _, _, err := Join(t.Context(), w.net.Host("j"), "b:1", d.token, newKey(t, 1), make([]byte, maxJoinRequest+1)); err == nil {
			t.Error("a request over the limit was sent")
		}
		if _, _, err := Join(t.Context(), w.net.Host("j"), "b:1", d.token, NodeKey{}, nil); err == nil {
			t.Error("joined without a key")
		}
	})
}

func FuzzJoinMessages(f *testing.F) {
	f.Add(byte(kindAdmitted), joinRequest{tokenID: "ab", mac: make([]byte, macSize), payload: []byte("x")}.encode())
	f.Add(byte(kindRefused), []byte{0})
	f.Fuzz(func(t *testing.T, kind byte, b []byte) {
		if r, err := decodeJoinRequest(b); err == nil && !bytes.Equal(r.encode(), b) {
			t.Fatalf("% x came back as % x", b, r.encode())
		}
		body, err := joinProof{tokenID: "ab"}.verifyResponse([32]byte{1}, kind, b)
		if err == nil || body != nil {
			t.Fatalf("believed % x", b)
		}
	})
}
