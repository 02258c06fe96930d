package fronttest

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/fake"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/resume"
)

// Carrier is moniker chat in a test: a terminal that goes from node to node.
type Carrier struct {
	t     *testing.T
	keys  chan []byte
	Sized chan struct{}
	Out   fake.Tape
	ended chan struct{}
	exit  int
	Err   error

	Mu            sync.Mutex
	Width, Height int
	nodes         map[string]*Server
	down          map[string]bool // nodes that accept no connection
	Conns         map[string]*Stalling
}

// Stalling is a connection that can stop to carry anything, as if the machine at its other end did.
type Stalling struct {
	net.Conn
	mu    sync.Mutex
	still chan struct{} // closed when the connection is; nil while it works
}

// Stall blocks reads and writes until the connection is closed.
func (s *Stalling) Stall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.still = make(chan struct{})
}

func (s *Stalling) wait() {
	s.mu.Lock()
	still := s.still
	s.mu.Unlock()
	if still != nil {
		<-still
	}
}

// Read does not return while the connection is stalled.
func (s *Stalling) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.wait()
	return n, err
}

// Write waits while the connection is stalled.
func (s *Stalling) Write(p []byte) (int, error) {
	s.wait()
	return s.Conn.Write(p)
}

// Close ends a stall and closes the connection.
func (s *Stalling) Close() error {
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

// Carry starts moniker chat for a user. The first node is tried first.
func Carry(t *testing.T, user string, nodes ...*Server) *Carrier {
	return CarryIn(t, "", user, nodes...)
}

// CarryIn starts moniker chat with a locale.
func CarryIn(t *testing.T, locale, user string, nodes ...*Server) *Carrier {
	c := &Carrier{
		t: t, keys: make(chan []byte, 100), Sized: make(chan struct{}, 1), ended: make(chan struct{}), Width: 80, Height: 24,
		nodes: map[string]*Server{}, down: map[string]bool{}, Conns: map[string]*Stalling{},
	}
	var names []string
	for _, n := range nodes {
		names = append(names, n.Srv.NodeName)
		c.nodes[n.Srv.NodeName] = n
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(c.ended)
		c.exit, c.Err = resume.Run(ctx, resume.Config{
			Nodes: names,
			Dial:  func(_ context.Context, node string) (*ssh.Client, error) { return c.dial(user, node) },
			Open: func() (resume.Terminal, error) {
				return resume.Terminal{
					Keys: c.keys, Resized: c.Sized, Screen: &c.Out, Term: "xterm-256color", Env: map[string]string{"NO_COLOR": "1", "LC_MESSAGES": locale},
					Size: func() (int, int) {
						c.Mu.Lock()
						defer c.Mu.Unlock()
						return c.Width, c.Height
					},
				}, nil
			},
		})
	}()
	t.Cleanup(func() {
		cancel()
		<-c.ended
	})
	return c
}

func (c *Carrier) dial(user, node string) (*ssh.Client, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	if c.down[node] {
		return nil, errors.New("does not answer")
	}
	nc, err := c.nodes[node].Connect()
	if err != nil {
		return nil, err
	}
	s := &Stalling{Conn: nc}
	conn, chans, reqs, err := ssh.NewClientConn(s, node, testkey.ClientConfig(user, ssh.PublicKeys(testkey.Of(user))))
	if err != nil {
		nc.Close()
		return nil, err
	}
	c.Conns[node] = s
	return ssh.NewClient(conn, chans, reqs), nil
}

// Kill breaks the connection to a node, which takes no other one until it is back.
func (c *Carrier) Kill(node string) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.down[node] = true
	if conn := c.Conns[node]; conn != nil {
		conn.Close()
	}
}

// Revive makes a node reachable again.
func (c *Carrier) Revive(node string) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.down[node] = false
}

// Types sends keys.
func (c *Carrier) Types(s string) { c.keys <- []byte(s) }

// Sees waits until the output contains want, and returns the output.
func (c *Carrier) Sees(want string) string {
	c.t.Helper()
	s, ok := c.Out.Await(func(s string) bool { return strings.Contains(s, want) })
	if !ok {
		c.t.Fatalf("never saw %q in\n%s", want, s)
	}
	return s
}

// Ends waits until moniker chat has ended, and returns its exit status.
func (c *Carrier) Ends() int {
	c.t.Helper()
	<-c.ended
	return c.exit
}
