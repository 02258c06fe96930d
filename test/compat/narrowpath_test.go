package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// longText returns a message that needs several packets, and that begins with label.
func longText(label string) string { return label + strings.Repeat(" long", 600) }

// checkLongMessage posts a long message through one node, and reads it on the others. The test's SSH client does not
// limit the size of its packets.
func checkLongMessage(t *testing.T, label string, from *node, readers ...*node) {
	t.Helper()
	text := longText(label)
	clusterDriver{t, from}.sendMessage("alice", "lobby "+text)
	for _, n := range readers {
		rig.Eventually(t, waitTimeout, n.Name+" has the long message", func() bool {
			// The command fails until the node has learned that alice is in the lobby.
			return strings.Contains(sshExec(t, n.SSH, "alice", "history --json lobby").Out, text)
		})
	}
}

// formCluster starts an open cluster of three current nodes with --peers on a loopback address, and waits until all
// are up.
func formCluster(t *testing.T, host string) (n1, n2, n3 *node) {
	t.Helper()
	base := t.TempDir()
	nodes := []*node{newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")}
	for _, n := range nodes {
		n.SSH = strings.Replace(n.SSH, "127.0.0.1", host, 1)
		n.Peer = strings.Replace(n.Peer, "127.0.0.1", host, 1)
		n.env = []string{secretEnvVar}
	}
	for _, n := range nodes {
		n.launch(t, program, "--peers", peersFlagValue(nodes))
	}
	for _, n := range nodes {
		n.AwaitReady(t)
	}
	nodes[0].AllowAnyKey(t)
	awaitAllVotersUp(t, nodes[0])
	return nodes[0], nodes[1], nodes[2]
}

func TestClusterFormsOverNarrowPath(t *testing.T) {
	t.Parallel()
	for family, host := range map[string]string{"IPv4": "127.0.0.1", "IPv6": "[::1]"} {
		t.Run(family, func(t *testing.T) {
			if _, err := os.Stat("/proc/net/if_inet6"); err != nil && family == "IPv6" {
				rig.SkipUnavailable(t, "this kernel has no IPv6")
			}
			withOwnPath(t, func(p path) {
				p.narrow()
				n1, n2, n3 := formCluster(t, host)
				checkLongMessage(t, "first", n1, n2, n3)
				p.checkNothingDropped()
			})
		})
	}
}

func TestClusterIsUnaffectedWhenPathNarrows(t *testing.T) {
	withOwnPath(t, func(p path) {
		n1, n2, n3 := formCluster(t, "127.0.0.1")
		checkLongMessage(t, "before", n1, n2, n3)
		p.narrow()
		for _, n := range []*node{n1, n2, n3} {
			checkLongMessage(t, "through "+n.Name, n, n1, n2, n3)
		}
		p.checkNothingDropped()
	})
}

// TestNodesDialThroughProxyOverNarrowPath puts a proxy in front of each node's peer port, so that only the dialing end
// of a connection limits the size of its packets. Each node leads once, because the leader dials its followers.
func TestNodesDialThroughProxyOverNarrowPath(t *testing.T) {
	withOwnPath(t, func(p path) {
		p.narrow()
		base := t.TempDir()
		n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
		entry := startTCPProxy(t, n1.Peer)
		n1.startOpen(t, program, "--advertise-peer", entry)
		for _, n := range []*node{n2, n3} {
			n.start(t, program, "--join", entry, "--token", rig.TokenFile(t, n1.CreateToken(t)), "--advertise-peer", startTCPProxy(t, n.Peer))
		}
		awaitAllVotersUp(t, n1)
		for _, leader := range []*node{n2, n3, n1} {
			makeLeader(t, leader)
			checkLongMessage(t, leader.Name+" leads", n3, n1, n2, n3)
			awaitAllVotersUp(t, n1)
		}
		p.checkNothingDropped()
	})
}

// TestClientsDialThroughProxyOverNarrowPath puts a proxy in front of the SSH port, so that only the client limits the
// size of its packets.
func TestClientsDialThroughProxyOverNarrowPath(t *testing.T) {
	withOwnPath(t, func(p path) {
		n := newNode(t, t.TempDir(), "n1")
		n.startOpen(t, program)
		n.AwaitReady(t)
		proxy := newNodeAt(filepath.Dir(n.Dir), n.Name, startTCPProxy(t, n.SSH), n.Peer)
		p.narrow()

		_, alice := startChat(t, program, "alice", proxy)
		_, bob := startChat(t, program, "bob", proxy)
		alice.typeText(longText("typed") + " goodbye\r")
		bob.awaitOutput("goodbye")
		status, body, err := postAlert(startWebhook(t, program, proxy), longText("posted")+" resolved")
		must(t, err)
		if status != http.StatusOK {
			t.Fatalf("the webhook answers %d: %s", status, body)
		}
		bob.awaitOutput("resolved")
		p.checkNothingDropped()

		// As a control, a client without the limit must lose packets on this path.
		control, err := net.Dial("tcp", proxy.SSH)
		must(t, err)
		defer control.Close()
		_, err = io.WriteString(control, longText("control"))
		must(t, err)
		rig.Eventually(t, waitTimeout, "the path drops a packet", func() bool { return p.dropped() > 0 })
	})
}

// startTCPProxy starts a proxy to target that runs until the test ends, and returns its address. Like a load balancer,
// the proxy does not limit the size of its packets.
func startTCPProxy(t *testing.T, target string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var relays sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		relays.Wait()
	})
	pass := func(to, from net.Conn) {
		defer context.AfterFunc(t.Context(), func() { from.Close() })()
		io.Copy(to, from)
		to.Close()
	}
	relays.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", target)
			if err != nil {
				in.Close()
				continue
			}
			relays.Go(func() { pass(in, out) })
			relays.Go(func() { pass(out, in) })
		}
	})
	return l.Addr().String()
}

