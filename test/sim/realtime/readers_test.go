package realtime

import (
	"context"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/test/sim"
	"moniker/test/support/long"
)

// A reader holds the leader's state lock while another node posts. The test runs in real time, because virtual time
// does not advance while a goroutine waits for a mutex.
func TestReadLockOnLeaderDoesNotBlockOtherNodes(t *testing.T) {
	long.SkipIfShort(t, "it waits for an election in real time")
	c := sim.New(t, 1) // a single voter remains leader even on a busy machine
	defer c.Close()
	leader, other := c.Leader(), c.Join(member.NonVoter)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	seat := other.Open("SHA256:alice", "", func() {})
	if a, err := seat.Claim(ctx, sim.Nick("alice")); err != nil || a.Code != fsm.OK {
		t.Fatalf("alice did not get the name: %+v, %v", a, err)
	}
	leader.View(func(*fsm.State) {
		for i := range 3 { // after the first post, the leader's apply goroutine waits for the lock and blocks new readers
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
	if health := other.Health().State; health == cluster.ReadOnly || !seat.Holds().Attached {
		t.Errorf("the other node has lost its lease: %v", health)
	}
}
