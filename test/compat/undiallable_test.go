package compat

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// A leader normally tests whether it is reachable by asking its followers to dial it, but followers that run 0.3.0 do
// not support that request. The leader must instead infer that it is unreachable when their lease renewals stop
// arriving.
func TestLeaderTransfersLeadershipWhenOldFollowersCannotDialIt(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released, base := buildRelease(t, releasesSince("0.3.0")[0]), t.TempDir()
	n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	proxying, endProxy := context.WithCancel(t.Context())
	defer endProxy()
	n1.start(t, released, "--init")
	n2.join(t, released, n1)
	n3.start(t, program, "--join", n1.Peer, "--token", rig.TokenFile(t, n1.CreateToken(t)), "--advertise-peer", startTCPProxy(proxying, t, n3.Peer))
	awaitAllVotersUp(t, n3)
	makeLeader(t, n3)

	endProxy()
	for _, n := range []*node{n1, n2} {
		rig.Eventually(t, waitTimeout, n.Name+" accepts a command", func() bool { return n.Admin(t, "motd", "set", n.Name).Exit == 0 })
	}
}

// The leader tries to transfer leadership to a follower that runs 0.3.0. The follower cannot win, because it cannot
// dial the leader to request its vote, and 0.3.0 has no way to report that problem. The leader must stop retrying the
// transfer.
func TestLeaderAbandonsLeadershipTransferToUnelectableOldFollower(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	base := t.TempDir()
	n1, n2 := newNode(t, base, "n1"), newNode(t, base, "n2")
	proxying, endProxy := context.WithCancel(t.Context())
	defer endProxy()
	n1.start(t, buildRelease(t, releasesSince("0.3.0")[0]), "--init")
	n2.start(t, program, "--join", n1.Peer, "--token", rig.TokenFile(t, n1.CreateToken(t)), "--advertise-peer", startTCPProxy(proxying, t, n2.Peer))
	makeLeader(t, n2)

	endProxy()
	rig.Eventually(t, waitTimeout, "n2 stays leader", func() bool {
		n2.Admin(t, "node", "demote", "n2") // The demotion cannot complete.
		return strings.Contains(n2.Err.String(), "this node cannot hand leadership over yet")
	})
}

// startTCPProxy starts a proxy to target and returns its address. Canceling ctx closes the listener and all
// connections.
func startTCPProxy(ctx context.Context, t *testing.T, target string) string {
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
