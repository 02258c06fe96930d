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

// dialUnnamed dials as releases 0.1.0 and 0.2.0 do, and refuses the certificate that it is shown.
func dialUnnamed(ctx context.Context, network Network, addr string) {
	dialTLS(ctx, network, addr, &tls.Config{ServerName: "node.moniker", NextProtos: []string{nodeProto}})
}

// dialAsNoMember connects in the ways of programs that are no members.
func dialAsNoMember(t *testing.T, network Network, addr string) {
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
	ClusterAt(t.Context(), network, addr, newKey(t, 7))
}

func TestOnlyMembersAreCallers(t *testing.T) {
	p, err := NewPort(Config{Network: TCP{}, Addr: "127.0.0.1:0", Credentials: member(t, newAuthority(t, "c1", 9), 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	l, err := TCP{}.Listen("127.0.0.1:0") // it stays usable after each wait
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
		{"no member", func() { dialAsNoMember(t, TCP{}, addr) }, Caller{}},
		{"a member", func() { p.Dial(t.Context(), nodeProto, addr, "") }, Caller{"127.0.0.1", "c1"}},
		{"a member of an earlier release", func() { dialUnnamed(t.Context(), TCP{}, addr) }, Caller{Host: "127.0.0.1"}},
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

// sightings records what an Observer is told.
type sightings struct {
	mu  sync.Mutex
	all []string
}

func (s *sightings) add(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, what)
}

func (s *sightings) Called(c Caller) { s.add("called by " + c.Cluster) }

func (s *sightings) Dialled(_, addr, other string) { s.add(addr + " is " + other) }

func (s *sightings) want(t *testing.T, after string, want ...string) {
	t.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.Sort(s.all)
	if !slices.Equal(s.all, want) {
		t.Errorf("after %s: %q, want %q", after, s.all, want)
	}
	s.all = nil
}

func TestObserverLearnsOfOtherClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, seen := newTestCluster(t), new(sightings)
		a, b := w.port("a", 1), w.port("b", 2)
		x := w.port("x", 3, func(c *Config) { c.Credentials = member(t, newAuthority(t, "c2", 9), 3) })
		for _, p := range []*Port{a, b, x} {
			p.SetObserver(seen)
			p.Handle(nodeProto, echo)
			p.HandleJoin(nil, nil)
		}
		defer run(t, a, b, x)()

		var other OtherClusterError
		if _, err := a.Dial(t.Context(), nodeProto, "x:1", b.ID()); !errors.As(err, &other) || other.Cluster != "c2" {
			t.Errorf("the error is %v", err)
		}
		seen.want(t, "a dial of another cluster", "called by c1", "x:1 is c2")
		a.Dial(t.Context(), nodeProto, "b:1", x.ID())
		seen.want(t, "a dial of the wrong member", "b:1 is ")
		dialUnnamed(t.Context(), w.net.Host("a"), "x:1")
		seen.want(t, "a dial of an earlier release", "called by ")
		dialAsNoMember(t, w.net.Host("a"), "x:1")
		seen.want(t, "dials of other programs")
		if id, err := ClusterAt(t.Context(), w.net.Host("a"), "x:1", newKey(t, 1)); id != "c2" || err != nil {
			t.Errorf("the cluster at x:1 is %q, %v", id, err)
		}
	})
}
