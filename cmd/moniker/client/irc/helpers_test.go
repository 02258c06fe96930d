package irc_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"moniker/cmd/moniker/app"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/client/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const testTimeout = time.Minute

// testNode is a real single-node cluster.
type testNode struct {
	*testing.T
	dir, address string

	mu   sync.Mutex
	open map[string][]io.Closer // maps each user to the SSH connections of that user's bridges
}

// startNode starts a node for a long run.
func startNode(t *testing.T) *testNode {
	long.Only(t, "it starts a node of its own")
	return startNodeByDefault(t)
}

// startNodeByDefault starts a node for one of the few tests that also run without MONIKER_LONG.
func startNodeByDefault(t *testing.T) *testNode {
	long.SkipIfShort(t, "it waits for a real node")
	t.Parallel()
	n := &testNode{T: t, dir: t.TempDir(), address: ports.FreeAddr(t), open: map[string][]io.Closer{}}
	args := []string{"serve", "--dir", n.dir, "--name", "n1", "--init", "--init-wait", "0", "--ssh", n.address, "--peer", ports.FreeAddr(t)}
	n.runInBackground(func(ctx context.Context) { app.Main(ctx, args, cmdio.Streams{Out: io.Discard, Err: io.Discard}) })
	n.runAdmin("setting", "set", "allowlist", "0")
	n.runAdmin("setting", "set", "rate.burst", "5000")
	n.runAdmin("setting", "set", "lease.grace", "0s", "--yes")
	return n
}

// runInBackground runs f in a goroutine until the test ends. The goroutines are stopped in reverse order of their
// start.
func (n *testNode) runInBackground(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	n.Cleanup(func() { cancel(); running.Wait() })
}

func (n *testNode) runAdmin(args ...string) {
	n.Helper()
	var out rig.Output
	exit, args := 0, slices.Concat([]string{"admin", "--dir", n.dir}, args)
	rig.WaitUntil(testTimeout, func() bool {
		exit = app.Main(n.Context(), args, cmdio.Streams{Out: &out, Err: &out})
		return exit == cli.Done || exit == cli.Usage // the node may still be starting
	})
	if exit != cli.Done {
		n.Fatal(out.Tail())
	}
}

// clientConfig returns a client configuration that dials the node with the given user's key.
func (n *testNode) clientConfig(keyOwner string) client.Config {
	return client.Config{
		Nodes: func() []string { return []string{"n1"} },
		Dial: func(context.Context, string) (io.ReadWriteCloser, error) {
			conn, err := rig.Dial(n.address, keyOwner, testTimeout)
			if err != nil {
				return nil, err
			}
			n.mu.Lock()
			n.open[keyOwner] = append(n.open[keyOwner], conn)
			n.mu.Unlock()
			return client.Open(conn)
		},
	}
}

// dropConnections closes the SSH connections of a user's bridges. Bridges that are disconnected together may
// reconnect in any order.
func (n *testNode) dropConnections(keyOwner string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.open[keyOwner] {
		conn.Close()
	}
}

func (n *testNode) startBridge(srv *irc.Server) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.Fatal(err)
	}
	n.runInBackground(func(ctx context.Context) { srv.Serve(ctx, l) })
	return l.Addr().String()
}

// ircClient is an IRC client that a test controls.
type ircClient struct {
	*testing.T
	conn         net.Conn
	lines        *bufio.Scanner
	ignoresPings bool // if set, the client answers no PING, as if it were gone
}

func (n *testNode) dial(address string) *ircClient {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		n.Fatal(err)
	}
	n.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(2 * testTimeout))
	return &ircClient{T: n.T, conn: conn, lines: bufio.NewScanner(conn)}
}

// connect starts a bridge with keyOwner's SSH key, connects to it, and sends the IRC registration commands.
func (n *testNode) connect(keyOwner, nick string, caps ...string) *ircClient {
	u := n.dial(n.startBridge(&irc.Server{Cluster: n.clientConfig(keyOwner)}))
	u.send("CAP REQ :"+strings.Join(caps, " "), "NICK "+nick, "USER u 0 * :u", "CAP END")
	return u
}

