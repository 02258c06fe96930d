package raftguard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
)

// heartbeatWait is how long heartbeatSender.send blocks for a follower's response before it may report success to
// raft anyway. heartbeatWait plus heartbeatInterval must be less than LeaderLeaseTimeout.
const heartbeatWait = 100 * time.Millisecond

// heartbeatInterval is raft's longest pause between two heartbeats. Raft pauses for a random time between half of it and
// all of it. heartbeatSender lets each heartbeat wait for the next multiple, so that there are fewer and all followers
// get theirs at once. The longest silence stays the same.
const heartbeatInterval = timing.FastTimeout / 5

// heartbeatSender sends raft's heartbeats in a way that keeps a slow disk or link from deposing the leader. Raft
// steps down when a majority has not responded for LeaderLeaseTimeout, which cannot exceed the followers' timeout.
// heartbeatSender therefore reports an in-flight heartbeat as successful until the last real response is older than
// both toleratedStall and contactTimeout. Followers that hear nothing fail over without waiting for that.
//
// Reporting success early is safe, because raft's leader lease only determines when a partitioned leader steps down.
// Commits and reads still need responses from a real majority (see leader.Reader).
type heartbeatSender struct {
	ctx            context.Context      // canceled when the node stops
	contactTimeout func() time.Duration // see timing.Timing.ContactTimeout
	started        time.Time            // heartbeats are due at multiples of heartbeatInterval after this time

	mu        sync.Mutex
	followers map[raft.ServerID]*heartbeatState
}

func newHeartbeatSender(ctx context.Context, contactTimeout func() time.Duration) *heartbeatSender {
	return &heartbeatSender{ctx: ctx, contactTimeout: contactTimeout, started: time.Now(), followers: map[raft.ServerID]*heartbeatState{}}
}

// heartbeatState tracks the heartbeats to one follower. Only the goroutine that sends them uses it.
type heartbeatState struct {
	request  *raft.AppendEntriesRequest // raft reuses one request per follower and term
	answered time.Time                  // time of the latest response, or of the first heartbeat if there has been no response
	due      time.Time                  // earliest time of the next heartbeat
	inFlight chan heartbeatResult       // receives the result of the in-flight heartbeat; nil if there is none
}

type heartbeatResult struct {
	resp raft.AppendEntriesResponse
	err  error
}

// send sends a heartbeat by invoking call when it is due, unless a heartbeat is already in flight. If the response takes
// longer than heartbeatWait, send reports success as long as the follower has not timed out.
func (h *heartbeatSender) send(to raft.ServerID, request *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, call func(*raft.AppendEntriesResponse) error) error {
	h.mu.Lock()
	b := h.followers[to]
	if b == nil || b.request != request {
		b = &heartbeatState{request: request, answered: time.Now()}
		h.followers[to] = b
	}
	h.mu.Unlock()
	if b.inFlight == nil {
		base.Sleep(h.ctx, time.Until(b.due))
		b.due = h.started.Add(time.Since(h.started).Truncate(heartbeatInterval) + heartbeatInterval)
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
