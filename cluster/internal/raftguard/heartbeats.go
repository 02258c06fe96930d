package raftguard

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// heartbeatPause is how long raft waits for the answer to a heartbeat at a time. With the
// pause between two heartbeats it must be less than LeaderLeaseTimeout.
const heartbeatPause = 100 * time.Millisecond

// minPatience is how long a leader waits for a follower's answer at least. A follower answers nothing while it
// writes, and a write may take 1 s. Failover does not depend on this time, because followers start it.
const minPatience = 2 * time.Second

// heartbeats sends raft's heartbeats, so that a slow write or link deposes no leader. Raft steps down when a
// majority has not answered for LeaderLeaseTimeout, which may not exceed the followers' time-out. So a heartbeat
// that is in flight counts as answered until the last answer is older than minPatience and contact.
//
// That is safe, because the lease only decides when a leader that is cut off gives up.
// Commits need a majority, and so do reads (see leader.Reader).
type heartbeats struct {
	contact func() time.Duration // see timing.Timing.Contact

	mu sync.Mutex
	to map[raft.ServerID]*heartbeat
}

// heartbeat is what a leader knows of the heartbeats to one follower. It belongs to the
// goroutine that sends them.
type heartbeat struct {
	request  *raft.AppendEntriesRequest // raft has one for each follower and term
	answered time.Time                  // when the newest answer came, or when the first heartbeat was sent
	inFlight chan heartbeatAnswer       // nil if none is
}

type heartbeatAnswer struct {
	resp raft.AppendEntriesResponse
	err  error
}

// send sends a heartbeat with call. It returns nil while the answer is late, but not too
// late.
func (h *heartbeats) send(to raft.ServerID, request *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, call func(*raft.AppendEntriesResponse) error) error {
	h.mu.Lock()
	b := h.to[to]
	if b == nil || b.request != request {
		b = &heartbeat{request: request, answered: time.Now()}
		h.to[to] = b
	}
	h.mu.Unlock()
	if b.inFlight == nil {
		answers := make(chan heartbeatAnswer, 1)
		b.inFlight = answers
		go func() { // ends when the transport's timeout is over or the transport is closed
			var a heartbeatAnswer
			a.err = call(&a.resp)
			answers <- a
		}()
	}
	look := time.NewTicker(heartbeatPause)
	defer look.Stop()
	for {
		select {
		case a := <-b.inFlight:
			b.inFlight = nil
			if a.err == nil {
				*resp, b.answered = a.resp, time.Now()
			}
			return a.err
		case <-look.C:
			if time.Since(b.answered) < max(minPatience, h.contact()) {
				return nil
			}
		}
	}
}
