package raftguard

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// commitNewsPause is how long commitNews waits after an append. Under load the next append
// has begun by then, and has the commit index.
const commitNewsPause = 500 * time.Microsecond

// commitNews sends the commit index to followers at once. Raft sends it with the
// next entries, or after CommitTimeout. So a single message would reach the users of other
// nodes late, or an idle leader would send hundreds of messages a second.
//
// Its messages are ordinary ones of raft without entries. A follower may get them late or
// twice.
type commitNews struct {
	commitIndex func() uint64
	send        func(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest)

	mu        sync.Mutex
	closed    bool
	followers map[raft.ServerID]*followerNews
	sending   sync.WaitGroup
}

// followerNews is what a follower has stored, and which commit index it was sent.
type followerNews struct {
	id      raft.ServerID
	address raft.ServerAddress
	appends int  // calls in flight
	waiting bool // sendIfNews will be called
	// known is the last append that succeeded, without its entries. PrevLogEntry is the last
	// entry that the follower has for certain.
	known raft.AppendEntriesRequest
}

func newCommitNews(commitIndex func() uint64, send func(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest)) *commitNews {
	return &commitNews{commitIndex: commitIndex, send: send, followers: map[raft.ServerID]*followerNews{}}
}

// appending records that raft sends an append. The caller calls the result with the outcome.
func (c *commitNews) appending(id raft.ServerID, address raft.ServerAddress, args *raft.AppendEntriesRequest) (done func(ok bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.followers[id]
	if f == nil {
		f = &followerNews{id: id}
		c.followers[id] = f
	}
	f.address = address
	f.appends++
	return func(ok bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		f.appends--
		if ok {
			f.known = *args
			f.known.Entries = nil
			if n := len(args.Entries); n > 0 {
				f.known.PrevLogEntry, f.known.PrevLogTerm = args.Entries[n-1].Index, args.Entries[n-1].Term
			}
		}
		c.sendSoonLocked(f)
	}
}

// hasStored reports whether a follower has confirmed the log up to index, in this term.
func (c *commitNews) hasStored(id raft.ServerID, term, index uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.followers[id]
	return f != nil && f.known.Term == term && f.known.PrevLogEntry >= index
}

// committed is called after entries were committed.
func (c *commitNews) committed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.followers {
		c.sendSoonLocked(f)
	}
}

func (c *commitNews) sendSoonLocked(f *followerNews) {
	if c.closed || f.waiting || f.appends > 0 || f.known.LeaderCommitIndex >= f.known.PrevLogEntry {
		return
	}
	f.waiting = true
	c.sending.Add(1)
	time.AfterFunc(commitNewsPause, func() {
		defer c.sending.Done()
		c.sendIfNews(f)
	})
}

// sendIfNews sends the commit index if the follower does not know it and no append has it.
func (c *commitNews) sendIfNews(f *followerNews) {
	c.mu.Lock()
	f.waiting = false
	commit := min(c.commitIndex(), f.known.PrevLogEntry)
	if c.closed || f.appends > 0 || commit <= f.known.LeaderCommitIndex {
		c.mu.Unlock()
		return
	}
	f.known.LeaderCommitIndex = commit
	news, address := f.known, f.address
	c.mu.Unlock()
	c.send(f.id, address, &news)
}

// close waits until nothing is sent any more.
func (c *commitNews) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.sending.Wait()
}

// isHeartbeat reports whether a request is one of raft's heartbeats, which have only a term.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}
