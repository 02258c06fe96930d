package sshfront

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/sshfront/resume"
	"moniker/sshfront/session"
)

// carrier is moniker chat in a test: a terminal that goes from node to node.
type carrier struct {
	t     *testing.T
	keys  chan []byte
	sized chan struct{}
	out   tape
	ended chan struct{}
	exit  int
	err   error

	mu            sync.Mutex
	width, height int
	nodes         map[string]*testServer
	down          map[string]bool // nodes that accept no connection
	conns         map[string]*stalling
}

// stalling is a connection that can stop to carry anything, as if the machine at its other end did.
type stalling struct {
	net.Conn
	mu    sync.Mutex
	still chan struct{} // closed when the connection is; nil while it works
}

func (s *stalling) stall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.still = make(chan struct{})
}

func (s *stalling) wait() {
	s.mu.Lock()
	still := s.still
	s.mu.Unlock()
	if still != nil {
		<-still
	}
}

func (s *stalling) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.wait()
	return n, err
}

func (s *stalling) Write(p []byte) (int, error) {
	s.wait()
	return s.Conn.Write(p)
}

func (s *stalling) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.still != nil {
		select {
		case <-s.still:
		default:
			close(s.still)
		}
	}
	return s.Conn.Close()
}

// carry starts moniker chat for a user. The first node is tried first.
func carry(t *testing.T, user string, nodes ...*testServer) *carrier {
	return carryIn(t, "", user, nodes...)
}

// carryIn is carry with a locale.
func carryIn(t *testing.T, locale, user string, nodes ...*testServer) *carrier {
	c := &carrier{
		t: t, keys: make(chan []byte, 100), sized: make(chan struct{}, 1), ended: make(chan struct{}), width: 80, height: 24,
		nodes: map[string]*testServer{}, down: map[string]bool{}, conns: map[string]*stalling{},
	}
	var names []string
	for _, n := range nodes {
		names = append(names, n.srv.NodeName)
		c.nodes[n.srv.NodeName] = n
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(c.ended)
		c.exit, c.err = resume.Run(ctx, resume.Config{
			Nodes: names,
			Dial:  func(_ context.Context, node string) (*ssh.Client, error) { return c.dial(user, node) },
			Open: func() (resume.Terminal, error) {
				return resume.Terminal{
					Keys: c.keys, Resized: c.sized, Screen: &c.out, Term: "xterm-256color", Env: map[string]string{"NO_COLOR": "1", "LC_MESSAGES": locale},
					Size: func() (int, int) {
						c.mu.Lock()
						defer c.mu.Unlock()
						return c.width, c.height
					},
				}, nil
			},
		})
	}()
	t.Cleanup(func() { cancel(); <-c.ended })
	return c
}

func (c *carrier) dial(user, node string) (*ssh.Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.down[node] {
		return nil, errors.New("does not answer")
	}
	nc, err := c.nodes[node].connect()
	if err != nil {
		return nil, err
	}
	s := &stalling{Conn: nc}
	conn, chans, reqs, err := ssh.NewClientConn(s, node, clientConfig(user, ssh.PublicKeys(key(user))))
	if err != nil {
		nc.Close()
		return nil, err
	}
	c.conns[node] = s
	return ssh.NewClient(conn, chans, reqs), nil
}

// kill breaks the connection to a node, which takes no other one until it is back.
func (c *carrier) kill(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.down[node] = true
	if conn := c.conns[node]; conn != nil {
		conn.Close()
	}
}

func (c *carrier) revive(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.down[node] = false
}

func (c *carrier) types(s string) { c.keys <- []byte(s) }

func (c *carrier) sees(want string) string {
	c.t.Helper()
	s, ok := c.out.Await(func(s string) bool { return strings.Contains(s, want) })
	if !ok {
		c.t.Fatalf("never saw %q in\n%s", want, s)
	}
	return s
}

// ends waits until moniker chat has ended, and returns its exit status.
func (c *carrier) ends() int {
	c.t.Helper()
	<-c.ended
	return c.exit
}

