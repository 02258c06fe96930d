package sshfront_test

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// packetCountingListener counts the writes to its connections that exceed 2 KiB. The SSH library writes each packet by
// itself.
type packetCountingListener struct {
	net.Listener
	large *atomic.Int64
}

func (l packetCountingListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return packetCountingConn{nc, l.large}, err
}

type packetCountingConn struct {
	net.Conn
	large *atomic.Int64
}

func (c packetCountingConn) Write(b []byte) (int, error) {
	if len(b) > 2<<10 {
		c.large.Add(1)
	}
	return c.Conn.Write(b)
}

// The SSH library keeps two buffers of a connection's largest packet until the connection closes.
func TestLongOutputIsSentInSmallPacketsOnEveryInterface(t *testing.T) {
	t.Parallel()
	var large atomic.Int64
	h := fronttest.StartServerOnListener(t, packetCountingListener{fronttest.Listen(t), &large}, fakecluster.New(t).N1, nil)
	terminal, pipe, bot := h.LogInToLobby("alice"), h.LogInWithKey("bob", "bob", false), h.LogInBot("helper", "")
	bot.Send(`{"do":"join","room":"#lobby"}`)
	bot.WaitForEvent("done")
	pipe.WaitForText("Here: ")

	text := strings.Repeat("some words ", 300) + "end."
	pipe.Type(text + "\n")
	terminal.WaitForText("bob  some words")
	bot.WaitForEvent("message")
	terminal.Type("/help all\r/me is done\r")
	terminal.WaitForText("alice is done")
	if status, out, _ := h.Exec("alice", "tail #lobby"); status != 0 || !strings.Contains(out, text) {
		t.Errorf("tail exits with %d, and prints %q", status, out)
	}
	if n := large.Load(); n > 0 {
		t.Errorf("%d packets exceed 2 KiB", n)
	}
}
