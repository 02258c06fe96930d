package raftguard

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft counts a follower as contacted when a heartbeat returns without an error.
func TestUnansweredHeartbeatIsReportedAsSuccessUntilTimeout(t *testing.T) {
	for contact, timeout := range map[time.Duration]time.Duration{0: toleratedStall, 8 * time.Second: 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			h := newHeartbeatSender(t.Context(), func() time.Duration { return contact })
			var request raft.AppendEntriesRequest
			send := func() time.Duration {
				began := time.Now()
				if err := h.send("a", &request, &raft.AppendEntriesResponse{}, func(*raft.AppendEntriesResponse) error {
					time.Sleep(time.Minute) // virtual time
					return nil
				}); err != nil {
					t.Error(err)
				}
				return time.Since(began)
			}
			for range 2 { // each real response restarts the timeout
				var counted time.Duration
				for send() == heartbeatWait {
					counted += heartbeatWait
				}
				if counted != timeout-heartbeatWait {
					t.Errorf("with a patience of %v, a silent follower counts as contacted for %v", timeout, counted)
				}
			}
		})
	}
}

// Raft pauses for 30 to 60 ms after each response.
func TestHeartbeatsShareOneTickAndLeaveNoLongerSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHeartbeatSender(t.Context(), func() time.Duration { return 0 })
		var followers sync.WaitGroup
		for seed, follower := range []raft.ServerID{"a", "b"} {
			followers.Go(func() {
				random := rand.New(rand.NewPCG(1, uint64(seed)))
				var request raft.AppendEntriesRequest
				for i := range 100 {
					_ = h.send(follower, &request, &raft.AppendEntriesResponse{}, func(*raft.AppendEntriesResponse) error {
						if at, want := time.Since(h.started), time.Duration(i)*60*time.Millisecond; at != want {
							t.Errorf("heartbeat %d to %s left after %v, want %v", i, follower, at, want)
						}
						return nil
					})
					time.Sleep(30*time.Millisecond + time.Duration(random.Int64N(int64(30*time.Millisecond)))) // virtual time
				}
			})
		}
		followers.Wait()
	})
}
