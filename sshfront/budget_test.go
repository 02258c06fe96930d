package sshfront_test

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
	"moniker/sshfront"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

const sshWindow = 2 << 20 // bytes that the SSH library queues for a channel

// startServerWithBudget starts a server with the given client memory budget, and returns it with its log. A low rate
// limit makes pipes drain slowly.
func startServerWithBudget(t *testing.T, memory int64, goodbye time.Duration) (*fronttest.Server, *fake.Tape) {
	w, log := fakecluster.New(t), &fake.Tape{}
	w.Set(setting.RateBurst, 20)
	w.Set(setting.RateLines, 60)
	return fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.ClientMemory, c.Limits.Goodbye, c.Logger = memory, goodbye, hclog.New(&hclog.LoggerOptions{Output: log})
	}), log
}

// fillPipes starts n commands on a connection and writes as much input to each as the node accepts.
func fillPipes(h *fronttest.Server, c *ssh.Client, n int) (all []*fronttest.User) {
	for i := range n {
		all = append(all, h.NewSession(c))
		// With --id, the command continues to read ahead even if a busy test machine causes a pause in the input.
		h.Must(all[i].Session.Start(fmt.Sprintf("send --lines --id pipe%d @bob", i)))
	}
	text := bytes.Repeat([]byte(strings.Repeat("y", 99)+"\n"), (sshWindow+800<<10)/100)
	var wg sync.WaitGroup
	for _, p := range all {
		wg.Go(func() { _, _ = p.In.Write(text) }) // the write fails if the command is evicted
	}
	wg.Wait()
	_, _, err := c.SendRequest("ping", true, nil)
	h.Must(err)
	return all
}

func TestStalledPipeSessionsDoNotBlockTerminalOnSameConnection(t *testing.T) {
	long.SkipIfShort(t, "it floods a server")
	h, _ := startServerWithBudget(t, 64<<20, 0)
	bob, alice := h.LogInToLobby("bob"), h.LogInToLobby("alice")
	fillPipes(h, alice.Client, sshfront.MaxSessions-1)
	alice.Type("still here\r")
	bob.WaitForText("still here")
	if n := h.Srv.Counts(); n.OverBudget != 0 || n.ClientBytes < (sshfront.MaxSessions-1)*sshWindow {
		t.Errorf("the counts are %+v, want the windows of the sessions charged, and no client over budget", n)
	}
	alice.Client.Close()
	fakecluster.WaitUntil(t, "was the memory given back", func() bool { return h.Srv.Counts().ClientBytes == 0 })
}

func TestExceedingMemoryBudgetEndsPipeSessionsButNotTerminal(t *testing.T) {
	h, log := startServerWithBudget(t, 8<<20, fake.Patience)
	bob, alice := h.LogInToLobby("bob"), h.LogInToLobby("alice")
	const text = "moniker: n1 is short of memory, and this connection holds the most."
	for _, p := range fillPipes(h, alice.Client, 4) {
		if status := p.WaitExit(); status != sshfront.ExitOverBudget || !strings.Contains(p.Err.String(), text) {
			t.Errorf("status %d: %q", status, p.Err.String())
		}
	}
	var refused *ssh.OpenChannelError
	if _, err := alice.Client.NewSession(); !errors.As(err, &refused) || !strings.Contains(refused.Message, text) {
		t.Errorf("another channel: %v", err)
	}
	alice.Type("still here\r")
	bob.WaitForText("still here")
	if n := h.Srv.Counts(); n.OverBudget != 1 || n.Evicted != 0 || !strings.Contains(log.String(), "client holds too much memory") {
		t.Errorf("%+v\n%s", n, log)
	}
}

func TestFloodedTerminalIsEvictedAndShownTheReason(t *testing.T) {
	h, _ := startServerWithBudget(t, 64<<10, fake.Patience)
	bob, alice := h.LogInToLobby("bob"), h.LogInToLobby("alice")
	for paste := "\x1b[200~" + strings.Repeat("y", sshWindow); h.Srv.Counts().OverBudget == 0; {
		if _, err := io.WriteString(alice.In, paste); err != nil {
			break
		}
	}
	if status := alice.WaitExit(); status != sshfront.ExitOverBudget || !strings.Contains(alice.Err.String(), "short of memory") {
		t.Errorf("status %d: %q", status, alice.Err.String())
	}
	bob.Type("still here\r")
	bob.WaitForText("bob  still here")
}

// The client sends one-byte packets, each of which uses 48 bytes of memory.
func TestMemoryBudgetCountsOverheadOfTinyPackets(t *testing.T) {
	h, _ := startServerWithBudget(t, 64<<10, fake.Patience)
	ch, requests, err := h.Dial("mallory", "mallory").OpenChannel("session", nil)
	h.Must(err)
	go ssh.DiscardRequests(requests)
	for range 15_000 {
		if _, err := ch.Write([]byte("y")); err != nil {
			break
		}
	}
	fakecluster.WaitUntil(t, "was it over its budget", func() bool { return h.Srv.Counts().OverBudget > 0 })
	if said, _ := io.ReadAll(ch.Stderr()); !bytes.Contains(said, []byte("short of memory")) {
		t.Errorf("the client reads %q", said)
	}
}

func TestExtendedDataIsDiscarded(t *testing.T) {
	h, _ := startServerWithBudget(t, 0, 0)
	ch, requests, err := h.Dial("mallory", "mallory").OpenChannel("session", nil)
	h.Must(err)
	go ssh.DiscardRequests(requests)
	written := make(chan error, 1)
	go func() {
		_, err := ch.Stderr().Write(make([]byte, 2*sshWindow))
		written <- err
	}()
	fakecluster.WaitUntil(t, "was it all read", func() bool { return len(written) > 0 && h.Srv.Counts().ClientBytes < sshWindow/2 })
	h.Must(<-written)
}

func TestClientThatIgnoresItsEvictionIsDropped(t *testing.T) {
	h, _ := startServerWithBudget(t, 64<<10, 50*time.Millisecond)
	nc, err := net.Dial("tcp", h.Addr)
	h.Must(err)
	deaf := &discardingConn{Conn: nc}
	c := h.MustHandshake(deaf, testkey.Login("mallory", "mallory"))
	h.Must(h.NewSession(c).Session.Setenv("LANG", "C")) // the reply to Setenv proves that the node is serving the channel
	deaf.on.Store(true)
	_, _, _ = c.SendRequest("large", false, make([]byte, 200<<10))
	fakecluster.WaitUntil(t, "was it dropped", func() bool {
		n := h.Srv.Counts()
		return n.OverBudget == 1 && n.Evicted == 1 && n.Connections == 0 && n.ClientBytes == 0
	})
}

// discardingConn is a connection that can be switched to discard all incoming data.
type discardingConn struct {
	net.Conn
	on atomic.Bool
}

func (c *discardingConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.on.Load() {
			return n, err
		}
	}
}

// requestResume sends a resume state in chunks and asks to resume the terminal. It reports whether the node accepted
// the request.
func requestResume(t testing.TB, s *ssh.Session, pieces ...[]byte) bool {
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

func TestOversizedResumeStateIsRefusedEntirely(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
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
		s := h.NewSession(h.Dial("alice", "alice")).Session
		if got := requestResume(t, s, c.pieces...); got != c.taken {
			t.Errorf("%s: taken %v", name, got)
		}
		if again, _ := s.SendRequest(resume.ResumeRequest, true, nil); again {
			t.Errorf("%s: taken at the second request", name)
		}
	}
}
