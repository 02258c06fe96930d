package compat

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"moniker/test/rig"
)

// The followers do not know the request to call back, so the leader must notice that their renewals stay away.
func TestLeaderThatOldFollowersCannotDialHandsOver(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	released, base := build(t, since("0.3.0")[0]), t.TempDir()
	n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	proxying, endProxy := context.WithCancel(t.Context())
	defer endProxy()
	n1.start(t, released, "--init")
	n2.join(t, released, n1)
	n3.start(t, program, "--join", n1.peer, "--token", n3.token(t, n1), "--advertise-peer", proxyTo(proxying, t, n3.peer))
	awaitAllVotersUp(t, n3)
	lead(t, n3)

	endProxy()
	for _, n := range []*node{n1, n2} {
		rig.Eventually(t, deadline, n.name+" accepts a command", func() bool { return n.admin(t, "motd", "set", n.name).Exit == 0 })
	}
}

// The follower cannot say that it would lose, because it cannot dial the leader for its vote.
func TestOldFollowerThatCannotWinIsNotNominatedAgainAndAgain(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	base := t.TempDir()
	n1, n2 := newNode(t, base, "n1"), newNode(t, base, "n2")
	proxying, endProxy := context.WithCancel(t.Context())
	defer endProxy()
	n1.start(t, build(t, since("0.3.0")[0]), "--init")
	n2.start(t, program, "--join", n1.peer, "--token", n2.token(t, n1), "--advertise-peer", proxyTo(proxying, t, n2.peer))
	lead(t, n2)

	endProxy()
	rig.Eventually(t, deadline, "n2 stays leader", func() bool {
		n2.admin(t, "node", "demote", "n2") // it cannot finish
		return strings.Contains(n2.Err.String(), "this node cannot hand leadership over yet")
	})
}

// proxyTo returns an address that leads to target until ctx ends. That also closes all its connections.
func proxyTo(ctx context.Context, t *testing.T, target string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	context.AfterFunc(ctx, func() { l.Close() })
	pass := func(to, from net.Conn) {
		context.AfterFunc(ctx, func() { to.Close() })
		io.Copy(to, from)
		to.Close()
	}
	go func() {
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
			go pass(in, out)
			go pass(out, in)
		}
	}()
	return l.Addr().String()
}