// With -v, the test prints how long each copy takes. With -program, it measures another build.
func TestArchiveIsCopiedOverNarrowPath(t *testing.T) {
	const messages = 100_000
	withOwnPath(t, func(p path) {
		base := t.TempDir()
		original, backup := newNode(t, base, "original"), filepath.Join(base, "backup")
		original.startOpen(t, program)
		fillArchive(t, original, messages)
		clusterDriver{t, original}.writeBackup(backup)
		original.Stop(t, syscall.SIGTERM)
		n1 := restoreCluster(t, program, backup) // A restored cluster has no log that a new node could replay instead.

		copyArchive := func(name string) {
			n := newNode(t, base, name)
			flags := n1.JoinFlags(t, n1.CreateToken(t, "--non-voter"))
			began := time.Now()
			n.launch(t, program, flags...)
			rig.Eventually(t, waitTimeout, name+" has backfilled its archive", func() bool {
				if n.Ended() {
					t.Fatalf("%s has exited", name)
				}
				return n.Err.Has("the archive is complete")
			})
			t.Logf("%s path: a new node joined and copied %d messages in %.1f s", name, messages, time.Since(began).Seconds())
			rig.Eventually(t, waitTimeout, name+" has all messages", func() bool {
				return countArchivedMessages(t, n) == messages
			})
			n.Stop(t, syscall.SIGTERM)
		}
		copyArchive("wide")
		p.narrow()
		copyArchive("narrow")
		p.checkNothingDropped()
	})
}

// fillArchive posts messages of about 60 bytes. Several users post at once, because each waits for its commits.
func fillArchive(t *testing.T, n *node, messages int) {
	t.Helper()
	const users = 20
	n.RetryAdmin(t, "setting", "set", "rate.lines", "600000")
	n.RetryAdmin(t, "setting", "set", "rate.burst", "10000")
	n.RetryAdmin(t, "setting", "set", "limit.address.unproven", "100")
	text := strings.ReplaceAll(fillerText(messages/users), "\n", " is on the top shelf of the attic, behind the lamp\n")
	var posting sync.WaitGroup
	defer posting.Wait()
	for i := range users {
		client := mustDial(t, n.SSH, fmt.Sprint("user", i))
		posting.Go(func() {
			r, err := runSession(client, func(s *ssh.Session) error {
				s.Stdin = strings.NewReader(text)
				return s.Run("send --lines lobby")
			})
			if err != nil || r.Exit != 0 {
				t.Errorf("send: %v\n%s", err, r)
			}
		})
	}
}

// countArchivedMessages returns the number of messages in the archive of a running node.
func countArchivedMessages(t *testing.T, n *node) int {
	t.Helper()
	var status struct {
		Nodes []struct {
			Name    string
			Archive struct{ Messages int }
		}
	}
	must(t, json.Unmarshal([]byte(n.RetryAdmin(t, "status", "-o", "json")), &status))
	for _, member := range status.Nodes {
		if member.Name == n.Name {
			return member.Archive.Messages
		}
	}
	return 0
}
