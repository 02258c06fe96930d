package sshfront_test

import (
	"bytes"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/lease"
	"moniker/test/support/fakecluster"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// The client types continuously but barely reads. Whether the write timeout or the keepalive timeout fires first
// depends on buffer sizes, because the server stops reading input while too much output is pending.
func TestClientThatReadsOneBytePerSecondIsDropped(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := newHostileFixture(t, nil, nil)
	s.startHostileSession()
	s.link.SlowDown()
	var typing sync.WaitGroup
	typing.Go(func() {
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for {
			<-tick.C
			if s.Srv.Counts().Connections == 1 {
				return
			}
			if _, err := io.WriteString(s.hostile.In, "x\x7f"); err != nil {
				return
			}
		}
	})
	defer typing.Wait()
	defer s.link.Resume()
	long := strings.Repeat("0123456789abcde ", 240)
	for s.Srv.Counts().Connections == 2 && s.lines < 5000 {
		s.lines++
		s.alice.Type(long + "line " + strconv.Itoa(s.lines) + ".\n")
		if s.lines%500 == 0 {
			s.alice.WaitForText("line " + strconv.Itoa(s.lines) + ".")
		}
	}
	s.waitForHostileDisconnect()
	s.assertDropLogged("connection given up", "who=mallory")
	if n := s.Srv.Counts(); n.EvictedStuck+n.EvictedSilent != 1 || n.Evicted != 1 {
		t.Errorf("the counts are %+v, want one client evicted as stuck or silent", n)
	}
}

// The client starts a key exchange and then stops responding. The keepalive timeout usually fires before the write
// timeout.
func TestUnfinishedRekeyEndsTheConnection(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := newHostileFixture(t, nil, func(c *ssh.ClientConfig) { c.RekeyThreshold = 4 << 10 })
	s.startHostileSession()
	defer s.link.Resume()
	s.link.SlowDown()
	s.alice.Type("to wake its reader up\n")
	var typed sync.WaitGroup
	defer typed.Wait()
	typed.Go(func() { // type until the client starts a key exchange; the client buffers all later input
		for range 200 {
			if _, err := io.WriteString(s.hostile.In, strings.Repeat("x\x7f", 20)); err != nil {
				return
			}
		}
	})
	s.waitForHostileDisconnect()
	s.assertDropLogged("connection given up", "who=mallory")
	if n := s.Srv.Counts(); n.EvictedSilent+n.EvictedStuck != 1 || n.Evicted != 1 {
		t.Errorf("the counts are %+v, want one client evicted as stuck or silent", n)
	}
}

// Key exchanges are rate limited, because each one costs as much as a login.
func TestTooManyKeyExchangesEndTheConnection(t *testing.T) {
	s := newHostileFixture(t, nil, func(c *ssh.ClientConfig) { c.RekeyThreshold = 256 })
	var typed sync.WaitGroup
	defer typed.Wait()
	_ = s.hostile.Session.RequestPty("xterm", 24, 80, nil)
	_ = s.hostile.Session.Shell()
	typed.Go(func() {
		for {
			if _, err := io.WriteString(s.hostile.In, "x\x7f"); err != nil {
				return
			}
		}
	})
	s.waitForHostileDisconnect()
	s.assertDropLogged(`why="new keys were asked for too often"`, "who=")
	if n := s.Srv.Counts(); n.EvictedRekeys != 1 {
		t.Errorf("the counts are %+v, want one client evicted for its key exchanges", n)
	}
}

func TestChannelWithoutSessionIsClosed(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := newHostileFixture(t, nil, nil)
	s.Must(s.hostile.Session.RequestPty("xterm", 24, 80, nil))
	asking := make(chan struct{})
	go func() { // the client keeps sending requests that start no session
		defer close(asking)
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for s.Srv.Counts().Connections == 2 {
			<-tick.C
			_ = s.hostile.Session.Setenv("LANG", "C")
		}
	}()
	s.waitForHostileDisconnect()
	<-asking
	s.assertDropLogged(`why="no session was asked for"`, "who="+string(testkey.ID("mallory")))
	if n := s.Srv.Counts(); n.EvictedIdle != 1 {
		t.Errorf("the counts are %+v, want one client evicted as idle", n)
	}
}

func TestTruncatedPacketEndsConnection(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := newHostileFixture(t, nil, nil)
	s.startHostileSession()
	whole := true
	s.link.Tamper(func(b []byte) []byte {
		if whole {
			whole = false
			return b[:len(b)/2]
		}
		return nil
	})
	s.hostile.Type("x")
	s.waitForHostileDisconnect()
	s.assertDropLogged("no proof of life", "who=mallory")
}

func TestGarbageEndsTheConnection(t *testing.T) {
	s := newHostileFixture(t, nil, nil)
	s.startHostileSession()
	s.link.Tamper(func(b []byte) []byte { return bytes.Repeat([]byte("!"), len(b)) })
	s.hostile.Type("x")
	s.waitForHostileDisconnect()
}

// The client keeps sending requests because it has not yet seen that its channel is closed. The server must consume
// these requests, or else neither the SSH library nor Serve could exit.
func TestRequestsAfterExitStatusAreDrained(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := newHostileFixture(t, nil, nil)
	defer s.link.Resume()
	<-s.link.SlowDown() // slow reading starts after the next keepalive
	_, err := s.hostile.Session.SendRequest("exec", false, ssh.Marshal(struct{ Command string }{"help"}))
	s.Must(err)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for range 300 {
		<-tick.C
		s.Must(s.hostile.Session.WindowChange(24, 80))
	}
	s.hostile.Client.Close()
	s.waitForHostileDisconnect()
}

// Clients close their connections at every stage of the handshake.
func TestAbortedHandshakesLeakNoResources(t *testing.T) {
	s := newHostileFixture(t, nil, nil)
	s.hostile.Client.Close()
	var wg sync.WaitGroup
	texts := []string{"", "SSH-2.0-hostile\r\n", captureClientHandshakeStart(t, s.Server), "garbage\n"}
	before := s.Srv.Counts().Accepted
	for _, sent := range texts {
		wg.Go(func() {
			for range 300 {
				if nc, err := net.Dial("tcp", s.Addr); err == nil {
					_, _ = io.WriteString(nc, sent)
					nc.Close()
				}
			}
		})
	}
	wg.Wait()
	s.waitForHostileDisconnect()
	fakecluster.WaitUntil(t, "were all of them over", func() bool { // some connections are still in the accept queue
		n := s.Srv.Counts()
		return n.Unproven == 0 && n.Accepted+n.RefusedConnections >= before+1200
	})
	if n := s.Srv.Counts(); n.Evicted != 0 {
		t.Errorf("the counts are %+v, want no eviction", n)
	}
}

// Requests over the rate limit are refused, and the connection is eventually dropped.
func TestFloodOfRequestsEndsTheConnection(t *testing.T) {
	s := newHostileFixture(t, nil, nil)
	s.startHostileSession()
	var flood sync.WaitGroup
	flood.Go(func() {
		for {
			if _, _, err := s.hostile.Client.SendRequest("x", false, make([]byte, 1000)); err != nil {
				return
			}
		}
	})
	flood.Go(func() {
		for {
			if _, err := s.hostile.Session.SendRequest("env", false, make([]byte, 1000)); err != nil {
				return
			}
		}
	})
	s.waitForHostileDisconnect()
	flood.Wait()
	s.assertDropLogged(`why="too much was asked for"`, "who=mallory")
	if n := s.Srv.Counts(); n.EvictedFloods != 1 {
		t.Errorf("the counts are %+v, want one client evicted for a flood", n)
	}
}

// A flood of window size changes neither drops the connection nor delays other users. Requests that are still queued
// when the connection ends do not delay its cleanup.
func TestFloodOfResizesIsHarmless(t *testing.T) {
	long.SkipIfShort(t, "it floods a server")
	s := newHostileFixture(t, nil, nil)
	s.startHostileSession()
	var flood sync.WaitGroup
	var sent atomic.Int64
	flood.Go(func() {
		for s.hostile.Session.WindowChange(24, int(80+sent.Add(1)%10)) == nil {
		}
	})
	fakecluster.WaitUntil(t, "sent", func() bool {
		s.assertAliceUnaffected()
		return sent.Load() > 50_000
	})
	if n := s.Cluster.NickStatus("mallory"); n.State != lease.Held {
		t.Errorf("mallory is %+v\n%s", n, s.log)
	}
	if n := int64(s.hostile.Out.Len()); n > 10*sent.Load() {
		t.Errorf("%d bytes drawn for %d resizes", n, sent.Load())
	}
	s.hostile.Client.Close()
	flood.Wait()
	s.waitForHostileDisconnect()
}
