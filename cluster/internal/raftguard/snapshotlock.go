package raftguard

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"
)

var errSnapshotPending = errors.New("another snapshot waits to be installed")

// snapshotLock makes taking a local snapshot and installing a leader's snapshot mutually exclusive. Raft v1.7.3
// records whichever finishes last as the newest snapshot (takeSnapshot). If the older snapshot finishes last, the
// node's last index drops below committed entries, which the node would overwrite as leader.
type snapshotLock struct {
	held    chan struct{}
	waiting chan struct{} // limits waiting installs to one, because each holds a complete snapshot in memory
}

func newSnapshotLock() snapshotLock {
	return snapshotLock{held: make(chan struct{}, 1), waiting: make(chan struct{}, 1)}
}

// lock acquires the lock, or fails when ctx ends. It fails immediately if another caller is already waiting.
func (l snapshotLock) lock(ctx context.Context) error {
	select {
	case l.waiting <- struct{}{}:
		defer func() { <-l.waiting }()
	default:
		return errSnapshotPending
	}
	select {
	case l.held <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l snapshotLock) tryLock() bool {
	select {
	case l.held <- struct{}{}:
		return true
	default:
		return false
	}
}

func (l snapshotLock) unlock() { <-l.held }

// lockingFSM wraps a state machine and holds the snapshotLock while raft takes a snapshot of it.
type lockingFSM struct {
	raft.BatchingFSM
	snapshots snapshotLock
}

// Snapshot implements raft.FSM. It must not wait while a leader's snapshot is being installed. Waiting would
// deadlock, because raft calls Restore on this same goroutine.
func (f lockingFSM) Snapshot() (raft.FSMSnapshot, error) {
	if !f.snapshots.tryLock() {
		return nil, raft.ErrNothingNewToSnapshot
	}
	snapshot, err := f.BatchingFSM.Snapshot()
	if err != nil {
		f.snapshots.unlock()
		return nil, err
	}
	return lockedSnapshot{snapshot, f.snapshots}, nil
}

type lockedSnapshot struct {
	raft.FSMSnapshot
	snapshots snapshotLock
}

// Release implements raft.FSMSnapshot. Raft calls it last, after it has recorded the snapshot and compacted the log.
func (s lockedSnapshot) Release() {
	s.FSMSnapshot.Release()
	s.snapshots.unlock()
}
