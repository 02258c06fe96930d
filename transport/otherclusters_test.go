package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

const nodeProto = "moniker-node/1"

// dialAsNonMembers connects to addr as a port scan, an HTTP health check, unrelated TLS clients and a joining node.
func dialAsNonMembers(t *testing.T, network Network, addr string) {
	t.Helper()
	for _, text := range []string{"", "GET /healthz HTTP/1.0\r\n\r\n"} {
		conn, err := network.Dial(t.Context(), addr)
		if err != nil {
			t.Fatal(err)
		}
		if text != "" {
			io.WriteString(conn, text)
			io.Copy(io.Discard, conn)
		}
		conn.Close()
	}
	dialTLS(t.Context(), network, addr, &tls.Config{ServerName: "chat.example"})
	dialTLS(t.Context(), network, addr, &tls.Config{ServerName: serverName, NextProtos: []string{"h2"}})
	dialTLS(t.Context(), network, addr, &tls.Config{ServerName: serverName, NextProtos: []string{nodeProto}}) // names no cluster
	ClusterAt(t.Context(), network, addr, newKey(t, 7))
}

func TestListeningForExistingClusterIgnoresNonMembers(t *testing.T) {
	p, err := NewPort(Config{Network: TCP{}, Addr: "127.0.0.1:0", Credentials: newMemberCredentials(t, newAuthority(t, "c1", 9), 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	l, err := TCP{}.Listen("127.0.0.1:0") // the listener is reused across AwaitCaller calls
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	addr := l.Addr().String()
	for _, c := range []struct {
		name string
		dial func()
		want Caller
	}{
		{"no member", func() { dialAsNonMembers(t, TCP{}, addr) }, Caller{}},
		{"a member", func() { p.Dial(t.Context(), nodeProto, addr, "") }, Caller{"127.0.0.1", "c1"}},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		var waiting sync.WaitGroup
		waiting.Go(func() {
			if got, called := AwaitCaller(ctx, l); got != c.want || called != (c.want != Caller{}) {
				t.Errorf("%s: got %+v, %v", c.name, got, called)
			}
		})
		c.dial()
		cancel()
		waiting.Wait()
	}
}

// recordingObserver is an Observer that records its notifications.
type recordingObserver struct {
	mu  sync.Mutex
	all []string
}

func (o *recordingObserver) add(what string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all = append(o.all, what)
}

func (o *recordingObserver) Called(c Caller) { o.add("called by " + c.Cluster) }

func (o *recordingObserver) Dialled(_, addr, other string) { o.add(addr + " is " + other) }

func (o *recordingObserver) expectEvents(t *testing.T, after string, want ...string) {
	t.Helper()
	synctest.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	slices.Sort(o.all)
	if !slices.Equal(o.all, want) {
		t.Errorf("after %s: %q, want %q", after, o.all, want)
	}
	o.all = nil
}

func TestObserverIsNotifiedOfOtherClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, seen := newTestCluster(t), new(recordingObserver)
		a, b := w.newPort("a", 1), w.newPort("b", 2)
		x := w.newPort("x", 3, func(c *Config) { c.Credentials = newMemberCredentials(t, newAuthority(t, "c2", 9), 3) })
		for _, p := range []*Port{a, b, x} {
			p.SetObserver(seen)
			p.Handle(nodeProto, echo)
			p.HandleJoin(nil, nil)
		}
		defer runPorts(t, a, b, x)()

		var other OtherClusterError
		if _, err := a.Dial(t.Context(), nodeProto, "x:1", b.ID()); !errors.As(err, &other) || other.Cluster != "c2" {
			t.Errorf("the error is %v", err)
		}
		seen.expectEvents(t, "a dial of another cluster", "called by c1", "x:1 is c2")
		a.Dial(t.Context(), nodeProto, "b:1", x.ID())
		seen.expectEvents(t, "a dial of the wrong member", "b:1 is ")
		dialAsNonMembers(t, w.net.Host("a"), "x:1")
		seen.expectEvents(t, "dials of other programs")
		if id, err := ClusterAt(t.Context(), w.net.Host("a"), "x:1", newKey(t, 1)); id != "c2" || err != nil {
			t.Errorf("the cluster at x:1 is %q, %v", id, err)
		}
	})
}
