package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const testProto = "test/1"

// checkEcho sends a message and waits for its echo.
func checkEcho(conn net.Conn) error {
	if _, err := conn.Write([]byte("hello")); err != nil {
		return err
	}
	_, err := io.ReadFull(conn, make([]byte, 5))
	return err
}

func TestConnReportsPeerIDOnBothSides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		peerIDs := make(chan string, 1)
		b.Handle(testProto, func(ctx context.Context, conn *Conn) { peerIDs <- conn.PeerID; echo(ctx, conn) })
		defer runPorts(t, a, b)()
		conn, err := a.Dial(t.Context(), testProto, "b:1", b.ID())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := checkEcho(conn); err != nil {
			t.Fatal(err)
		}
		if got := <-peerIDs; got != a.ID() || conn.PeerID != b.ID() {
			t.Errorf("b met %s and a met %s, want %s and %s", got, conn.PeerID, a.ID(), b.ID())
		}
	})
}

// The synctest clock starts in 2000. The test advances it by 200 years, far beyond any usual certificate lifetime.
func TestHandshakeIgnoresWallClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		<-time.After(200 * 365 * 24 * time.Hour)
		conn, err := a.Dial(t.Context(), testProto, "b:1", "")
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
	})
}

func TestDialFailsIfUnexpectedNodeAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		_, err := a.Dial(t.Context(), testProto, "b:1", newKey(t, 9).ID())
		if !errors.Is(err, ErrWrongPeer) || !strings.HasPrefix(err.Error(), "b:1 answered as "+b.ID()) {
			t.Errorf("got %v, want ErrWrongPeer and who answered", err)
		}
	})
}

// A later release may offer a newer version of a protocol before the one that this release knows.
func TestPortSelectsItsOwnVersionOfProtocol(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		b.Handle("test/2", echo)
		defer runPorts(t, a, b)()
		for _, other := range []string{"test/1", "test/3"} {
			if _, err := a.Dial(t.Context(), other, "b:1", b.ID()); err == nil || errors.Is(err, ErrRemoved) || errors.Is(err, ErrUnknownPeer) {
				t.Errorf("%s alone: %v, want a failed handshake", other, err)
			}
			config := a.identity.Load().memberClientConfig("test/2", "b:1", b.ID(), a.config.Denied, a.roster)
			config.NextProtos = append([]string{other}, config.NextProtos...)
			raw, _, err := dialTLS(t.Context(), a.config.Network, "b:1", config)
			if err != nil {
				t.Fatalf("%s before test/2: %v", other, err)
			}
			raw.Close()
		}
	})
}

func TestNodesOfDifferentClustersRefuseEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		foreign := newTestCluster(t)
		foreign.net, foreign.authority = w.net, newAuthority(t, "c1", 77) // another cluster's CA must be refused even if it has the same cluster ID
		a, x := w.newPort("a", 1), foreign.newPort("x", 2)
		refuse := func(context.Context, *Conn) { t.Error("let in") }
		a.Handle(testProto, refuse)
		x.Handle(testProto, refuse)
		defer runPorts(t, a, x)()
		_, err := a.Dial(t.Context(), testProto, "x:1", "")
		if err == nil || !strings.Contains(err.Error(), "x:1 belongs to another cluster") {
			t.Errorf("got %v, want that it belongs to another cluster", err)
		}
		// The server must also refuse a client that does not check certificates.
		config := x.identity.Load().memberClientConfig(testProto, "a:1", "", x.config.Denied, x.roster)
		config.InsecureSkipVerify = true
		config.VerifyConnection = nil
		_, secure, err := dialTLS(t.Context(), w.net.Host("x"), "a:1", config)
		if err != nil {
			t.Fatal(err)
		}
		defer secure.Close()
		if err := readGreeting(secure, testProto, "a:1"); err == nil || !strings.Contains(err.Error(), "a:1 refused") {
			t.Errorf("got %v, want a refusal", err)
		}
	})
}

func TestUnknownProtocolIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		if _, err := a.Dial(t.Context(), "other/1", "b:1", ""); err == nil || !strings.Contains(err.Error(), "runs an older release that does not support this protocol") {
			t.Errorf("got %v, want that it does not support the protocol", err)
		}
		if _, err := a.Dial(t.Context(), joinProto, "b:1", ""); err == nil {
			t.Error("joining worked on a port without HandleJoin")
		}
		config := a.identity.Load().memberClientConfig("", "b:1", "", a.config.Denied, a.roster)
		config.NextProtos = nil
		_, secure, err := dialTLS(t.Context(), w.net.Host("a"), "b:1", config)
		if err == nil {
			defer secure.Close()
			err = readGreeting(secure, "", "b:1")
		}
		if err == nil {
			t.Error("a connection without a protocol was let in")
		}
	})
}

func TestRemovedNodeIsDisconnectedAndCannotReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		var removed atomic.Bool
		victim := newKey(t, 1).ID()
		deny := func(c *Config) { c.Denied = func(id string) bool { return removed.Load() && id == victim } }
		a, b := w.newPort("a", 1), w.newPort("b", 2, deny)
		a.Handle(testProto, echo)
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		in, err := a.Dial(t.Context(), testProto, "b:1", b.ID())
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		out, err := b.Dial(t.Context(), testProto, "a:1", a.ID())
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		removed.Store(true)
		if n := b.Drop(a.ID()); n != 2 {
			t.Errorf("dropped %d connections, want 2", n)
		}
		if checkEcho(in) == nil || checkEcho(out) == nil {
			t.Error("a connection outlived the removal")
		}
		if _, err := a.Dial(t.Context(), testProto, "b:1", ""); !errors.Is(err, ErrRemoved) {
			t.Errorf("the removed node got %v, want ErrRemoved", err)
		}
		if _, err := b.Dial(t.Context(), testProto, "a:1", ""); err == nil || !strings.Contains(err.Error(), "was removed") {
			t.Errorf("dialling it gave %v, want that it was removed", err)
		}
		synctest.Wait() // node b closes the connection only after it has sent the refusal
		if n := b.Drop(a.ID()); n != 0 {
			t.Errorf("%d connections came back", n)
		}
	})
}

// A node shuts down when it receives ErrRemoved, so an unknown peer must get a different error.
func TestUnknownPeerIsRefusedUntilKnownAsMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		var known atomic.Bool
		a, b := w.newPort("a", 1), w.newPort("b", 2, func(c *Config) { c.IsUnknownPeer = func(string) bool { return !known.Load() } })
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		if _, err := a.Dial(t.Context(), testProto, "b:1", ""); !errors.Is(err, ErrUnknownPeer) || errors.Is(err, ErrRemoved) {
			t.Errorf("the unknown peer got %v, want ErrUnknownPeer", err)
		}
		synctest.Wait() // node b closes the connection only after it has sent the refusal
		if peers := b.Peers(); len(peers) > 0 {
			t.Errorf("%v are connected", peers)
		}
		known.Store(true)
		conn, err := a.Dial(t.Context(), testProto, "b:1", "")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if peers := b.Peers(); len(peers) != 1 || peers[0] != a.ID() {
			t.Errorf("%v are connected", peers)
		}
	})
}

// A member must be able to connect even when silent connections outnumber the handshake slots.
func TestSilentConnectionsDoNotBlockMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a := w.newPort("a", 1)
		b := w.newPort("b", 2, func(c *Config) { c.MaxHandshakes = 4 })
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		var silent []net.Conn
		for range 10 {
			c, err := w.net.Host("x").Dial(t.Context(), "b:1")
			if err != nil {
				t.Fatal(err)
			}
			silent = append(silent, c)
			synctest.Wait() // make the connections acquire their slots in order
		}
		conn, err := a.Dial(t.Context(), testProto, "b:1", "")
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		began := time.Now()
		for i, c := range silent {
			if _, err := c.Read(make([]byte, 1)); err == nil {
				t.Error("a silent connection got an answer")
			}
			waited := time.Since(began)
			if i < 6 && waited != 0 || waited > defaultHandshakeTimeout {
				t.Errorf("connection %d was closed after %v", i, waited)
			}
			c.Close()
		}
	})
}

func TestDialTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a := w.newPort("a", 1)
		defer runPorts(t, a)()
		mute, err := w.net.Host("m").Listen(":1")
		if err != nil {
			t.Fatal(err)
		}
		defer mute.Close()
		w.net.Cut("a", "far")
		for _, addr := range []string{"m:1", "far:1"} {
			began := time.Now()
			if _, err := a.Dial(t.Context(), testProto, addr, ""); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: got %v, want a deadline", addr, err)
			}
			if took := time.Since(began); took != defaultHandshakeTimeout {
				t.Errorf("%s: gave up after %v, want %v", addr, took, defaultHandshakeTimeout)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			if _, err := a.Dial(ctx, testProto, addr, ""); err == nil || time.Since(began) != defaultHandshakeTimeout+time.Millisecond {
				t.Errorf("%s: got %v after %v, want its own context's end", addr, err, time.Since(began))
			}
			cancel()
		}
	})
}

func TestStoppingPortClosesConnectionsAndWaitsForHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		ended := false
		b.Handle(testProto, func(ctx context.Context, conn *Conn) {
			echo(ctx, conn)
			<-ctx.Done()
			ended = true
		})
		layer := b.Layer("layer/1")
		stopA, stopB := runPorts(t, a), runPorts(t, b)
		defer stopA()
		conn, err := a.Dial(t.Context(), testProto, "b:1", "")
		if err != nil {
			t.Fatal(err)
		}
		waiting, err := a.Dial(t.Context(), "layer/1", "b:1", "")
		if err != nil {
			t.Fatal(err)
		}
		silent, _ := w.net.Host("x").Dial(t.Context(), "b:1")
		synctest.Wait() // Dial returns before the handler starts
		stopB()
		if !ended {
			t.Error("Run returned before a handler")
		}
		for _, c := range []net.Conn{conn, waiting, silent} {
			if err := checkEcho(c); err == nil {
				t.Error("a connection outlived Run")
			}
			c.Close()
		}
		if _, err := layer.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept gave %v, want ErrClosed", err)
		}
		if _, err := b.Dial(t.Context(), testProto, "a:1", ""); err == nil {
			t.Error("a port that has ended dialled")
		}
		if err := b.Run(t.Context()); err == nil {
			t.Error("a port ran twice")
		}
	})
}

func TestStreamLayerAcceptsOnlyItsOwnProtocol(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		lb := b.Layer("layer/1")
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		conn, err := a.Dial(t.Context(), "layer/1", "b:1", "")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		got, err := lb.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if id := got.(*Conn).PeerID; id != a.ID() {
			t.Errorf("accepted %s, want %s", id, a.ID())
		}
		got.Close()
		var extra []net.Conn // one more connection than the backlog holds
		for range layerBacklog + 1 {
			c, err := a.Dial(t.Context(), "layer/1", "b:1", "")
			if err != nil {
				t.Fatal(err)
			}
			extra = append(extra, c)
		}
		if _, err := extra[layerBacklog].Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the one too many got %v, want EOF", err)
		}
		lb.Close()
		for _, c := range extra {
			if _, err := c.Read(make([]byte, 1)); err == nil {
				t.Error("a connection that was not accepted outlived Close")
			}
			c.Close()
		}
	})
}

func TestConnectionsPerMemberAreLimited(t *testing.T) {
	table := newConnTable()
	for range maxConnsPerPeer {
		if !table.add(&Conn{PeerID: "a"}) {
			t.Fatal("refused below the bound")
		}
	}
	last := &Conn{PeerID: "a"}
	if table.add(last) || !table.add(&Conn{PeerID: "b"}) {
		t.Error("the bound is not one for each peer")
	}
	table.remove(last) // this connection was never added
	if table.add(last) {
		t.Error("removing an unknown connection changed the count")
	}
}

func TestServerAcceptsOnlyTLS13(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		b.Handle(testProto, echo)
		defer runPorts(t, a, b)()
		config := a.identity.Load().memberClientConfig(testProto, "b:1", "", a.config.Denied, a.roster)
		config.MinVersion, config.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
		if _, _, err := dialTLS(t.Context(), w.net.Host("a"), "b:1", config); err == nil {
			t.Error("TLS 1.2 was taken")
		}
	})
}
