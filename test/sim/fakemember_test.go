package sim

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

// The name of the node-to-node protocol and two of its RPC kinds.
const (
	nodeProto   = "moniker-node/1"
	callMember  = 7
	callSecrets = 9
)

// fakeMember is a cluster member whose RPCs with one target node are scripted by the test. A real node cannot be
// used, because it stops exchanging secrets when it is removed.
type fakeMember struct {
	*Node
	target  *Node
	peer    *transport.Peer
	secrets chan []byte // response to the target's next request for secrets
}

// acceptAllRoster is a roster that accepts a node with any CA.
type acceptAllRoster struct{}

func (acceptAllRoster) Knows(string) bool      { return true }
func (acceptAllRoster) AbsentAt(string) uint64 { return 0 }

// withFakeMember runs f on a cluster that consists of the leader n1, the non-voter n2 and a fakeMember whose target
// is n2.
func withFakeMember(t *testing.T, f func(t *testing.T, c *Cluster, p *fakeMember)) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		p := &fakeMember{target: c.Join(member.NonVoter), Node: c.addNode("n3"), secrets: make(chan []byte, 1)}
		port := c.openPeerPort(p.Name, p.key)
		port.SetRoster(acceptAllRoster{})
		port.Handle(nodeProto, func(ctx context.Context, conn *transport.Conn) {
			_ = transport.Serve(ctx, conn, transport.Handler{Call: p.handleCall}, transport.Limits{})
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { _ = port.Run(ctx) })
		p.peer = transport.NewPeer(func(ctx context.Context) (*transport.Conn, error) {
			return port.Dial(ctx, nodeProto, p.target.addr(), string(p.target.ID))
		})
		defer p.peer.Close()
		p.Port = 9999 // the port that openPeerPort listens on
		c.addToMembership(p.Node, member.NonVoter)
		c.Await("n2 knows the puppet", func() bool { return isMember(p.target, p.Node) })
		f(t, c, p)
	})
}

func (m *fakeMember) handleCall(_ context.Context, peer string, kind byte, _ []byte) ([]byte, error) {
	if kind == callSecrets && peer == string(m.target.ID) {
		select {
		case answer := <-m.secrets:
			return answer, nil
		default:
		}
	}
	return nil, errors.New("the puppet has no answer")
}

func (m *fakeMember) call(kind byte, payload []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return m.peer.Call(ctx, kind, payload)
}

// requestSecrets asks the target node for host keys that are newer than version.
func (m *fakeMember) requestSecrets(version uint64) ([]byte, error) {
	var e wire.Encoder
	e.Uint(version)
	e.Bool(false) // do not request the CA's key
	e.Uint(0)     // generation and fingerprint of the caller's CA
	e.String("")
	e.Blob(m.key.Public())
	return m.call(callSecrets, e.Bytes())
}

// offerSecrets makes the target node fetch host keys and certificates from the fake member, and gives it time to
// store them.
func (m *fakeMember) offerSecrets(host cluster.HostKeys, ca, cert []byte) {
	m.c.T.Helper()
	var e wire.Encoder
	e.Uint(host.Version)
	for _, b := range [][]byte{host.Now, host.Next, nil, ca, cert} {
		e.Blob(b)
	}
	m.secrets <- e.Bytes()
	_, err := m.requestSecrets(1 << 62) // signals to the target that the fake member has newer secrets
	m.c.must(err)
	m.c.Await("n2 has fetched the secrets", func() bool { return len(m.secrets) == 0 })
	time.Sleep(2 * removalLag) // virtual time
}

// removalLag is how much later than the leader the target node applies the fake member's removal.
const removalLag = 500 * time.Millisecond

// removeWithDelayedReplication removes the fake member from the cluster, and delays the entry's replication to the
// target node by removalLag.
func (m *fakeMember) removeWithDelayedReplication() {
	m.c.T.Helper()
	leader := m.c.Nodes[0]
	m.c.Net.Cut(leader.Name, m.target.Name)
	time.AfterFunc(removalLag, m.c.Net.HealAll)
	m.c.must(leader.Do(fsm.RemoveMember{Node: m.ID}))
	if !isMember(m.target, m.Node) {
		m.c.T.Fatal("n2 has applied the removal already")
	}
}

func TestLaggingNodeRejectsHostKeysFromRemovedNode(t *testing.T) {
	t.Parallel()
	withFakeMember(t, func(t *testing.T, c *Cluster, p *fakeMember) {
		p.offerSecrets(cluster.HostKeys{Version: 1, Now: []byte("from a member")}, nil, nil)
		p.removeWithDelayedReplication()
		p.offerSecrets(cluster.HostKeys{Version: 2, Now: []byte("from a removed node")}, nil, nil)
		if got := string(p.target.Node.HostKeys().Now); got != "from a member" {
			t.Errorf("n2 has the host key %q", got)
		}
	})
}

func TestLaggingNodeWithholdsHostKeysFromRemovedNode(t *testing.T) {
	t.Parallel()
	withFakeMember(t, func(t *testing.T, c *Cluster, p *fakeMember) {
		getsNewKey := func(key string) bool {
			ctx, cancel := context.WithTimeout(t.Context(), removalLag/10) // SetHostKeys waits for the fake member until this timeout
			defer cancel()
			_, err := p.target.SetHostKeys(ctx, cluster.HostKeys{Now: []byte(key)})
			c.must(err)
			answer, _ := p.requestSecrets(0)
			return bytes.Contains(answer, []byte(key))
		}
		if !getsNewKey("before the removal") {
			t.Fatal("a member does not get the new host key")
		}
		p.removeWithDelayedReplication()
		if getsNewKey("after the removal") {
			t.Error("the removed node gets the new host key")
		}
	})
}

func TestDelayedResponseDoesNotRestoreOlderCA(t *testing.T) {
	t.Parallel()
	withFakeMember(t, func(t *testing.T, c *Cluster, p *fakeMember) {
		oldCert, err := c.authority.Sign(p.target.key.Public(), p.target.Name)
		c.must(err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // RotateCA waits for the fake member until this timeout
		defer cancel()
		ca, _, err := c.Nodes[0].RotateCA(ctx)
		c.must(err)
		hasNewCA := func() bool {
			return slices.ContainsFunc(p.target.Status(t.Context()).Nodes, func(s cluster.NodeStatus) bool {
				return s.ID == p.target.ID && s.CA.Fingerprint == ca
			})
		}
		c.Await("n2 has the new CA", hasNewCA)
		p.offerSecrets(cluster.HostKeys{}, c.authority.Cert(), oldCert)
		if !hasNewCA() {
			t.Error("n2 has the older CA again")
		}
	})
}

// A node must not tell its peers that a removed node is still a member. A lagging peer would trust that answer and
// accept connections from the removed node.
func TestNodeDoesNotConfirmMembershipOfRemovedNode(t *testing.T) {
	t.Parallel()
	withFakeMember(t, func(t *testing.T, c *Cluster, p *fakeMember) {
		gone := c.Join(member.NonVoter)
		vouches := func() bool {
			answer, err := p.call(callMember, []byte(gone.ID))
			c.must(err)
			return bytes.Equal(answer, []byte{1})
		}
		c.Await("n2 vouches for a member", vouches)
		c.must(c.Nodes[0].Do(fsm.RemoveMember{Node: gone.ID}))
		c.Await("the removed node has stopped", func() bool { return !gone.Running() })
		if vouches() {
			t.Error("n2 says that the removed node is a member")
		}
	})
}
