package raftguard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft counts a follower as contacted when a heartbeat returns without an error.
func TestUnansweredHeartbeatIsReportedAsSuccessUntilTimeout(t *testing.T) {
	for contact, timeout := range map[time.Duration]time.Duration{0: toleratedStall, 8 * time.Second: 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			h := &heartbeatSender{contactTimeout: func() time.Duration { return contact }, followers: map[raft.ServerID]*heartbeatState{}}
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
