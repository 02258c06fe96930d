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

var errAddressChanging = errors.New("the follower's address is being changed")

// addressChangeGuard keeps raft from processing a follower's successful append while the leader changes that
// follower's address. It prevents a data race in raft v1.7.3, which reads the follower's Server without a lock after
// each successful append (updateLastAppended).
//
// The id that raft reads does not change, so the race matters only to the race detector. Refusing new appends to the
// old address is not enough, because raft may still be processing an append that has just succeeded.
type addressChangeGuard struct {
	mu        sync.Mutex
	followers map[raft.ServerID]*replicationState
}

// replicationState tracks raft's replication goroutine for one follower.
type replicationState struct {
	newAddr raft.ServerAddress // the follower's new address; empty unless a change is in progress
	busy    chan struct{}      // non-nil after a successful append, and closed when the next append starts
}

func newAddressChangeGuard() *addressChangeGuard {
	return &addressChangeGuard{followers: map[raft.ServerID]*replicationState{}}
}

func (g *addressChangeGuard) followerLocked(id raft.ServerID) *replicationState {
	f := g.followers[id]
	if f == nil {
		f = &replicationState{}
		g.followers[id] = f
	}
	return f
}

// guardAppend calls send, unless target is an address that is being replaced.
func (g *addressChangeGuard) guardAppend(id raft.ServerID, target raft.ServerAddress, send func() error) error {
	g.mu.Lock()
	f := g.followerLocked(id)
	if f.busy != nil {
		close(f.busy)
		f.busy = nil
	}
	replaced := f.newAddr != "" && f.newAddr != target
	g.mu.Unlock()
	if replaced {
		return errAddressChanging
	}
	if err := send(); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if f.newAddr != "" && f.newAddr != target {
		return errAddressChanging
	}
	f.busy = make(chan struct{})
	return nil
}

// beginChange blocks appends to the follower's old address and waits until raft has processed the last successful
// append, which takes one or two CommitTimeouts. The caller then changes the address and calls end.
func (g *addressChangeGuard) beginChange(ctx context.Context, id raft.ServerID, to raft.ServerAddress) (end func()) {
	g.mu.Lock()
	f := g.followerLocked(id)
	f.newAddr = to
	busy := f.busy
	g.mu.Unlock()
	if busy != nil {
		timeout := time.NewTimer(readdressWait)
		defer timeout.Stop()
		select {
		case <-busy:
		case <-timeout.C: // this node is no longer the leader
		case <-ctx.Done():
		}
	}
	return func() {
		g.mu.Lock()
		f.newAddr = ""
		g.mu.Unlock()
	}
}