// numbers returns the numbers of the lines that alice is shown to have said.
func numbers(screen string) (all []string) {
	for _, m := range regexp.MustCompile(`alice  n(\d+)\.`).FindAllStringSubmatch(screen, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestNoLineIsLostOrTwiceWhileNodesDie(t *testing.T) {
	const lines, each = 500, 20
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	bob := n2.inLobby("bob")
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	var want []string
	for i := range lines {
		want = append(want, fmt.Sprint(i))
		text := fmt.Sprintf("n%d.\r", i)
		alice.types(text[:2]) // so that a draft is open when a node dies
		if i%each == each/2 {
			dies, lives := "n1", "n2"
			if i/each%2 == 1 {
				dies, lives = lives, dies
			}
			bob.sees(fmt.Sprintf("alice  n%d.", i-each/2))
			alice.revive(lives)
			alice.kill(dies)
		}
		alice.types(text[2:])
	}
	last := fmt.Sprintf("alice  n%d.", lines-1)
	for who, screen := range map[string]string{"bob": bob.sees(last), "alice": alice.sees(last)} {
		if got := numbers(screen); !slices.Equal(got, want) {
			t.Errorf("%s saw %d lines: %v", who, len(got), got)
		}
	}
	if n := strings.Count(alice.out.String(), "Welcome"); n != 1 {
		t.Errorf("alice was greeted %d times", n)
	}
}

func TestAdmittedClientGetsTheAddressesOfAllNodes(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	w.set(setting.Allowlist, 1)
	w.ok(w.n1.inc, fsm.Allow{Identity: idOf("alice")})
	for user, want := range map[string][]string{"alice": {"127.0.0.1:2201", "127.0.0.1:2202"}, "mallory": nil} {
		ok, answer, err := h.dial(user, user).SendRequest(resume.NodesRequest, true, nil)
		h.must(err)
		var nodes resume.Nodes
		if ok {
			h.must(ssh.Unmarshal(answer, &nodes))
		}
		if slices.Sort(nodes.Addresses); !slices.Equal(nodes.Addresses, want) {
			t.Errorf("%s gets %q, want %q", user, nodes.Addresses, want)
		}
	}
}

func TestTerminalLeavesANodeThatHangs(t *testing.T) {
	waitsInRealTime(t)
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	alice.types("half a li")
	alice.sees("half a li")
	alice.mu.Lock()
	alice.conns["n1"].stall()
	alice.mu.Unlock()
	alice.types("ne\r")
	alice.sees("reconnected to n2")
	alice.sees("alice  half a line")
}

// A command that changes something is done once at most. If nobody can know whether it was, the
// user is told.
func TestCommandIsNotDoneAgainAtTheNextNode(t *testing.T) {
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	bob := n2.inLobby("bob")
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	alice.types("first\rsecond\r")
	bob.sees("alice  second")
	alice.types("/delete\r")
	bob.sees("deleted")
	w.hold()
	alice.types("/delete\r")
	until(t, "proposed", func() bool { return w.waiting() > 0 })
	alice.kill("n1")
	w.release()
	alice.sees("It is not known whether this was done: /delete")
	alice.types("third\r")
	bob.sees("alice  third")
	if n := strings.Count(bob.out.String(), "deleted"); n != 2 {
		t.Errorf("%d messages were deleted:\n%s", n, bob.out.String())
	}
}

// A message that was under way is sent to the next node with its id.
func TestMessageUnderWayIsSaidOnce(t *testing.T) {
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	bob := n2.inLobby("bob")
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	w.hold()
	alice.types("under way\rbehind it\rand a dra")
	until(t, "proposed", func() bool { return w.waiting() > 0 })
	alice.kill("n1")
	w.release()
	alice.sees("reconnected to n2")
	alice.types("ft\r")
	for who, screen := range map[string]string{"bob": bob.sees("alice  and a draft"), "alice": alice.sees("alice  and a draft")} {
		for _, text := range []string{"under way", "behind it", "and a draft"} {
			if n := strings.Count(screen, "alice  "+text); n != 1 {
				t.Errorf("%s saw %q %d times in\n%s", who, text, n, screen)
			}
		}
	}
}

func TestClientEndsWhenTheUserHasToLeave(t *testing.T) {
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice, mallory := carry(t, "alice", n1, n2), carry(t, "mallory", n1, n2)
	alice.sees("#lobby alice> ")
	mallory.sees("#lobby mallory> ")
	alice.types("/quit\r")
	if exit := alice.ends(); exit != 0 || alice.err != nil {
		t.Errorf("/quit ends with %d, %v", exit, alice.err)
	}
	alice.sees("Bye. alice stays yours")
	w.ok(w.n1.inc, fsm.Ban{What: ban.Out, Subject: string(idOf("mallory"))})
	if exit := mallory.ends(); exit != 1 || mallory.err != nil {
		t.Errorf("a ban ends with %d, %v", exit, mallory.err)
	}
	mallory.sees("You are banned")
	again := carry(t, "mallory", n1, n2)
	if exit := again.ends(); exit != 1 {
		t.Errorf("a banned user ends with %d", exit)
	}
}

// While there is no node, the terminal shows what is typed, in whatever size.
func TestTerminalIsDrawnWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
		alice := carry(t, "alice", n1, n2)
		alice.sees("#lobby alice> ")
		alice.types("a draft ")
		alice.sees("a draft ")
		alice.kill("n2")
		alice.kill("n1")
		alice.sees("reconnecting: ")
		alice.out.Clear()
		alice.mu.Lock()
		alice.width, alice.height = 60, 20
		alice.mu.Unlock()
		alice.sized <- struct{}{}
		alice.types("is sent later\rand the next")
		alice.sees(" unsent  a draft is sent later")
		alice.revive("n2")
		alice.sees("reconnected to n2")
		alice.sees("alice  a draft is sent later")
		alice.types(" one\r")
		alice.sees("alice  and the next one")
	})
}

