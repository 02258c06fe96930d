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
	"moniker/cmd/moniker/internal/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

const patience = time.Minute

// node is a cluster of one real node.
type node struct {
	*testing.T
	dir, address string

	mu   sync.Mutex
	open map[string][]io.Closer // the connections of bridges, by user
}

func startNode(t *testing.T) *node {
	long.SkipIfShort(t, "it waits for a real node")
	t.Parallel()
	n := &node{T: t, dir: t.TempDir(), address: ports.FreeAddr(t), open: map[string][]io.Closer{}}
	args := []string{"serve", "--dir", n.dir, "--name", "n1", "--init", "--init-wait", "0", "--ssh", n.address, "--peer", ports.FreeAddr(t)}
	n.background(func(ctx context.Context) { app.Main(ctx, args, app.Streams{Out: io.Discard, Err: io.Discard}) })
	n.admin("setting", "set", "rate.burst", "5000")
	n.admin("setting", "set", "lease.grace", "0s", "--yes")
	return n
}

// background runs f until the test ends. The last one ends first.
func (n *node) background(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	n.Cleanup(func() { cancel(); running.Wait() })
}

func (n *node) admin(args ...string) {
	n.Helper()
	var out rig.Output
	exit, args := 0, slices.Concat([]string{"admin", "--dir", n.dir}, args)
	rig.Holds(patience, func() bool {
		exit = app.Main(n.Context(), args, app.Streams{Out: &out, Err: &out})
		return exit == cli.Done || exit == cli.Usage // the node may still be starting
	})
	if exit != cli.Done {
		n.Fatal(out.Tail())
	}
}

// cluster returns how the key of a user reaches the node.
func (n *node) cluster(who string) client.Config {
	return client.Config{
		Nodes: func() []string { return []string{"n1"} },
		Dial: func(context.Context, string) (io.ReadWriteCloser, error) {
			conn, err := rig.Dial(n.address, who, patience)
			if err != nil {
				return nil, err
			}
			n.mu.Lock()
			n.open[who] = append(n.open[who], conn)
			n.mu.Unlock()
			return client.Open(conn)
		},
	}
}

// cut closes the SSH connections of a user's bridges. Bridges that are cut together reconnect in any order.
func (n *node) cut(who string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.open[who] {
		conn.Close()
	}
}

func (n *node) listen(srv *irc.Server) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.Fatal(err)
	}
	n.background(func(ctx context.Context) { srv.Serve(ctx, l) })
	return l.Addr().String()
}

// user is an IRC client.
type user struct {
	*testing.T
	conn  net.Conn
	lines *bufio.Scanner
	deaf  bool // it answers no PING, like a client that is gone
}

func (n *node) dial(address string) *user {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		n.Fatal(err)
	}
	n.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(2 * patience))
	return &user{T: n.T, conn: conn, lines: bufio.NewScanner(conn)}
}

// connect sends a registration under the key of who.
func (n *node) connect(who, nick string, caps ...string) *user {
	u := n.dial(n.listen(&irc.Server{Cluster: n.cluster(who)}))
	u.sends("CAP REQ :"+strings.Join(caps, " "), "NICK "+nick, "USER u 0 * :u", "CAP END")
	return u
}

// logIn returns users who have seen all that there is so far.
func (n *node) logIn(nick string, caps ...string) *user {
	u := n.connect(nick, nick, caps...)
	u.sync()
	return u
}

func (u *user) sends(lines ...string) {
	u.Helper()
	if _, err := io.WriteString(u.conn, strings.Join(lines, "\r\n")+"\r\n"); err != nil {
		u.Fatal(err)
	}
}

// until returns the lines up to one that has a text, or up to the end.
func (u *user) until(text string) (all []string) {
	u.Helper()
	for u.lines.Scan() {
		l := u.lines.Text()
		if body := tags.ReplaceAllString(l, ""); len(body) > 510 {
			u.Errorf("a line has %d bytes: %s", len(body), l)
		}
		token, ping := strings.CutPrefix(tags.ReplaceAllString(l, ""), "PING ")
		if ping && !u.deaf {
			u.sends("PONG " + token)
		} else if !ping {
			all = append(all, l)
		}
		if strings.Contains(l, text) {
			return all
		}
	}
	u.Fatalf("no line has %q (%v):\n%s", text, u.lines.Err(), strings.Join(all, "\n"))
	return nil
}

// sync sends lines, and returns all that comes until a PING after them is handled. It waits for the refusal of a
// further line, because a slow bridge answers a PING out of turn.
func (u *user) sync(lines ...string) []string {
	u.Helper()
	u.sends(append(lines, "PING synced", "CAP synced")...)
	return slices.DeleteFunc(u.until(" synced :Invalid CAP"), func(l string) bool { return strings.Contains(l, "synced") })
}

var (
	hosts = regexp.MustCompile(`!user@\S+`)
	tags  = regexp.MustCompile(`^@\S+ `)
)

// does sends a line unless it is "", and checks all lines that come, without tags and hosts. In want, ... is any text.
func (u *user) does(line string, want ...string) []string {
	u.Helper()
	all := u.sync(line)
	var got []string
	for _, l := range all {
		got = append(got, strings.TrimPrefix(hosts.ReplaceAllString(tags.ReplaceAllString(l, ""), ""), ":moniker.local "))
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.Join(want, "\n")), `\.\.\.`, ".*")
	if !regexp.MustCompile("^" + pattern + "$").MatchString(strings.Join(got, "\n")) {
		u.Fatalf("%q is followed by\n%s\nwant\n%s", line, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	return all
}

func (u *user) gets(want ...string) []string {
	u.Helper()
	return u.does("", want...)
}

func (u *user) quits() {
	u.Helper()
	u.sends("QUIT")
	u.until("ERROR")
}

// tag returns a tag of a line.
func tag(line, name string) string {
	for pair := range strings.SplitSeq(strings.Fields(line)[0][1:], ";") {
		if value, is := strings.CutPrefix(pair, name+"="); is {
			return value
		}
	}
	return ""
}

// inRoom returns alice, who runs #ops, and bob, who is in it.
func (n *node) inRoom(caps ...string) (alice, bob *user) {
	alice, bob = n.logIn("alice", caps...), n.logIn("bob", caps...)
	alice.sync("JOIN #ops")
	bob.sync("JOIN #ops")
	alice.sync()
	return alice, bob
}

func numbered(format string, from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}
