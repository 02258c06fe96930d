package sshfront

import (
	"context"
	"errors"
	"flag"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"moniker/sshfront/fake"
	"moniker/sshfront/session"

	"go.uber.org/goleak"
	"golang.org/x/crypto/ssh"

	"moniker/test/rig"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(crowdEnv); addr != "" {
		crowd(addr)
		return
	}
	// The parallel tests mostly wait for timeouts of real connections, so that more of them than
	// there are processors can run at a time. The command line overrides this. Fuzzing keeps the
	// default, because the flag is also its number of processes.
	if !strings.Contains(strings.Join(os.Args, " "), "-test.fuzz") {
		if err := flag.Set("test.parallel", "16"); err != nil {
			panic(err)
		}
	}
	goleak.VerifyTestMain(settled{m})
}

// waitsInRealTime marks a test that waits seconds for a timeout of a real TCP connection. It runs
// beside the other such tests. A test that needs no socket uses synctest.Test instead.
func waitsInRealTime(t *testing.T) {
	t.Helper()
	rig.SkipIfShort(t, "it waits for a timeout in real time")
	t.Parallel()
}

// settled runs the tests, and then gives goroutines time to end. goleak waits for half a
// second, which is too short on a busy machine.
type settled struct{ tests *testing.M }

func (s settled) Run() int {
	code := s.tests.Run()
	for try := 0; try < 20 && goleak.Find() != nil; try++ {
	}
	return code
}

// patience is how long a test waits for something that must happen.
const patience = fake.Patience

var (
	key    = cached(fake.Key)
	idOf   = cached(fake.ID)
	born   = fake.Born()
	nameOf = fake.Name
)

// cached calls derive once for each name, because deriving a key is slow.
func cached[T any](derive func(name string) T) func(string) T {
	var values sync.Map
	return func(name string) T {
		v, ok := values.Load(name)
		if !ok {
			v, _ = values.LoadOrStore(name, derive(name))
		}
		return v.(T)
	}
}

type tape = fake.Tape

// testServer is a server on one node of a world. It listens on loopback, or in memory if the test
// runs in virtual time.
type testServer struct {
	t    testing.TB
	w    *world
	srv  *Server
	ln   net.Listener
	addr string
	stop func() error // ends Serve and waits for it
}

func startServer(t testing.TB, node *worldNode, change func(*Config)) *testServer {
	return startServerAt(t, listens(t), node, change)
}

func listens(t testing.TB) net.Listener {
	// The clock of a synctest bubble starts in 2000. A goroutine that reads a socket would stop it.
	if time.Now().Year() == 2000 {
		return fake.Listen()
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

func startServerAt(t testing.TB, ln net.Listener, node *worldNode, change func(*Config)) *testServer {
	name := "n1"
	if node == node.w.n2 {
		name = "n2"
	}
	cfg := Config{HostKeys: testHostKeys, Config: session.Config{
		NodeName: name, Cluster: node, Archive: node.w, Now: node.w.wall,
		Others: func(name, _ string) []string { return []string{"ssh -p 2202 " + name + "@127.0.0.1"} },
	}}
	if change != nil {
		change(&cfg)
	}
	srv, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- srv.Serve(ctx, ln) }()
	h := &testServer{t: t, w: node.w, srv: srv, ln: ln, addr: ln.Addr().String()}
	h.stop = sync.OnceValue(func() error { cancel(); return <-served })
	t.Cleanup(func() {
		node.w.release()
		if err := h.stop(); err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return h
}

// connect opens a connection to the server, without a handshake.
func (h *testServer) connect() (net.Conn, error) {
	if ln, ok := h.ln.(*fake.Listener); ok {
		return ln.Dial(netip.MustParseAddr("127.0.0.1"))
	}
	return net.Dial("tcp", h.addr)
}

// dial connects as user, with somebody's key.
func (h *testServer) dial(user, somebody string) *ssh.Client {
	h.t.Helper()
	nc, err := h.connect()
	h.must(err)
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.addr, clientConfig(user, ssh.PublicKeys(key(somebody))))
	h.must(err)
	c := ssh.NewClient(sc, chans, reqs)
	h.t.Cleanup(func() { c.Close() })
	return c
}

func clientConfig(user string, auth ...ssh.AuthMethod) *ssh.ClientConfig {
	return &ssh.ClientConfig{User: user, Auth: auth, HostKeyCallback: ssh.FixedHostKey(key("host").PublicKey()), Timeout: patience}
}

// testUser is a client's session and its output.
type testUser struct {
	t        testing.TB
	client   *ssh.Client
	session  *ssh.Session
	in       io.WriteCloser
	out, err tape
}

// arrive connects a user under their own name, with a terminal of 80 by 24.
func (h *testServer) arrive(name string) *testUser { return h.come(name, name, true) }

// inLobby is arrive, and waits for the prompt.
func (h *testServer) inLobby(name string) *testUser {
	h.t.Helper()
	p := h.arrive(name)
	p.sees("#lobby " + name + "> ")
	return p
}

func (h *testServer) come(user, somebody string, pty bool) *testUser {
	h.t.Helper()
	return h.open(h.dial(user, somebody), pty, 80, 24)
}

func (h *testServer) open(c *ssh.Client, pty bool, width, height int) *testUser {
	h.t.Helper()
	p := h.session(c)
	if pty {
		h.must(p.session.Setenv("NO_COLOR", "1"))
		h.must(p.session.RequestPty("xterm-256color", height, width, nil))
	}
	h.must(p.session.Shell())
	return p
}

func (h *testServer) session(c *ssh.Client) *testUser {
	h.t.Helper()
	s, err := c.NewSession()
	h.must(err)
	p := &testUser{t: h.t, client: c, session: s}
	s.Stdout, s.Stderr = &p.out, &p.err
	p.in, err = s.StdinPipe()
	h.must(err)
	return p
}

func (h *testServer) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (p *testUser) types(s string) {
	p.t.Helper()
	if _, err := io.WriteString(p.in, s); err != nil {
		p.t.Fatalf("typing %q: %v", s, err)
	}
}

// sees waits until the output contains want.
func (p *testUser) sees(want string) string {
	p.t.Helper()
	s, ok := p.out.Await(func(s string) bool { return strings.Contains(s, want) })
	if !ok {
		p.t.Fatalf("never saw %q in\n%s\nstderr\n%s", want, s, p.err.String())
	}
	return s
}

// sawNot checks that the output does not contain a text so far.
func (p *testUser) sawNot(what string) {
	p.t.Helper()
	if s := p.out.String(); strings.Contains(s, what) {
		p.t.Fatalf("saw %q in\n%s", what, s)
	}
}

// ends waits for the exit status. It returns -1 if the client got none.
func (p *testUser) ends() int {
	p.t.Helper()
	done := make(chan error, 1)
	go func() { done <- p.session.Wait() }()
	select {
	case err := <-done:
		var exit *ssh.ExitError
		switch {
		case err == nil:
			return 0
		case errors.As(err, &exit):
			return exit.ExitStatus()
		}
		return -1
	case <-time.After(patience):
		p.client.Close()
		<-done
		p.t.Fatalf("the session did not end; saw\n%s", p.out.String())
	}
	return -1
}

// until polls a condition that no channel reports.
func until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for late := time.After(patience); !ok(); {
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("never %s", what)
		}
	}
}
