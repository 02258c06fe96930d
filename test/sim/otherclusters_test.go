package sim

import (
	"crypto/tls"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/member"
	"moniker/test/support/raftpeer"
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

func TestCallFromAnotherClusterCausesWarningForAWhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		n := c.Leader()
		conn, err := c.Net.Host("other").Dial(t.Context(), n.addr())
		c.must(err)
		defer conn.Close()
		// fails because the client rejects the certificate
		tls.Client(conn, &tls.Config{ServerName: "node.moniker", NextProtos: []string{raftpeer.Proto, "moniker-cluster:other"}}).Handshake()
		time.Sleep(time.Second)
		if caller := n.Status(t.Context()).Others.Caller; caller == nil || caller.Cluster != "other" {
			t.Errorf("the status has the caller %+v", caller)
		}
		time.Sleep(time.Minute)
		if n.Status(t.Context()).Others.Caller != nil {
			t.Error("the warning stays after the calls have ended")
		}
		if calls := n.Counts().OtherClusterCalls; calls != 1 {
			t.Errorf("the node counts %d calls", calls)
		}
	})
}
