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

// The protocol between nodes, and two of its kinds of call.
const (
	nodeProto   = "moniker-node/1"
	callMember  = 7
	callSecrets = 9
)

// puppet is a member whose messages to one node the test writes. A real node cannot play its part,
// because it stops using secrets when it is removed.
type puppet struct {
	*Node
	to      *Node
	peer    *transport.Peer
	secrets chan []byte // the answer to the node's next call for secrets
}

// knowsAll is a roster that accepts a node with any CA.
type knowsAll struct{}

func (knowsAll) Knows(string) bool      { return true }
func (knowsAll) AbsentAt(string) uint64 { return 0 }

// puppetTest runs f on a cluster of the leader n1, the non-voter n2, and a puppet that talks to n2.
func puppetTest(t *testing.T, f func(t *testing.T, c *Cluster, p *puppet)) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		p := &puppet{to: c.Join(member.NonVoter), Node: c.add("n3"), secrets: make(chan []byte, 1)}
		port := c.portFor(p.Name, p.key)
		port.SetRoster(knowsAll{})
		port.Handle(nodeProto, func(ctx context.Context, conn *transport.Conn) {
			_ = transport.Serve(ctx, conn, transport.Handler{Call: p.answer}, transport.Limits{})
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { _ = port.Run(ctx) })
		p.peer = transport.NewPeer(func(ctx context.Context) (*transport.Conn, error) {
			return port.Dial(ctx, nodeProto, p.to.addr(), string(p.to.ID))
		})
		defer p.peer.Close()
		p.Port = 9999 // that of portFor
		c.enrol(p.Node, member.NonVoter)
		c.Await("n2 knows the puppet", func() bool { return isMember(p.to, p.Node) })
		f(t, c, p)
	})
}

func (p *puppet) answer(_ context.Context, peer string, kind byte, _ []byte) ([]byte, error) {
	if kind == callSecrets && peer == string(p.to.ID) {
		select {
		case answer := <-p.secrets:
			return answer, nil
		default:
		}
	}
	return nil, errors.New("the puppet has no answer")
}

func (p *puppet) call(kind byte, payload []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return p.peer.Call(ctx, kind, payload)
}

// askForSecrets asks the node for host keys that are newer than a version.
func (p *puppet) askForSecrets(version uint64) ([]byte, error) {
	var e wire.Encoder
	e.Uint(version)
	e.Bool(false) // it does not want the key of the CA
	e.Uint(0)     // the generation and the fingerprint of its CA
	e.String("")
	e.Blob(p.key.Public())
	return p.call(callSecrets, e.Bytes())
}

// offer makes the node fetch a host key and certificates from the puppet, and gives it time to
// store them.
func (p *puppet) offer(host cluster.HostKeys, ca, cert []byte) {
	p.c.T.Helper()
	var e wire.Encoder
	e.Uint(host.Version)
	for _, b := range [][]byte{host.Now, host.Next, nil, ca, cert} {
		e.Blob(b)
	}
	p.secrets <- e.Bytes()
	_, err := p.askForSecrets(1 << 62) // the node learns that the puppet has newer secrets
	p.c.must(err)
	p.c.Await("n2 has fetched the secrets", func() bool { return len(p.secrets) == 0 })
	time.Sleep(2 * removalLag) // virtual time
}

// removalLag is how long after the leader a node applies the removal of the puppet.
const removalLag = 500 * time.Millisecond

// remove removes the puppet, and holds the entry back from the node for removalLag.
func (p *puppet) remove() {
	p.c.T.Helper()
	leader := p.c.Nodes[0]
	p.c.Net.Cut(leader.Name, p.to.Name)
	time.AfterFunc(removalLag, p.c.Net.HealAll)
	p.c.must(leader.Do(fsm.RemoveMember{Node: p.ID}))
	if !isMember(p.to, p.Node) {
		p.c.T.Fatal("n2 has applied the removal already")
	}
}

func TestLaggingNodeTakesNoHostKeysFromARemovedNode(t *testing.T) {
	t.Parallel()
	puppetTest(t, func(t *testing.T, c *Cluster, p *puppet) {
		p.offer(cluster.HostKeys{Version: 1, Now: []byte("from a member")}, nil, nil)
		p.remove()
		p.offer(cluster.HostKeys{Version: 2, Now: []byte("from a removed node")}, nil, nil)
		if got := string(p.to.Node.HostKeys().Now); got != "from a member" {
			t.Errorf("n2 has the host key %q", got)
		}
	})
}

func TestLaggingNodeGivesNoHostKeysToARemovedNode(t *testing.T) {
	t.Parallel()
	puppetTest(t, func(t *testing.T, c *Cluster, p *puppet) {
		getsNewKey := func(key string) bool {
			ctx, cancel := context.WithTimeout(t.Context(), removalLag/10) // it waits for the puppet in vain
			defer cancel()
			_, err := p.to.SetHostKeys(ctx, cluster.HostKeys{Now: []byte(key)})
			c.must(err)
			answer, _ := p.askForSecrets(0)
			return bytes.Contains(answer, []byte(key))
		}
		if !getsNewKey("before the removal") {
			t.Fatal("a member does not get the new host key")
		}
		p.remove()
		if getsNewKey("after the removal") {
			t.Error("the removed node gets the new host key")
		}
	})
}

func TestLateAnswerDoesNotBringAnOlderCABack(t *testing.T) {
	t.Parallel()
	puppetTest(t, func(t *testing.T, c *Cluster, p *puppet) {
		oldCert, err := c.authority.Sign(p.to.key.Public(), p.to.Name)
		c.must(err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // it waits for the puppet in vain
		defer cancel()
		ca, _, err := c.Nodes[0].RotateCA(ctx)
		c.must(err)
		hasNewCA := func() bool {
			return slices.ContainsFunc(p.to.Status(t.Context()).Nodes, func(s cluster.NodeStatus) bool {
				return s.ID == p.to.ID && s.CA.Fingerprint == ca
			})
		}
		c.Await("n2 has the new CA", hasNewCA)
		p.offer(cluster.HostKeys{}, c.authority.Cert(), oldCert)
		if !hasNewCA() {
			t.Error("n2 has the older CA again")
		}
	})
}

// A node that lags accepts a stranger if another node says that it is a member.
func TestNodeDoesNotVouchForARemovedNode(t *testing.T) {
	t.Parallel()
	puppetTest(t, func(t *testing.T, c *Cluster, p *puppet) {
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