// A node that has lost the majority hands its terminals over while it still runs.
func TestTerminalLeavesANodeWithoutAMajority(t *testing.T) {
	w := newWorld(t)
	var cut atomic.Bool
	n1 := startServer(t, w.n1, func(c *Config) {
		c.Health = func() session.Health {
			if cut.Load() {
				return session.Health{Standing: session.ReadOnly, For: time.Minute}
			}
			return session.Health{Standing: session.Serving}
		}
	})
	n2 := startServer(t, w.n2, nil)
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	cut.Store(true)
	w.seats[0].wake()
	alice.types("hello\r")
	alice.sees("reconnected to n2")
	alice.sees("alice  hello")
}

// A node that stops hands its terminals over, too.
func TestTerminalLeavesANodeThatStops(t *testing.T) {
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	alice.types("half a li")
	alice.sees("half a li")
	if err := n1.stop(); err != nil {
		t.Fatal(err)
	}
	alice.types("ne\r")
	alice.sees("alice  half a line")
	if s := alice.out.String(); strings.Contains(s, "stopping") {
		t.Errorf("alice was told of it:\n%s", s)
	}
}

// The user is kicked from a room while the terminal changes nodes.
func TestLinesForALostRoomAreNotSentToAnotherRoom(t *testing.T) {
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	bob := n2.inLobby("bob")
	bob.types("/join #ops\r")
	bob.sees("#ops bob> ")
	bobs := w.seats[0].Holds()
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	alice.types("/join #ops\r")
	alice.sees("#ops alice> ")
	w.hold() // so that the lines stay in flight, and n2 takes the terminal after the kick
	alice.types("in flight\rqueued\r")
	until(t, "proposed", func() bool { return w.waiting() > 0 })
	alice.types("a draft")
	alice.sees("a draft")
	alice.kill("n1")
	w.ok(w.n2.inc, fsm.RoomKick{Session: bobs.Session, Token: bobs.Token, Room: "#ops", Who: idOf("alice")})
	alice.out.Clear()
	w.release()
	if screen := alice.sees("#lobby alice> "); !strings.Contains(screen, "What you typed for #ops was not sent.") {
		t.Fatalf("alice was shown\n%s", screen)
	}
	alice.types("\x04") // the session ends after all its lines
	alice.sees("Bye.")
	if all := w.said("#lobby"); len(all) != 0 {
		t.Errorf("said in the lobby: %q", all)
	}
}

// What is typed while the terminal has no node reaches the next one only after the login.
func TestLinesTypedWithoutANodeAreNotSentToAnotherRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
		bob := n2.inLobby("bob")
		bob.types("/join #ops\r")
		bob.sees("#ops bob> ")
		bobs := w.seats[0].Holds()
		alice := carry(t, "alice", n1, n2)
		alice.sees("#lobby alice> ")
		alice.types("/join #ops\r")
		alice.sees("#ops alice> ")
		alice.kill("n2")
		alice.kill("n1")
		alice.sees("reconnecting: ")
		alice.types("for ops alone\r")
		alice.sees("unsent  for ops alone")
		w.ok(w.n2.inc, fsm.RoomKick{Session: bobs.Session, Token: bobs.Token, Room: "#ops", Who: idOf("alice")})
		alice.out.Clear()
		alice.revive("n2")
		alice.sees("What you typed for #ops was not sent.")
		alice.types("\x04")
		alice.sees("Bye.")
		if all := w.said("#lobby"); len(all) != 0 {
			t.Errorf("said in the lobby: %q", all)
		}
	})
}