// takeNick connects a client with a nickname whose owner has quit. It first waits until the nickname is free, which is
// later than the QUIT that other clients see.
func (n *testNode) takeNick(keyOwner, nick string) *ircClient {
	n.Helper()
	rig.Eventually(n.T, testTimeout, nick+" is free", func() bool {
		var out rig.Output
		exit := app.Main(n.Context(), []string{"admin", "--dir", n.dir, "nick", "list"}, cmdio.Streams{Out: &out, Err: &out})
		return exit == cli.Done && !strings.Contains(out.String(), "\n"+nick+" ")
	})
	return n.connect(keyOwner, nick)
}

// logIn connects a client and consumes all lines that the bridge sends at login.
func (n *testNode) logIn(nick string, caps ...string) *ircClient {
	u := n.connect(nick, nick, caps...)
	u.sync()
	return u
}

func (c *ircClient) send(lines ...string) {
	c.Helper()
	if _, err := io.WriteString(c.conn, strings.Join(lines, "\r\n")+"\r\n"); err != nil {
		c.Fatal(err)
	}
}

// readUntil returns the lines up to and including the first one that contains text. It fails the test if the
// connection ends first.
func (c *ircClient) readUntil(text string) (all []string) {
	c.Helper()
	for c.lines.Scan() {
		l := c.lines.Text()
		if body := tags.ReplaceAllString(l, ""); len(body) > 510 {
			c.Errorf("a line has %d bytes: %s", len(body), l)
		}
		token, ping := strings.CutPrefix(tags.ReplaceAllString(l, ""), "PING ")
		if ping && !c.ignoresPings {
			c.send("PONG " + token)
		} else if !ping {
			all = append(all, l)
		}
		if strings.Contains(l, text) {
			return all
		}
	}
	c.Fatalf("no line has %q (%v):\n%s", text, c.lines.Err(), strings.Join(all, "\n"))
	return nil
}

// sync sends lines followed by a PING, and returns everything that the bridge sends until it has handled the PING.
// The PONG is not a reliable end marker, because a slow bridge may send it early. sync therefore also sends an
// invalid command and waits for the error reply.
func (c *ircClient) sync(lines ...string) []string {
	c.Helper()
	c.send(append(lines, "PING synced", "CAP synced")...)
	return slices.DeleteFunc(c.readUntil(" synced :Invalid CAP"), func(l string) bool { return strings.Contains(l, "synced") })
}

var (
	hosts = regexp.MustCompile(`!user@\S+`)
	tags  = regexp.MustCompile(`^@\S+ `)
)

// sendAndExpect sends a line, which may be empty, and checks that the received lines match want, ignoring tags and
// hosts. In want, "..." matches any text.
func (c *ircClient) sendAndExpect(line string, want ...string) []string {
	c.Helper()
	all := c.sync(line)
	var got []string
	for _, l := range all {
		got = append(got, strings.TrimPrefix(hosts.ReplaceAllString(tags.ReplaceAllString(l, ""), ""), ":moniker.local "))
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.Join(want, "\n")), `\.\.\.`, ".*")
	if !regexp.MustCompile("^" + pattern + "$").MatchString(strings.Join(got, "\n")) {
		c.Fatalf("%q is followed by\n%s\nwant\n%s", line, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	return all
}

func (c *ircClient) expect(want ...string) []string {
	c.Helper()
	return c.sendAndExpect("", want...)
}

func (c *ircClient) quit() {
	c.Helper()
	c.send("QUIT")
	c.readUntil("ERROR")
}

// tagValue returns the value of the named tag in a raw IRC line, or "".
func tagValue(line, name string) string {
	for pair := range strings.SplitSeq(strings.Fields(line)[0][1:], ";") {
		if value, is := strings.CutPrefix(pair, name+"="); is {
			return value
		}
	}
	return ""
}

// setUpOpsRoom logs in alice and bob and joins both to #ops, with alice as the room operator.
func (n *testNode) setUpOpsRoom(caps ...string) (alice, bob *ircClient) {
	alice, bob = n.logIn("alice", caps...), n.logIn("bob", caps...)
	alice.sync("JOIN #ops")
	bob.sync("JOIN #ops")
	alice.sync()
	return alice, bob
}

func numberedLines(format string, from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}
