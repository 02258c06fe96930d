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
	"moniker/test/support/raftpeer"
	"moniker/transport"
)

// openPeerPort opens a transport port on host that authenticates with key and a certificate signed by the cluster's
// CA.
func (c *Cluster) openPeerPort(host string, key transport.NodeKey) *transport.Port {
	cert, err := c.authority.Sign(key.Public(), host)
	c.must(err)
	port, err := transport.NewPort(transport.Config{
		Network: c.Net.Host(host), Addr: host + ":9999",
		Credentials: transport.Credentials{Key: key, Cert: cert, CA: c.authority.Cert(), ClusterID: c.authority.ClusterID()},
	})
	c.must(err)
	return port
}

// A peer that was never a member connects with a certificate signed by the cluster's CA. This is possible because a
// removed voter still has the CA's key.
func TestNonMemberWithValidCertificateIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		key, err := transport.NewNodeKey(crand.Reader)
		c.must(err)
		port := c.openPeerPort("stranger", key)
		defer port.Close()
		for range 3 { // after the first attempt, each node asks the other members about the key
			for _, n := range c.Nodes {
				for _, proto := range []string{nodeProto, raftpeer.Proto} {
					if _, err := port.Dial(t.Context(), proto, n.addr(), string(n.ID)); !errors.Is(err, transport.ErrUnknownPeer) || errors.Is(err, transport.ErrRemoved) {
						t.Errorf("%s answers a stranger on %s: %v", n.Name, proto, err)
					}
				}
			}
			time.Sleep(time.Second)
		}
	})
}

// While a node is down, one of its peers is replaced by a new node that becomes leader. After restarting, the node
// knows one remaining member but not the leader.
func TestLaggingNodeAcceptsNewlyJoinedLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		lagging := c.Others(c.Leader())[0]
		if lagging == c.Nodes[0] {
			lagging = c.Others(c.Leader(), lagging)[0]
		}
		stays := c.Nodes[0]
		gone := c.Others(stays, lagging)[0]
		lagging.Crash()
		newLeader := c.Join(member.Voter)
		c.AwaitVoters(3)
		c.must(stays.Do(fsm.RemoveMember{Node: gone.ID}))
		c.Await("it has stopped", func() bool { return !gone.Running() })
		c.Await("the new node leads", func() bool { return newLeader.Lead(t.Context(), newLeader.ID) == nil })
		lagging.Start()
		at := time.Now()
		c.Await("it serves", lagging.IsServing)
		if took := time.Since(at); took > 5*time.Second {
			t.Errorf("it serves after %v", took)
		}
		if c.Leader() != newLeader {
			t.Error("another node leads")
		}
	})
}

// A new node accepts a connection from an unknown peer before it has received the member list. Once it has the list,
// it must close that connection.
func TestNewNodeDisconnectsUnknownPeerAfterLearningMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		key, err := transport.NewNodeKey(crand.Reader)
		c.must(err)
		port := c.openPeerPort("stranger", key)
		defer port.Close()
		late := c.addNode("n2")
		late.Start()
		conn, err := raftpeer.Dial(port, late.addr()) // Raft itself never closes idle connections
		c.must(err)
		c.addToMembership(late, member.Voter)
		c.Await("it serves", late.IsServing)
		c.must(conn.SetReadDeadline(time.Now().Add(time.Second)))
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the stranger is still connected: %v", err)
		}
		if _, err := port.Dial(t.Context(), nodeProto, late.addr(), ""); !errors.Is(err, transport.ErrUnknownPeer) {
			t.Errorf("the stranger is answered: %v", err)
		}
	})
}

func TestRaftConnectionThatStallsWithinFrameIsClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 2)
		defer c.Close()
		port := c.openPeerPort("sender", c.Nodes[1].key)
		defer port.Close()
		conn, err := raftpeer.Dial(port, c.Nodes[0].addr())
		c.must(err)
		_, err = conn.(*transport.RepeatConn).Conn.Write([]byte{0, 0}) // the start of a frame's length
		c.must(errors.Join(err, conn.SetReadDeadline(time.Now().Add(6*time.Second))))
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection is still open: %v", err)
		}
	})
}

// Slow joins run back to back, so that a join is in progress when the node rechecks its connections from unknown
// peers.
func TestJoiningNodeIsNotDisconnectedAsUnknownPeer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		for range 30 {
			late := c.addNode(c.nextNodeName())
			c.SetRTT(c.Nodes[0], late, 300*time.Millisecond)
			c.Nodes[0].SetDiskLatency(200 * time.Millisecond)
			c.addToMembership(late, member.NonVoter)
		}
	})
}
