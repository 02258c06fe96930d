package sshfront

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/bot"
)

func TestWatchdogRepeatsWhileTheSilenceLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		began := time.Now()
		w := watch(10*time.Second, func() time.Duration { return time.Since(began) }, func() { calls.Add(1) })
		<-time.After(21 * time.Second)
		w.stop()
		<-time.After(time.Minute)
		if n := calls.Load(); n != 3 {
			t.Errorf("%d calls, want one each after 10, 15 and 20 s", n)
		}
	})
}

// suspendable connects a client whose connection can be made to stop reading.
func (h *testServer) suspendable(name string) (*ssh.Client, *tap) {
	h.t.Helper()
	nc, err := net.Dial("tcp", h.addr)
	h.must(err)
	c := &tap{Conn: nc}
	sc, chans, reqs, err := ssh.NewClientConn(c, h.addr, clientConfig(name, ssh.PublicKeys(key(name))))
	h.must(err)
	client := ssh.NewClient(sc, chans, reqs)
	h.t.Cleanup(func() { c.open(); client.Close() })
	return client, c
}

// stuckBot starts a bot that reads nothing, and makes the server write more to it than the window of
// its channel holds. A refusal repeats the id of the request.
func (h *testServer) stuckBot(c *ssh.Client) <-chan *ssh.Request {
	h.t.Helper()
	ch, requests, err := c.OpenChannel("session", nil)
	h.must(err)
	_, err = ch.SendRequest("subsystem", true, ssh.Marshal(struct{ Name string }{bot.Subsystem}))
	h.must(err)
	_, err = io.WriteString(ch, `{"do":"hello","version":1}`+"\n"+strings.Repeat(`{"id":"`+strings.Repeat("x", 100<<10)+"\"}\n", 24))
	h.must(err)
	return requests
}

func TestBotThatDoesNotReadLosesOnlyItsChannel(t *testing.T) {
	waitsInRealTime(t)
	w := newWorld(t)
	h := startServer(t, w.n1, func(c *Config) { c.Limits.Stall = 2 * time.Second })
	alice := h.inLobby("alice")
	select {
	case r := <-h.stuckBot(alice.client):
		if r == nil || r.Type != "exit-status" || r.Payload[3] != 1 {
			t.Fatalf("the bot ends with %+v", r)
		}
	case <-time.After(patience):
		t.Fatal("the bot is still connected")
	}
	alice.types("still here\r")
	alice.sees("alice  still here")
	if n := len(w.state("alice").Live); n != 1 {
		t.Errorf("alice has %d sessions", n)
	}
}

func TestSuspendedBotGivesUpItsSessionInAStuckWrite(t *testing.T) {
	waitsInRealTime(t)
	w := newWorld(t)
	h := startServer(t, w.n1, func(c *Config) { c.Limits.Stall = time.Hour })
	w.set(setting.KeepaliveInterval, int64(id.Second))
	w.set(setting.KeepaliveMisses, 2)
	client, tap := h.suspendable("echo")
	h.stuckBot(client)
	tap.shut()
	until(t, "in grace", func() bool { return w.state("echo").State == lease.Grace })
}
