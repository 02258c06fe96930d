package sim

import (
	crand "crypto/rand"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/transport"
)

// portFor opens a port for the owner of a key, with a certificate of the cluster's CA.
func (c *Cluster) portFor(host string, key transport.NodeKey) *transport.Port {
	cert, err := c.authority.Sign(key.Public(), host)
	c.must(err)
	port, err := transport.NewPort(transport.Config{
		Network: c.Net.Host(host), Addr: host + ":9999",
		Credentials: transport.Credentials{Key: key, Cert: cert, CA: c.authority.Cert(), ClusterID: c.authority.ClusterID()},
	})
	c.must(err)
	return port
}

// TestCertificateOfTheClusterIsNotEnoughToConnect checks a key that is no member and never was. A
// removed voter still has the CA's key, and can sign a certificate for it.
func TestCertificateOfTheClusterIsNotEnoughToConnect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		key, err := transport.NewNodeKey(crand.Reader)
		c.must(err)
		port := c.portFor("stranger", key)
		defer port.Close()
		for range 3 { // the members are asked about it after the first try
			for _, n := range c.Nodes {
				for _, proto := range []string{"moniker-node/1", "moniker-raft/1", "moniker-raft/2"} {
					if _, err := port.Dial(t.Context(), proto, n.addr(), string(n.ID)); !errors.Is(err, transport.ErrStranger) || errors.Is(err, transport.ErrRemoved) {
						t.Errorf("%s answers a stranger on %s: %v", n.Name, proto, err)
					}
				}
			}
			time.Sleep(time.Second)
		}
	})
}

// TestNodeThatLagsAcceptsANewLeader replaces the other nodes while one is down. It knows only one
// member then, and another one leads.
func TestNodeThatLagsAcceptsANewLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		lags := c.Others(c.Leader())[0]
		if lags == c.Nodes[0] {
			lags = c.Others(c.Leader(), lags)[0]
		}
		stays := c.Nodes[0]
		gone := c.Others(stays, lags)[0]
		lags.Crash()
		leads := c.Join(member.Voter)
		c.AwaitVoters(3)
		c.must(stays.Do(fsm.RemoveMember{Node: gone.ID}))
		c.Await("it has stopped", func() bool { return !gone.Running() })
		c.Await("the new node leads", func() bool { return leads.Lead(t.Context(), leads.ID) == nil })
		lags.Start()
		at := time.Now()
		c.Await("it serves", lags.Serves)
		if took := time.Since(at); took > 5*time.Second {
			t.Errorf("it serves after %v", took)
		}
		if c.Leader() != leads {
			t.Error("another node leads")
		}
	})
}

// TestStrangerLosesItsConnectionWhenANewNodeKnowsItsCluster checks a connection that a new node has
// accepted while it could not know the members.
func TestStrangerLosesItsConnectionWhenANewNodeKnowsItsCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		key, err := transport.NewNodeKey(crand.Reader)
		c.must(err)
		port := c.portFor("stranger", key)
		defer port.Close()
		late := c.add("n2")
		late.Start()
		conn, err := port.Dial(t.Context(), "moniker-raft/1", late.addr(), "") // raft closes no silent connections
		c.must(err)
		c.enrol(late, member.Voter)
		c.Await("it serves", late.Serves)
		c.must(conn.SetReadDeadline(time.Now().Add(time.Second)))
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the stranger is still connected: %v", err)
		}
		if _, err := port.Dial(t.Context(), "moniker-node/1", late.addr(), ""); !errors.Is(err, transport.ErrStranger) {
			t.Errorf("the stranger is answered: %v", err)
		}
	})
}

// TestJoinIsNotCutOffAsAStranger has slow joins follow each other, so that one is in progress when
// the node checks the strangers that it has accepted.
func TestJoinIsNotCutOffAsAStranger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		for range 30 {
			late := c.add(c.newName())
			c.Distance(c.Nodes[0], late, 300*time.Millisecond)
			c.Nodes[0].SlowDisk(200 * time.Millisecond)
			c.enrol(late, member.NonVoter)
		}
	})
}
