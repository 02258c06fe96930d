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

// --init listens for 2 s to learn that its address is a member's. So the other nodes must not pause for
// longer between two dials, however long the member has been down.
func TestLostNodeIsDialledWhileInitListens(t *testing.T) {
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

// A caller of release 0.2.0 does not name its cluster. It may be a member that looks for a replaced node,
// unless there is no other member.
func TestUnnamedCallerIsAWarningOnlyForTheOnlyMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		n := c.Leader()
		warns := func() bool {
			conn, err := c.Net.Host("old").Dial(t.Context(), n.addr())
			c.must(err)
			defer conn.Close()
			tls.Client(conn, &tls.Config{ServerName: "node.moniker", NextProtos: []string{"moniker-raft/1"}}).Handshake() // it refuses the certificate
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
