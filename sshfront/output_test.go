package sshfront_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/bot"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// suspendable connects a client whose connection can be made to stop reading.
func suspendable(h *fronttest.Server, name string) (*ssh.Client, *fronttest.Tap) {
	h.T.Helper()
	nc, err := net.Dial("tcp", h.Addr)
	h.Must(err)
	c := &fronttest.Tap{Conn: nc}
	sc, chans, reqs, err := ssh.NewClientConn(c, h.Addr, testkey.ClientConfig(name, ssh.PublicKeys(testkey.Of(name))))
	h.Must(err)
	client := ssh.NewClient(sc, chans, reqs)
	h.T.Cleanup(func() { c.Open(); client.Close() })
	return client, c
}

// stuckBot starts a bot that reads nothing, and makes the server write more to it than the window of
// its channel holds. A refusal repeats the id of the request.
func stuckBot(h *fronttest.Server, c *ssh.Client) <-chan *ssh.Request {
	h.T.Helper()
	ch, requests, err := c.OpenChannel("session", nil)
	h.Must(err)
	_, err = ch.SendRequest("subsystem", true, ssh.Marshal(struct{ Name string }{bot.Subsystem}))
	h.Must(err)
	_, err = io.WriteString(ch, `{"do":"hello","version":1}`+"\n"+strings.Repeat(`{"id":"`+strings.Repeat("x", 100<<10)+"\"}\n", 24))
	h.Must(err)
	return requests
}

func TestBotThatDoesNotReadLosesOnlyItsChannel(t *testing.T) {
	fronttest.WaitsInRealTime(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = 2 * time.Second })
	alice := h.InLobby("alice")
	select {
	case r := <-stuckBot(h, alice.Client):
		if r == nil || r.Type != "exit-status" || r.Payload[3] != 1 {
			t.Fatalf("the bot ends with %+v", r)
		}
	case <-time.After(fake.Patience):
		t.Fatal("the bot is still connected")
	}
	alice.Types("still here\r")
	alice.Sees("alice  still here")
	if n := len(w.State("alice").Live); n != 1 {
		t.Errorf("alice has %d sessions", n)
	}
}

func TestSuspendedBotGivesUpItsSessionInAStuckWrite(t *testing.T) {
	fronttest.WaitsInRealTime(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = time.Hour })
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	client, tap := suspendable(h, "echo")
	stuckBot(h, client)
	tap.Shut()
	fakecluster.Until(t, "in grace", func() bool { return w.State("echo").State == lease.Grace })
}
