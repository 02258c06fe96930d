package sim

import (
	"testing"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// This test runs in real time, because virtual time stands still while a goroutine waits for a mutex.
func TestReaderOnTheLeaderDoesNotStopOtherNodes(t *testing.T) {
	t.Parallel()
	c := New(t, 1) // a single voter stays the leader on a busy machine
	defer c.Close()
	leader, other := c.Leader(), c.Join(member.NonVoter)
	seat, _ := take(t, other, alice, "alice")
	leader.View(func(*fsm.State) {
		for i := range 3 { // after the first, the leader's applying goroutine waits for the lock, and new readers behind it
			done := make(chan fsm.Answer, 1)
			seat.Do(func(s id.Session, token id.Token) fsm.Command {
				return fsm.Post{Session: s, Token: token, Room: "#lobby", Text: "hello"}
			}, func(a fsm.Answer, _ error) { done <- a })
			select {
			case a := <-done:
				if a.Code != fsm.OK {
					t.Errorf("post %d: %+v", i, a)
				}
			case <-time.After(time.Minute):
				t.Errorf("post %d waits for the reader", i)
				return
			}
		}
	})
	if standing := other.Health().Standing; standing == cluster.ReadOnly || !seat.Holds().Attached {
		t.Errorf("the other node has lost its lease: %v", standing)
	}
}
