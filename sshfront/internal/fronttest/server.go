package fronttest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/bot"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/session"
)

// Server is a server on one node of a world. It listens on loopback, or in memory if the test
// runs in virtual time.
type Server struct {
	T     testing.TB
	World *fakecluster.World
	Srv   *sshfront.Server
	ln    net.Listener
	Addr  string
	Stop  func() error // ends Serve and waits for it
}

// StartServer starts a server that stops with the test. change edits its configuration, and may be nil.
func StartServer(t testing.TB, node *fakecluster.Node, change func(*sshfront.Config)) *Server {
	return StartServerAt(t, Listens(t), node, change)
}

// Listens returns a listener on loopback, or in memory if the test runs in virtual time.
func Listens(t testing.TB) net.Listener {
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

// StartServerAt starts a server on a listener. change edits its configuration, and may be nil.
func StartServerAt(t testing.TB, ln net.Listener, node *fakecluster.Node, change func(*sshfront.Config)) *Server {
	name := "n1"
	if node == node.World.N2 {
		name = "n2"
	}
	cfg := sshfront.Config{HostKeys: testkey.HostKeys, Config: session.Config{
		NodeName: name, Cluster: node, Archive: node.World, Now: node.World.Wall,
		Others: func(name, _ string) []string { return []string{"ssh -p 2202 " + name + "@127.0.0.1"} },
	}}
	if change != nil {
		change(&cfg)
	}
	srv, err := sshfront.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- srv.Serve(ctx, ln) }()
	h := &Server{T: t, World: node.World, Srv: srv, ln: ln, Addr: ln.Addr().String()}
	h.Stop = sync.OnceValue(func() error {
		cancel()
		return <-served
	})
	t.Cleanup(func() {
		node.World.Release()
		if err := h.Stop(); err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return h
}

// Connect opens a connection to the server, without a handshake.
func (h *Server) Connect() (net.Conn, error) {
	if ln, ok := h.ln.(*fake.Listener); ok {
		return ln.Dial(netip.MustParseAddr("127.0.0.1"))
	}
	return net.Dial("tcp", h.Addr)
}

// Dial connects as user, with somebody's key.
func (h *Server) Dial(user, somebody string) *ssh.Client {
	h.T.Helper()
	nc, err := h.Connect()
	h.Must(err)
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.Addr, testkey.ClientConfig(user, ssh.PublicKeys(testkey.Of(somebody))))
	h.Must(err)
	c := ssh.NewClient(sc, chans, reqs)
	h.T.Cleanup(func() { c.Close() })
	return c
}

// Arrive connects a user under their own name, with a terminal of 80 by 24.
func (h *Server) Arrive(name string) *User { return h.Come(name, name, true) }

// InLobby connects a user with a terminal, and waits for the prompt.
func (h *Server) InLobby(name string) *User {
	h.T.Helper()
	p := h.Arrive(name)
	p.Sees("#lobby " + name + "> ")
	return p
}

// Come connects as user with the key of another name, and starts a shell.
func (h *Server) Come(user, somebody string, pty bool) *User {
	h.T.Helper()
	return h.Open(h.Dial(user, somebody), pty, 80, 24)
}

// Open starts a shell on a connection, with a terminal if pty is set.
func (h *Server) Open(c *ssh.Client, pty bool, width, height int) *User {
	h.T.Helper()
	p := h.Session(c)
	if pty {
		h.Must(p.Session.Setenv("NO_COLOR", "1"))
		h.Must(p.Session.RequestPty("xterm-256color", height, width, nil))
	}
	h.Must(p.Session.Shell())
	return p
}

// Session opens a channel and starts nothing on it.
func (h *Server) Session(c *ssh.Client) *User {
	h.T.Helper()
	s, err := c.NewSession()
	h.Must(err)
	p := &User{T: h.T, Client: c, Session: s}
	s.Stdout, s.Stderr = &p.Out, &p.Err
	p.In, err = s.StdinPipe()
	h.Must(err)
	return p
}

// Must ends the test if err is not nil.
func (h *Server) Must(err error) {
	h.T.Helper()
	if err != nil {
		h.T.Fatal(err)
	}
}

// Subsystem opens the subsystem for bots. The library's sessions do not read the output of one.
func (h *Server) Subsystem(user, somebody string) *Bot {
	h.T.Helper()
	b := &Bot{T: h.T, Client: h.Dial(user, somebody), exit: make(chan int, 1)}
	ch, requests, err := b.Client.OpenChannel("session", nil)
	h.Must(err)
	b.Ch = ch
	go func() {
		status := -1
		for r := range requests {
			if r.Type == "exit-status" {
				status = int(binary.BigEndian.Uint32(r.Payload))
			}
		}
		b.exit <- status
	}()
	ok, err := ch.SendRequest("subsystem", true, ssh.Marshal(struct{ Name string }{bot.Subsystem}))
	h.Must(err)
	if !ok {
		h.T.Fatal("there is no subsystem for bots")
	}
	go io.Copy(&b.Out, ch)
	h.T.Cleanup(func() { fitSchema(h.T, ToBot, b.Out.String()) })
	return b
}

// Bot logs a bot in, which has seen the event after, or none.
func (h *Server) Bot(name, after string) *Bot {
	h.T.Helper()
	b := h.Subsystem(name, name)
	if after != "" {
		after = `,"after":"` + after + `"`
	}
	b.Sends(`{"do":"hello","version":1` + after + `}`)
	b.Gets("hello")
	return b
}

// Runs runs one command and returns its exit status and output.
func (h *Server) Runs(somebody, cmd string) (int, string, string) {
	h.T.Helper()
	c := h.Dial("x", somebody)
	defer c.Close()
	p := h.Session(c)
	h.Must(p.Session.Start(cmd))
	p.In.Close()
	status := p.Ends()
	return status, p.Out.String(), p.Err.String()
}

// Guest connects without a key.
func (h *Server) Guest(user string) *User {
	h.T.Helper()
	conf := testkey.ClientConfig(user, ssh.KeyboardInteractive(func(_, _ string, questions []string, _ []bool) ([]string, error) {
		h.T.Errorf("a guest is asked %q", questions)
		return nil, nil
	}))
	c, err := ssh.Dial("tcp", h.Addr, conf)
	h.Must(err)
	h.T.Cleanup(func() { c.Close() })
	return h.Open(c, true, 80, 24)
}

// OpenSSHVersion and ChatVersion identify clients. HostKeyNotice is a part of the notice about a new host key.
const (
	OpenSSHVersion = "SSH-2.0-OpenSSH_9.2"
	ChatVersion    = "SSH-2.0-moniker_chat"
	HostKeyNotice  = "sed -i.bak"
)

// Owner returns the identity that owns a name.
func (h *Server) Owner(name string) id.Identity { return h.World.State(name).Owner }

// WaitingAdmin is an admin command that runs until its context ends.
func WaitingAdmin(running chan<- struct{}) func(context.Context, sshfront.AdminRequest) int {
	return func(ctx context.Context, _ sshfront.AdminRequest) int {
		close(running)
		<-ctx.Done()
		return 0
	}
}

// Tapped is a user whose connection can be made to stop reading.
func (h *Server) Tapped(name string) (*User, *Tap) {
	h.T.Helper()
	nc, err := h.Connect()
	h.Must(err)
	if tcp, ok := nc.(*net.TCPConn); ok {
		h.Must(tcp.SetReadBuffer(16 << 10))
	}
	c := &Tap{Conn: nc}
	sc, chans, reqs, err := ssh.NewClientConn(c, h.Addr, testkey.ClientConfig(name, ssh.PublicKeys(testkey.Of(name))))
	h.Must(err)
	client := ssh.NewClient(sc, chans, reqs)
	h.T.Cleanup(func() {
		c.Open()
		client.Close()
	})
	return h.Open(client, true, 80, 24), c
}

// InOps connects a user and has them join #ops, which is made if it does not exist.
func (h *Server) InOps(name string) *User {
	h.T.Helper()
	p := h.Arrive(name)
	p.Sees("#lobby " + name + "> ")
	p.Types("/join #ops\r")
	p.Sees("#ops " + name + "> ")
	return p
}

// Pipes runs a command with input, and returns its exit status, output and errors.
func (h *Server) Pipes(somebody, cmd, input string) (int, string, string) {
	h.T.Helper()
	c := h.Dial(somebody, somebody)
	defer c.Close()
	p := h.Session(c)
	h.Must(p.Session.Start(cmd))
	if _, err := p.In.Write([]byte(input)); err != nil && input == "" {
		h.T.Fatal(err)
	}
	p.In.Close()
	status := p.Ends()
	return status, p.Out.String(), p.Err.String()
}
