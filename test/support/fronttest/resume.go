package fronttest

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
	"moniker/test/support/testkey"
)

// ChatClient runs moniker chat in a test. Its terminal fails over from node to node.
type ChatClient struct {
	t       *testing.T
	keys    chan []byte
	Resized chan struct{}
	Out     fake.Tape
	ended   chan struct{}
	exit    int
	Err     error

	Mu            sync.Mutex
	Width, Height int
	nodes         map[string]*Server
	down          map[string]error // why a node accepts no connection
	conns         map[string]net.Conn
	Links         map[string]*Link // the link of the latest connection to each node
}

// StartChatClient starts moniker chat for a user. The first node is tried first.
func StartChatClient(t *testing.T, user string, nodes ...*Server) *ChatClient {
	return StartChatClientWithLocale(t, "", user, nodes...)
}

// StartChatClientWithLocale starts moniker chat with a locale.
func StartChatClientWithLocale(t *testing.T, locale, user string, nodes ...*Server) *ChatClient {
	return startChatClient(t, locale, 80, user, nodes)
}

// StartChatClientWithWidth starts moniker chat in a terminal of the given width.
func StartChatClientWithWidth(t *testing.T, width int, user string, nodes ...*Server) *ChatClient {
	return startChatClient(t, "", width, user, nodes)
}

func startChatClient(t *testing.T, locale string, width int, user string, nodes []*Server) *ChatClient {
	c := &ChatClient{
		t: t, keys: make(chan []byte, 100), Resized: make(chan struct{}, 1), ended: make(chan struct{}), Width: width, Height: 24,
		nodes: map[string]*Server{}, down: map[string]error{}, conns: map[string]net.Conn{}, Links: map[string]*Link{},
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
			Open: func(string) (resume.Terminal, error) {
				return resume.Terminal{
					Keys: c.keys, Resized: c.Resized, Screen: &c.Out, Term: "xterm-256color", Env: map[string]string{"NO_COLOR": "1", "LC_MESSAGES": locale},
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

func (c *ChatClient) dial(user, node string) (*ssh.Client, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	if err := c.down[node]; err != nil {
		return nil, err
	}
	nc, err := c.nodes[node].Connect()
	if err != nil {
		return nil, err
	}
	c.Links[node] = new(Link)
	c.conns[node] = c.Links[node].Wrap(nc)
	return testkey.Handshake(c.conns[node], testkey.Login(user, user))
}

// MakeNodeUnreachable closes the connection to a node and makes the node unreachable until
// MakeNodeReachable is called.
func (c *ChatClient) MakeNodeUnreachable(node string) {
	c.FailDials(node, errors.New("does not answer"))
}

// FailDials closes the connection to a node, and makes each dial return err until MakeNodeReachable is called.
func (c *ChatClient) FailDials(node string, err error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.down[node] = err
	if conn := c.conns[node]; conn != nil {
		conn.Close()
	}
}

// MakeNodeReachable makes a node reachable again.
func (c *ChatClient) MakeNodeReachable(node string) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	delete(c.down, node)
}

// Type sends keystrokes.
func (c *ChatClient) Type(s string) { c.keys <- []byte(s) }

// WaitForText waits until the output contains want, and returns the output.
func (c *ChatClient) WaitForText(want string) string {
	c.t.Helper()
	s, ok := c.Out.Await(func(s string) bool { return strings.Contains(s, want) })
	if !ok {
		c.t.Fatalf("never saw %q in\n%s", want, s)
	}
	return s
}

// WaitExit waits until moniker chat has ended, and returns its exit status.
func (c *ChatClient) WaitExit() int {
	c.t.Helper()
	<-c.ended
	return c.exit
}
