package raftguard

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// emptyAppendInterval is how often an idle leader sends the same append without entries to a follower.
const emptyAppendInterval = time.Second

// emptyAppendCache keeps an idle leader from repeating itself. After each CommitTimeout, raft sends an append that has
// only the commit index. If the follower has just accepted that same request, raft gets the follower's response again.
// A longer CommitTimeout is no alternative, because raft also waits that long after each append that fails.
//
// The repeated response commits nothing, because raft counts only responses to entries. It does extend raft's leader
// lease, on which nothing relies (see heartbeatSender), but only until a heartbeat fails.
//
// The zero value is ready for use.
type emptyAppendCache struct {
	accepted sync.Map // from raft.ServerID to acceptedAppend
}

// acceptedAppend is the last append to a follower, if it had no entries and succeeded.
type acceptedAppend struct {
	content  emptyAppend
	sent     time.Time
	response raft.AppendEntriesResponse
}

// emptyAppend is what one leader's appends without entries can differ in.
type emptyAppend struct{ term, lastEntry, commitIndex uint64 }

// send sends an append by invoking call, which must set resp, unless the cache has the response.
func (c *emptyAppendCache) send(to raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, call func() error) error {
	if len(args.Entries) > 0 {
		c.forget(to)
		return call()
	}
	content, now := emptyAppend{args.Term, args.PrevLogEntry, args.LeaderCommitIndex}, time.Now()
	stored, _ := c.accepted.Load(to)
	if last, ok := stored.(acceptedAppend); ok && last.content == content && now.Sub(last.sent) < emptyAppendInterval {
		*resp = last.response
		return nil
	}
	c.forget(to)
	err := call()
	if err == nil && resp.Success {
		c.accepted.Store(to, acceptedAppend{content, now, *resp})
	}
	return err
}

// forget makes the next append reach the follower. It must be called after a heartbeat has failed or was refused. A
// follower that has restarted needs the commit index, and only an append shows raft that a follower has a later term.
func (c *emptyAppendCache) forget(follower raft.ServerID) { c.accepted.Delete(follower) }
