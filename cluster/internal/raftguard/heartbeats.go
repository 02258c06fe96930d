package raftguard

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// heartbeatWait is how long heartbeatSender.send blocks for a follower's response before it may report success to
// raft anyway. heartbeatWait plus the heartbeat interval must be less than LeaderLeaseTimeout.
const heartbeatWait = 100 * time.Millisecond

// heartbeatSender sends raft's heartbeats in a way that keeps a slow disk or link from deposing the leader. Raft
// steps down when a majority has not responded for LeaderLeaseTimeout, which cannot exceed the followers' timeout.
// heartbeatSender therefore reports an in-flight heartbeat as successful until the last real response is older than
// both toleratedStall and contactTimeout. Followers that hear nothing fail over without waiting for that.
//
// Reporting success early is safe, because raft's leader lease only determines when a partitioned leader steps down.
// Commits and reads still need responses from a real majority (see leader.Reader).
type heartbeatSender struct {
	contactTimeout func() time.Duration // see timing.Timing.ContactTimeout

	mu        sync.Mutex
	followers map[raft.ServerID]*heartbeatState
}

// heartbeatState tracks the heartbeats to one follower. Only the goroutine that sends them uses it.
type heartbeatState struct {
	request  *raft.AppendEntriesRequest // raft reuses one request per follower and term
	answered time.Time                  // time of the latest response, or of the first heartbeat if there has been no response
	inFlight chan heartbeatResult       // receives the result of the in-flight heartbeat; nil if there is none
}

type heartbeatResult struct {
	resp raft.AppendEntriesResponse
	err  error
}

// send sends a heartbeat by invoking call, unless a heartbeat is already in flight. If the response takes longer than
// heartbeatWait, send reports success as long as the follower has not timed out.
func (h *heartbeatSender) send(to raft.ServerID, request *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, call func(*raft.AppendEntriesResponse) error) error {
	h.mu.Lock()
	b := h.followers[to]
	if b == nil || b.request != request {
		b = &heartbeatState{request: request, answered: time.Now()}
		h.followers[to] = b
	}
	h.mu.Unlock()
	if b.inFlight == nil {
		answers := make(chan heartbeatResult, 1)
		b.inFlight = answers
		go func() { // exits at the latest when the transport times out or is closed
			var a heartbeatResult
			a.err = call(&a.resp)
			answers <- a
		}()
	}
	ticker := time.NewTicker(heartbeatWait)
	defer ticker.Stop()
	for {
		select {
		case a := <-b.inFlight:
			b.inFlight = nil
			if a.err == nil {
				*resp, b.answered = a.resp, time.Now()
			}
			return a.err
		case <-ticker.C:
			if time.Since(b.answered) < max(toleratedStall, h.contactTimeout()) {
				return nil
			}
		}
	}
}
