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
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/bot"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fakentfy"
	"moniker/test/support/testkey"
)

// Server is a test server on one node of a fake cluster. It listens on loopback, or in memory if the test runs in
// virtual time.
type Server struct {
	T       testing.TB
	Cluster *fakecluster.Cluster
	Srv     *sshfront.Server
	ln      net.Listener
	Addr    string
	Stop    func() error // ends Serve and waits for it
}

// StartServer starts a server that stops when the test ends. The optional configure function edits its configuration.
func StartServer(t testing.TB, node *fakecluster.Node, configure func(*sshfront.Config)) *Server {
	return StartServerOnListener(t, Listen(t), node, configure)
}

// Listen returns a listener on loopback, or in memory if the test runs in virtual time.
func Listen(t testing.TB) net.Listener {
	// The year 2000 identifies a synctest bubble, whose clock starts in that year. A bubble needs an in-memory
	// listener, because virtual time cannot advance while a goroutine reads a real socket.
	if time.Now().Year() == 2000 {
		return fake.Listen()
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// StartServerOnListener starts a server on ln. The optional configure function edits its configuration.
func StartServerOnListener(t testing.TB, ln net.Listener, node *fakecluster.Node, configure func(*sshfront.Config)) *Server {
	name := "n1"
	if node == node.Cluster.N2 {
		name = "n2"
	}
	cfg := sshfront.Config{HostKeys: testkey.HostKeys, Config: host.Config{
		NodeName: name, Cluster: node, Archive: node.Cluster, Now: node.Cluster.WallTime,
		Others: func(name, _ string) []string { return []string{"ssh -p 2202 " + name + "@127.0.0.1"} },
	}}
	if configure != nil {
		configure(&cfg)
	}
	if cfg.Push.URL != "" && cfg.Push.Transport == nil { // A test must not reach the network.
		cfg.Push.Transport = fakentfy.NewInMemory(t)
	}
	srv, err := sshfront.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- srv.Serve(ctx, ln) }()
	h := &Server{T: t, Cluster: node.Cluster, Srv: srv, ln: ln, Addr: ln.Addr().String()}
	h.Stop = sync.OnceValue(func() error {
		cancel()
		return <-served
	})
	t.Cleanup(func() {
		node.Cluster.ResumeCommits()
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

// Dial connects with the given SSH user name and the test key for keyName.
func (h *Server) Dial(user, keyName string) *ssh.Client {
	h.T.Helper()
	return h.DialWithConfig(testkey.Login(user, keyName))
}

// DialWithConfig connects a client, which is closed when the test ends.
func (h *Server) DialWithConfig(config *ssh.ClientConfig) *ssh.Client {
	h.T.Helper()
	nc, err := h.Connect()
	h.Must(err)
	return h.MustHandshake(nc, config)
}

// MustHandshake logs in on an existing connection. The client is closed when the test ends.
func (h *Server) MustHandshake(nc net.Conn, config *ssh.ClientConfig) *ssh.Client {
	h.T.Helper()
	c, err := testkey.Handshake(nc, config)
	h.Must(err)
	h.T.Cleanup(func() { c.Close() })
	return c
}

// LogIn connects a user with their own nickname and key, and opens an 80x24 terminal.
func (h *Server) LogIn(name string) *User { return h.LogInWithKey(name, name, true) }

// LogInToLobby connects a user with a terminal, and waits for the prompt.
func (h *Server) LogInToLobby(name string) *User {
	h.T.Helper()
	p := h.LogIn(name)
	p.WaitForText("#lobby " + name + "> ")
	return p
}

// LogInWithKey connects with the given SSH user name and the test key for keyName, and starts a shell.
func (h *Server) LogInWithKey(user, keyName string, pty bool) *User {
	h.T.Helper()
	return h.OpenShell(h.Dial(user, keyName), pty, 80, 24)
}

// OpenShell starts a shell on a connection, with a terminal if pty is set.
func (h *Server) OpenShell(c *ssh.Client, pty bool, width, height int) *User {
	h.T.Helper()
	p := h.NewSession(c)
	if pty {
		h.Must(p.Session.Setenv("NO_COLOR", "1"))
		h.Must(p.Session.RequestPty("xterm-256color", height, width, nil))
	}
	h.Must(p.Session.Shell())
	return p
}

// NewSession opens a channel and starts nothing on it.
func (h *Server) NewSession(c *ssh.Client) *User {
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

// OpenBotSubsystem connects and opens the bot subsystem. It uses a raw channel, because ssh.Session does not copy a
// subsystem's output.
func (h *Server) OpenBotSubsystem(user, keyName string) *Bot {
	h.T.Helper()
	b := &Bot{T: h.T, Client: h.Dial(user, keyName), exit: make(chan int, 1)}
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
	h.T.Cleanup(func() { assertMatchesSchema(h.T, ToBot, b.Out.String()) })
	return b
}

// LogInBot connects a bot and completes its hello. If after is not empty, the bot resumes from that event ID.
func (h *Server) LogInBot(name, after string) *Bot {
	h.T.Helper()
	b := h.OpenBotSubsystem(name, name)
	if after != "" {
		after = `,"after":"` + after + `"`
	}
	b.Send(`{"do":"hello","version":1` + after + `}`)
	b.WaitForEvent("hello")
	return b
}

// Exec runs one command and returns its exit status and output.
func (h *Server) Exec(keyName, cmd string) (int, string, string) {
	h.T.Helper()
	c := h.Dial("x", keyName)
	defer c.Close()
	p := h.NewSession(c)
	h.Must(p.Session.Start(cmd))
	p.In.Close()
	status := p.WaitExit()
	return status, p.Out.String(), p.Err.String()
}

// LogInGuest connects without a key.
func (h *Server) LogInGuest(user string) *User {
	h.T.Helper()
	conf := testkey.ClientConfig(user, ssh.KeyboardInteractive(func(_, _ string, questions []string, _ []bool) ([]string, error) {
		h.T.Errorf("a guest is asked %q", questions)
		return nil, nil
	}))
	c := h.DialWithConfig(conf)
	return h.OpenShell(c, true, 80, 24)
}

// OpenSSHVersion and ChatVersion are client version strings. HostKeyNotice is a substring of the notice about a new
// host key.
const (
	OpenSSHVersion = "SSH-2.0-OpenSSH_9.2"
	ChatVersion    = "SSH-2.0-moniker_chat"
	HostKeyNotice  = "sed -i.bak"
)

// Owner returns the identity that owns a nickname.
func (h *Server) Owner(name string) id.Identity { return h.Cluster.NickStatus(name).Owner }

// BlockingAdmin returns an admin handler that signals its start by closing the given channel, and then blocks until
// its context ends.
func BlockingAdmin(running chan<- struct{}) func(context.Context, sshfront.AdminRequest) int {
	return func(ctx context.Context, _ sshfront.AdminRequest) int {
		close(running)
		<-ctx.Done()
		return 0
	}
}

// LogInPausable connects a user over a connection whose reads can be paused.
func (h *Server) LogInPausable(name string) (*User, *Link) {
	h.T.Helper()
	nc, err := h.Connect()
	h.Must(err)
	if tcp, ok := nc.(*net.TCPConn); ok {
		h.Must(tcp.SetReadBuffer(16 << 10))
	}
	link := new(Link)
	client := h.MustHandshake(link.Wrap(nc), testkey.Login(name, name))
	return h.OpenShell(client, true, 80, 24), link
}

// LogInToOps connects a user and joins #ops, creating the room if necessary.
func (h *Server) LogInToOps(name string) *User {
	h.T.Helper()
	p := h.LogIn(name)
	p.WaitForText("#lobby " + name + "> ")
	p.Type("/join #ops\r")
	p.WaitForText("#ops " + name + "> ")
	return p
}

// ExecWithInput runs a command with input, and returns its exit status, output and errors.
func (h *Server) ExecWithInput(keyName, cmd, input string) (int, string, string) {
	h.T.Helper()
	c := h.Dial(keyName, keyName)
	defer c.Close()
	p := h.NewSession(c)
	h.Must(p.Session.Start(cmd))
	if _, err := p.In.Write([]byte(input)); err != nil && input == "" {
		h.T.Fatal(err)
	}
	p.In.Close()
	status := p.WaitExit()
	return status, p.Out.String(), p.Err.String()
}

// NewShortKeepaliveCluster returns a cluster that considers a client gone after one second of silence.
func NewShortKeepaliveCluster(t *testing.T) *fakecluster.Cluster {
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second/2))
	w.Set(setting.KeepaliveMisses, 2)
	return w
}
