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
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/testkey"
	"moniker/test/long"
)

// The client types all the time and does not read. Which of two limits notices that first
// depends on the buffers, because input waits while too much output does.
func TestClientThatSendsOneByteASecondIsDropped(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := besieged(t, nil, nil)
	s.talks()
	slow := make(chan struct{})
	s.wire.do(func(w *wire) { w.slow = slow })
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
	defer close(slow)
	long := strings.Repeat("0123456789abcde ", 240)
	for s.Srv.Counts().Connections == 2 && s.lines < 5000 {
		s.lines++
		s.alice.Types(long + "line " + strconv.Itoa(s.lines) + ".\n")
		if s.lines%500 == 0 {
			s.alice.Sees("line " + strconv.Itoa(s.lines) + ".")
		}
	}
	s.ends()
	s.logged("connection given up", "who=mallory")
	if n := s.Srv.Counts(); n.EvictedStuck+n.EvictedSilent != 1 || n.Evicted != 1 {
		t.Errorf("%+v", n)
	}
}

// The client asks for new keys and then stops. Its silence is mostly noticed before the stuck
// write.
func TestUnfinishedRekeyEndsTheConnection(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := besieged(t, nil, func(c *ssh.ClientConfig) { c.RekeyThreshold = 4 << 10 })
	s.talks()
	slow := make(chan struct{})
	defer close(slow)
	s.wire.do(func(w *wire) { w.slow = slow })
	s.alice.Types("to wake its reader up\n")
	var typed sync.WaitGroup
	defer typed.Wait()
	typed.Go(func() { // until it wants new keys; then it holds back what is typed
		for range 200 {
			if _, err := io.WriteString(s.hostile.In, strings.Repeat("x\x7f", 20)); err != nil {
				return
			}
		}
	})
	s.ends()
	s.logged("connection given up", "who=mallory")
	if n := s.Srv.Counts(); n.EvictedSilent+n.EvictedStuck != 1 || n.Evicted != 1 {
		t.Errorf("%+v", n)
	}
}

// Each key exchange costs as much as a login.
func TestTooManyKeyExchangesEndTheConnection(t *testing.T) {
	s := besieged(t, nil, func(c *ssh.ClientConfig) { c.RekeyThreshold = 256 })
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
	s.ends()
	s.logged(`why="new keys were asked for too often"`, "who=")
	if n := s.Srv.Counts(); n.EvictedRekeys != 1 {
		t.Errorf("%+v", n)
	}
}

func TestChannelWithoutASessionIsClosed(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := besieged(t, nil, nil)
	s.Must(s.hostile.Session.RequestPty("xterm", 24, 80, nil))
	asking := make(chan struct{})
	go func() { // it goes on asking for this and that
		defer close(asking)
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for s.Srv.Counts().Connections == 2 {
			<-tick.C
			_ = s.hostile.Session.Setenv("LANG", "C")
		}
	}()
	s.ends()
	<-asking
	s.logged(`why="no session was asked for"`, "who="+string(testkey.ID("mallory")))
	if n := s.Srv.Counts(); n.EvictedIdle != 1 {
		t.Errorf("%+v", n)
	}
}

func TestHalfAPacketEndsTheConnection(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := besieged(t, nil, nil)
	s.talks()
	s.wire.do(func(w *wire) {
		whole := true
		w.tamper = func(b []byte) []byte {
			if whole {
				whole = false
				return b[:len(b)/2]
			}
			return nil
		}
	})
	s.hostile.Types("x")
	s.ends()
	s.logged("no proof of life", "who=mallory")
}

func TestGarbageEndsTheConnection(t *testing.T) {
	s := besieged(t, nil, nil)
	s.talks()
	s.wire.do(func(w *wire) { w.tamper = func(b []byte) []byte { return bytes.Repeat([]byte("!"), len(b)) } })
	s.hostile.Types("x")
	s.ends()
}

// The client does not know yet that its channel is closed. If its requests were not taken,
// neither the library nor Serve could end.
func TestRequestsAfterTheExitStatusAreAnswered(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	s := besieged(t, nil, nil)
	slow, crawls := make(chan struct{}), make(chan struct{})
	defer close(slow)
	s.wire.do(func(w *wire) { w.slow, w.crawls = slow, crawls })
	<-crawls // with the next keepalive
	_, err := s.hostile.Session.SendRequest("exec", false, ssh.Marshal(struct{ Command string }{"help"}))
	s.Must(err)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for range 300 {
		<-tick.C
		s.Must(s.hostile.Session.WindowChange(24, 80))
	}
	s.hostile.Client.Close()
	s.ends()
}

// The connections are closed at every stage.
func TestClosedConnectionsLeaveNothing(t *testing.T) {
	s := besieged(t, nil, nil)
	s.hostile.Client.Close()
	var wg sync.WaitGroup
	texts := []string{"", "SSH-2.0-hostile\r\n", opened(t, s.Server), "garbage\n"}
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
	s.ends()
	fakecluster.Until(t, "were all of them over", func() bool { // some wait to be accepted still
		n := s.Srv.Counts()
		return n.Unproven == 0 && n.Accepted+n.RefusedConnections >= before+1200
	})
	if n := s.Srv.Counts(); n.Evicted != 0 {
		t.Errorf("%+v", n)
	}
}

// The requests are refused, and after some time the connection is dropped.
func TestFloodOfRequestsEndsTheConnection(t *testing.T) {
	s := besieged(t, nil, nil)
	s.talks()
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
	s.ends()
	flood.Wait()
	s.logged(`why="too much was asked for"`, "who=mallory")
	if n := s.Srv.Counts(); n.EvictedFloods != 1 {
		t.Errorf("%+v", n)
	}
}

// The connection stays open and others are not delayed. Requests that have not been taken when
// it ends delay nothing.
func TestFloodOfResizesIsHarmless(t *testing.T) {
	long.SkipIfShort(t, "it floods a server")
	s := besieged(t, nil, nil)
	s.talks()
	var flood sync.WaitGroup
	var sent atomic.Int64
	flood.Go(func() {
		for s.hostile.Session.WindowChange(24, int(80+sent.Add(1)%10)) == nil {
		}
	})
	fakecluster.Until(t, "sent", func() bool {
		s.noticesNothing()
		return sent.Load() > 50_000
	})
	if n := s.World.State("mallory"); n.State != lease.Held {
		t.Errorf("mallory is %+v\n%s", n, s.log)
	}
	if n := int64(s.hostile.Out.Len()); n > 10*sent.Load() {
		t.Errorf("%d bytes drawn for %d resizes", n, sent.Load())
	}
	s.hostile.Client.Close()
	flood.Wait()
	s.ends()
}
