package sshfront_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/bot"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// startStuckBot starts a bot that never reads, and makes the server overfill the bot's channel window. It does this
// by sending invalid requests with huge IDs, which the refusals echo.
func startStuckBot(h *fronttest.Server, c *ssh.Client) <-chan *ssh.Request {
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
	fronttest.MarkRealTimeTest(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = 2 * time.Second })
	alice := h.LogInToLobby("alice")
	select {
	case r := <-startStuckBot(h, alice.Client):
		if r == nil || r.Type != "exit-status" || r.Payload[3] != 1 {
			t.Fatalf("the bot ends with %+v", r)
		}
	case <-time.After(fake.Patience):
		t.Fatal("the bot is still connected")
	}
	alice.Type("still here\r")
	alice.WaitForText("alice  still here")
	if n := len(w.NickStatus("alice").Live); n != 1 {
		t.Errorf("alice has %d sessions", n)
	}
}

func TestSuspendedBotIsDetachedDuringStuckWrite(t *testing.T) {
	fronttest.MarkRealTimeTest(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = time.Hour })
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	nc, err := h.Connect()
	h.Must(err)
	var link fronttest.Link
	startStuckBot(h, h.MustHandshake(link.Wrap(nc), testkey.Login("echo", "echo")))
	link.Pause()
	fakecluster.WaitUntil(t, "in grace", func() bool { return w.NickStatus("echo").State == lease.Grace })
}
