package sim

import (
	"crypto/tls"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/member"
)

// A node started with --init listens for 2 s to detect whether its address belongs to a member of an existing
// cluster. Nodes must therefore dial a dead member at least every 2 s, however long it has been down.
func TestDeadMemberIsRedialledAtLeastEveryTwoSeconds(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	for name, others := range map[string][]member.Role{
		"a majority": {member.Voter, member.Voter}, "a voter without a leader": {member.Voter}, "a non-voter without a leader": {member.NonVoter},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 1)
				defer c.Close()
				voters := 1
				for _, role := range others {
					c.Join(role)
					if role == member.Voter {
						voters++
					}
				}
				c.AwaitVoters(voters)
				lost := c.Nodes[0]
				lost.Crash()
				time.Sleep(2 * time.Minute) // every backoff has reached its limit
				l, err := c.Net.Host(lost.Name).Listen(lost.addr())
				c.must(err)
				var dials atomic.Int64
				var accepting sync.WaitGroup
				accepting.Go(func() {
					for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
						dials.Add(1)
						conn.Close()
					}
				})
				for range 6 {
					time.Sleep(2 * time.Second)
					if dials.Swap(0) == 0 {
						t.Error("no node has dialled for 2 s")
					}
				}
				l.Close()
				accepting.Wait()
			})
		})
	}
}

// A peer from another cluster normally causes a warning, but release 0.2.0 does not send its cluster ID. Such a peer
// could be a member of this cluster that is dialling a replaced node. The node must therefore warn only if its
// cluster has no other member.
func TestMissingClusterIDCausesWarningOnlyInSingleNodeCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		n := c.Leader()
		warns := func() bool {
			conn, err := c.Net.Host("old").Dial(t.Context(), n.addr())
			c.must(err)
			defer conn.Close()
			// fails because the client rejects the certificate
			tls.Client(conn, &tls.Config{ServerName: "node.moniker", NextProtos: []string{"moniker-raft/1"}}).Handshake()
			time.Sleep(time.Second)
			return n.Status(t.Context()).Others.Caller != nil
		}
		if !warns() {
			t.Error("the only member does not warn")
		}
		time.Sleep(time.Minute)
		if n.Status(t.Context()).Others.Caller != nil {
			t.Error("the warning stays after the calls have ended")
		}
		c.Join(member.Voter)
		if warns() || n.Counts().OtherClusterCalls != 1 {
			t.Errorf("one of two members warns, and counts %d calls", n.Counts().OtherClusterCalls)
		}
	})
}
