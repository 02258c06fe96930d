package raftguard

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// readdressWait limits how long a change of an address waits for the next append.
const readdressWait = time.Second

var errAddressChanges = errors.New("the follower's address is being changed")

// readdressing keeps raft from confirming a follower's entries while the leader changes that
// follower's address in raft's configuration. When it confirms entries, raft (v1.7.3,
// updateLastAppended) reads the follower's server without a lock.
//
// The id that it reads stays the same, so only the race detector minds. It is not enough to refuse
// appends to an old address, because one that has just succeeded may still be confirmed.
type readdressing struct {
	mu        sync.Mutex
	followers map[raft.ServerID]*confirming
}

// confirming is what is known of the goroutine in which raft sends entries to a follower.
type confirming struct {
	to   raft.ServerAddress // the new address while it is being changed
	busy chan struct{}      // closed by the next append; nil unless the last one succeeded
}

func newReaddressing() *readdressing {
	return &readdressing{followers: map[raft.ServerID]*confirming{}}
}

func (r *readdressing) ofLocked(id raft.ServerID) *confirming {
	f := r.followers[id]
	if f == nil {
		f = &confirming{}
		r.followers[id] = f
	}
	return f
}

// append calls send, unless target is an address that is being replaced.
func (r *readdressing) append(id raft.ServerID, target raft.ServerAddress, send func() error) error {
	r.mu.Lock()
	f := r.ofLocked(id)
	if f.busy != nil {
		close(f.busy)
		f.busy = nil
	}
	replaced := f.to != "" && f.to != target
	r.mu.Unlock()
	if replaced {
		return errAddressChanges
	}
	if err := send(); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if f.to != "" && f.to != target {
		return errAddressChanges
	}
	f.busy = make(chan struct{})
	return nil
}

// begin waits until raft confirms nothing of a follower, which takes a CommitTimeout or two. Then
// the caller changes the follower's address and calls end.
func (r *readdressing) begin(ctx context.Context, id raft.ServerID, to raft.ServerAddress) (end func()) {
	r.mu.Lock()
	f := r.ofLocked(id)
	f.to = to
	busy := f.busy
	r.mu.Unlock()
	if busy != nil {
		late := time.NewTimer(readdressWait)
		defer late.Stop()
		select {
		case <-busy:
		case <-late.C: // this node leads no more
		case <-ctx.Done():
		}
	}
	return func() {
		r.mu.Lock()
		f.to = ""
		r.mu.Unlock()
	}
}
