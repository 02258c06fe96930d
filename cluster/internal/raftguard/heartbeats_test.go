package raftguard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft counts a follower as contacted when a heartbeat returns without an error.
func TestLateHeartbeatCountsForALimitedTime(t *testing.T) {
	for contact, patience := range map[time.Duration]time.Duration{0: minPatience, 5 * time.Second: 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			h := &heartbeats{contact: func() time.Duration { return contact }, to: map[raft.ServerID]*heartbeat{}}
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
			for range 2 { // each answer renews the patience
				var counted time.Duration
				for send() == heartbeatPause {
					counted += heartbeatPause
				}
				if counted != patience-heartbeatPause {
					t.Errorf("with a patience of %v, a silent follower counts as contacted for %v", patience, counted)
				}
			}
		})
	}
}
