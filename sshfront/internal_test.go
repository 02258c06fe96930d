package sshfront

import (
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/chat/host"
	"moniker/sshfront/limit/gate"
	"moniker/test/support/fakecluster"
	"moniker/test/support/testkey"
)

func TestExecChannelsAreEvictedBeforeTerminalChannels(t *testing.T) {
	account := newServer(t).memory.Open(nil)
	open := func(terminal, behind bool) *channel {
		h := &channel{in: account.NewInput(strings.NewReader("typed"))}
		h.isSession.Store(terminal)
		if behind {
			_, _ = h.in.Read(make([]byte, 1))
		}
		return h
	}
	command, first, second, flooded := open(false, false), open(true, false), open(true, false), open(true, true)
	for _, c := range []struct{ open, want []*channel }{
		{[]*channel{command, first, second, flooded}, []*channel{command, flooded}},
		{[]*channel{first, second}, []*channel{second}},
		{[]*channel{first}, []*channel{first}},
	} {
		if got := selectChannelsToEvict(c.open); !slices.Equal(got, c.want) {
			t.Errorf("of %v, %v end, want %v", c.open, got, c.want)
		}
	}
}

func TestClientEnvironmentVariablesAreLimited(t *testing.T) {
	h := &channel{}
	set := func(name, value string) bool {
		return h.setenv(ssh.Marshal(&struct{ Name, Value string }{name, value}))
	}
	for name, want := range map[string]bool{"LANG": true, "LC_ALL": true, "TZ": true, "NO_COLOR": true, "COLORTERM": true, "PATH": false, "LD_PRELOAD": false} {
		if got := set(name, "x"); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
	if set("TZ", strings.Repeat("x", 10_000)) {
		t.Error("a long value was kept")
	}
	for i := range 1000 {
		set(fmt.Sprint("LC_", i), "x")
	}
	if len(h.term.Env) > maxEnv {
		t.Errorf("%d variables kept", len(h.term.Env))
	}
}

func TestEOFDoesNotCancelCommandOnTerminal(t *testing.T) {
	newKeyboard(channelConn{}).readKeys(strings.NewReader(""), func() { t.Error("cancelled") })
}

func TestServerStatisticsIncludeEveryCounter(t *testing.T) {
	w := fakecluster.New(t)
	s, err := New(Config{HostKeys: testkey.HostKeys, Config: host.Config{NodeName: "n1", Cluster: w.N1, Archive: w}})
	if err != nil {
		t.Fatal(err)
	}
	c := &s.counts
	n := int64(0)
	for _, a := range []interface{ Store(int64) }{
		&c.accepted, &c.refused, &c.failed, &c.timedOut, &c.handshakesEvicted, &c.authenticated, &c.evicted, &c.silent, &c.stuck, &c.idle, &c.rekeys, &c.floods,
		&c.overBudget,
	} {
		n++
		a.Store(n)
	}
	if fields := reflect.TypeFor[counters]().NumField(); int64(fields) != n {
		t.Errorf("%d counters, %d of them here", fields, n)
	}
	seen := map[int64]bool{}
	v := reflect.ValueOf(s.Counts())
	for _, field := range v.Fields() {
		seen[field.Int()] = true
	}
	for i := range n {
		if !seen[i+1] {
			t.Errorf("counter %d is in no field of %+v", i+1, s.Counts())
		}
	}
}

// A connection authenticates after the gate has evicted it but before its socket is closed. The gate no longer counts
// the connection, so accepting it would exceed the limits.
func TestEvictedConnectionFailsHandshakeEvenIfAuthenticated(t *testing.T) {
	srv := newServer(t)
	for _, evicted := range []bool{false, true} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		admitted, _, _ := srv.gate.Admit(gate.Source{}, func() {})
		srv.ssh.AuthLogCallback = func(_ ssh.ConnMetadata, method string, err error) {
			if evicted && method == "publickey" && err == nil {
				srv.gate.Leave(admitted)
			}
		}
		client, handshakeDone := make(chan error, 1), make(chan struct{})
		go func() {
			c, err := ssh.Dial("tcp", l.Addr().String(), testkey.Login("alice", "alice"))
			if err == nil {
				<-handshakeDone
				err = c.Close()
			}
			client <- err
		}()
		nc, err := l.Accept()
		must(t, err)
		_, err = srv.handshake(t.Context(), nc, admitted, srv.memory.Open(nil))
		close(handshakeDone)
		if in := err == nil; in == evicted || evicted && !errors.Is(err, errEvicted) {
			t.Errorf("was evicted %v: %v", evicted, err)
		}
		nc.Close()
		<-client
		l.Close()
	}
}

// newServer returns a server that does not listen.
func newServer(t *testing.T) *Server {
	t.Helper()
	w := fakecluster.New(t)
	srv, err := New(Config{HostKeys: testkey.HostKeys, Config: host.Config{NodeName: "n1", Cluster: w.N1, Archive: w}})
	must(t, err)
	return srv
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestShortRSAKeyIsRefused(t *testing.T) {
	small, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	pub, err := ssh.NewPublicKey(&small.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := new(keySelector).checkOfferedKey(nil, pub); err == nil {
		t.Errorf("a short RSA key is %v", p.Extensions)
	}
}

func TestRequestLimitEnforcesRateAndBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRequestLimit()
		for i := range requestBurst {
			if !b.allow() {
				t.Fatalf("no after %d", i)
			}
		}
		for i := range maxRefusedRequests {
			if b.exhausted() {
				t.Fatalf("exhausted after %d", i)
			}
			if b.allow() {
				t.Fatal("yes beyond the burst")
			}
		}
		if !b.exhausted() {
			t.Error("it is not exhausted")
		}
		time.Sleep(requestInterval)
		if !b.allow() || b.allow() {
			t.Error("a pause does not make room for one")
		}
	})
}

func TestResizeRedrawsAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c throttle
		c.call()
		drawn := 0
		c.f = func() { drawn++ }
		c.call()
		if drawn != 1 {
			t.Fatal("the first change waits")
		}
		for range 1000 {
			time.Sleep(time.Millisecond) // virtual time
			c.call()
		}
		synctest.Sleep(2 * resizeInterval)
		if most := int(time.Second/resizeInterval) + 2; drawn > most || drawn < most-2 {
			t.Errorf("drawn %d times in a second", drawn)
		}
		last := drawn
		c.call()
		if drawn != last+1 {
			t.Error("a change after a pause waits")
		}
		time.Sleep(2 * resizeInterval)
	})
}

func TestWatchdogFiresRepeatedlyWhileSilenceLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		began := time.Now()
		w := startWatchdog(10*time.Second, func() time.Duration { return time.Since(began) }, func() { calls.Add(1) })
		<-time.After(21 * time.Second)
		w.stop()
		<-time.After(time.Minute)
		if n := calls.Load(); n != 3 {
			t.Errorf("%d calls, want one each after 10, 15 and 20 s", n)
		}
	})
}
