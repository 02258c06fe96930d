package sshfront

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm/setting"
	"moniker/sshfront/resume"
)

const sshWindow = 2 << 20 // bytes that the SSH library queues for a channel

// budgeted returns a server with a budget for clients, on which pipes drain slowly.
func budgeted(t *testing.T, memory int64, goodbye time.Duration) (*testServer, *tape) {
	w, log := newWorld(t), &tape{}
	w.set(setting.RateBurst, 20)
	w.set(setting.RateLines, 60)
	return startServer(t, w.n1, func(c *Config) {
		c.ClientMemory, c.Limits.Goodbye, c.Logger = memory, goodbye, hclog.New(&hclog.LoggerOptions{Output: log})
	}), log
}

// fillPipes starts n commands on a connection and pipes as much into each as the node takes.
func (h *testServer) fillPipes(c *ssh.Client, n int) (all []*testUser) {
	for i := range n {
		all = append(all, h.session(c))
		// With an id, a pause of a busy machine does not end the reading ahead.
		h.must(all[i].session.Start(fmt.Sprintf("send --lines --id pipe%d @bob", i)))
	}
	text := bytes.Repeat([]byte(strings.Repeat("y", 99)+"\n"), (sshWindow+800<<10)/100)
	var wg sync.WaitGroup
	for _, p := range all {
		wg.Go(func() { _, _ = p.in.Write(text) }) // it fails if the command is ended
	}
	wg.Wait()
	_, _, err := c.SendRequest("ping", true, nil)
	h.must(err)
	return all
}

func TestFullPipesAndATerminalShareAConnection(t *testing.T) {
	h, _ := budgeted(t, 64<<20, 0)
	bob, alice := h.inLobby("bob"), h.inLobby("alice")
	h.fillPipes(alice.client, maxSessions-1)
	alice.types("still here\r")
	bob.sees("still here")
	if n := h.srv.Counts(); n.OverBudget != 0 || n.ClientBytes < (maxSessions-1)*sshWindow {
		t.Errorf("%+v", n)
	}
	alice.client.Close()
	until(t, "was the memory given back", func() bool { return h.srv.Counts().ClientBytes == 0 })
}

func TestPipesOverTheBudgetEndAndTheirTerminalStays(t *testing.T) {
	h, log := budgeted(t, 8<<20, patience)
	bob, alice := h.inLobby("bob"), h.inLobby("alice")
	const text = "moniker: n1 is short of memory, and this connection holds the most."
	for _, p := range h.fillPipes(alice.client, 4) {
		if status := p.ends(); status != exitOverBudget || !strings.Contains(p.err.String(), text) {
			t.Errorf("status %d: %q", status, p.err.String())
		}
	}
	var refused *ssh.OpenChannelError
	if _, err := alice.client.NewSession(); !errors.As(err, &refused) || !strings.Contains(refused.Message, text) {
		t.Errorf("another channel: %v", err)
	}
	alice.types("still here\r")
	bob.sees("still here")
	if n := h.srv.Counts(); n.OverBudget != 1 || n.Evicted != 0 || !strings.Contains(log.String(), "client holds too much memory") {
		t.Errorf("%+v\n%s", n, log)
	}
}

func TestFloodedTerminalEndsWithTheReason(t *testing.T) {
	h, _ := budgeted(t, 64<<10, patience)
	bob, alice := h.inLobby("bob"), h.inLobby("alice")
	for paste := "\x1b[200~" + strings.Repeat("y", sshWindow); h.srv.Counts().OverBudget == 0; {
		if _, err := io.WriteString(alice.in, paste); err != nil {
			break
		}
	}
	if status := alice.ends(); status != exitOverBudget || !strings.Contains(alice.err.String(), "short of memory") {
		t.Errorf("status %d: %q", status, alice.err.String())
	}
	bob.types("still here\r")
	bob.sees("bob  still here")
}

