package raftguard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft counts a follower as contacted when a heartbeat returns without an error.
func TestLateHeartbeatsCountOnlyInSlowClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var contact time.Duration
		h := &heartbeats{contact: func() time.Duration { return contact }, to: map[raft.ServerID]*heartbeat{}}
		var request raft.AppendEntriesRequest
		answer := time.Second
		send := func() time.Duration {
			began := time.Now()
			if err := h.send("a", &request, &raft.AppendEntriesResponse{}, func(*raft.AppendEntriesResponse) error {
				time.Sleep(answer) // virtual time
				return nil
			}); err != nil {
				t.Error(err)
			}
			return time.Since(began)
		}
		if took := send(); took != answer {
			t.Errorf("a fast cluster counts a follower as contacted after %v", took)
		}
		contact = 2 * time.Second
		for range 5 {
			if took := send(); took != heartbeatPause {
				t.Errorf("a slow cluster counts a follower as contacted after %v", took)
			}
		}
		time.Sleep(answer)
		send() // takes the answer
		answer = time.Minute
		for began := time.Now(); time.Since(began) < 1900*time.Millisecond; {
			send()
		}
		if took := send(); took < 50*time.Second {
			t.Errorf("a follower that has been silent for 2 s counts as contacted after %v", took)
		}
	})
}