// A byte in a packet of its own takes 48 bytes of memory.
func TestTinyPacketsCountWithTheirOverhead(t *testing.T) {
	h, _ := budgeted(t, 64<<10, patience)
	ch, requests, err := h.dial("mallory", "mallory").OpenChannel("session", nil)
	h.must(err)
	go ssh.DiscardRequests(requests)
	for range 15_000 {
		if _, err := ch.Write([]byte("y")); err != nil {
			break
		}
	}
	until(t, "was it over its budget", func() bool { return h.srv.Counts().OverBudget > 0 })
	if said, _ := io.ReadAll(ch.Stderr()); !bytes.Contains(said, []byte("short of memory")) {
		t.Errorf("the client reads %q", said)
	}
}

func TestExtendedDataIsNotKept(t *testing.T) {
	h, _ := budgeted(t, 0, 0)
	ch, requests, err := h.dial("mallory", "mallory").OpenChannel("session", nil)
	h.must(err)
	go ssh.DiscardRequests(requests)
	written := make(chan error, 1)
	go func() {
		_, err := ch.Stderr().Write(make([]byte, 2*sshWindow))
		written <- err
	}()
	until(t, "was it all read", func() bool { return len(written) > 0 && h.srv.Counts().ClientBytes < sshWindow/2 })
	h.must(<-written)
}

func TestClientThatIgnoresItsEvictionIsDropped(t *testing.T) {
	h, _ := budgeted(t, 64<<10, 50*time.Millisecond)
	nc, err := net.Dial("tcp", h.addr)
	h.must(err)
	deaf := &deafConn{Conn: nc}
	conn, channels, requests, err := ssh.NewClientConn(deaf, h.addr, clientConfig("mallory", ssh.PublicKeys(key("mallory"))))
	h.must(err)
	c := ssh.NewClient(conn, channels, requests)
	defer c.Close()
	h.must(h.session(c).session.Setenv("LANG", "C")) // the answer shows that the node serves the channel
	deaf.on.Store(true)
	_, _, _ = c.SendRequest("large", false, make([]byte, 200<<10))
	until(t, "was it dropped", func() bool {
		n := h.srv.Counts()
		return n.OverBudget == 1 && n.Evicted == 1 && n.Connections == 0 && n.ClientBytes == 0
	})
}

// deafConn drops what arrives while on is set.
type deafConn struct {
	net.Conn
	on atomic.Bool
}

func (c *deafConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.on.Load() {
			return n, err
		}
	}
}

func TestTerminalsEndLastAndTheOldestAtTheVeryLast(t *testing.T) {
	account := startServer(t, newWorld(t).n1, nil).srv.memory.Open(nil)
	open := func(terminal, behind bool) *channel {
		h := &channel{in: account.Input(strings.NewReader("typed"))}
		if h.terminal.Store(terminal); behind {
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
		if got := expendable(c.open); !slices.Equal(got, c.want) {
			t.Errorf("of %v, %v end, want %v", c.open, got, c.want)
		}
	}
}

// resumeWith asks for a terminal that continues a state, and reports whether the node takes it.
func resumeWith(t testing.TB, s *ssh.Session, pieces ...[]byte) bool {
	t.Helper()
	err := s.RequestPty("xterm", 24, 80, nil)
	for _, piece := range pieces {
		if err == nil {
			_, err = s.SendRequest(resume.StateRequest, false, piece)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	ok, err := s.SendRequest(resume.ResumeRequest, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	return ok
}

func TestResumeStateIsTakenWholeOrNotAtAll(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	between := func(piece string, n int) [][]byte {
		return slices.Concat([][]byte{[]byte(`{"typed":{"lines":[`)}, slices.Repeat([][]byte{[]byte(piece)}, n), [][]byte{[]byte(`{}]}}`)})
	}
	for name, c := range map[string]struct {
		pieces [][]byte
		taken  bool
	}{
		"small":          {between("{},", 3), true},
		"too many lines": {between(strings.Repeat("{},", 10_000), 30), false},
		"too many bytes": {between(strings.Repeat(" ", 30_000), 40), false},
	} {
		s := h.session(h.dial("alice", "alice")).session
		if got := resumeWith(t, s, c.pieces...); got != c.taken {
			t.Errorf("%s: taken %v", name, got)
		}
		if again, _ := s.SendRequest(resume.ResumeRequest, true, nil); again {
			t.Errorf("%s: taken at the second request", name)
		}
	}
}
