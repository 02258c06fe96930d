// Package store manages a node's on-disk raft state. The log, the term and the vote are in raft.db, and the snapshots
// are in a directory next to it.
//
// The package guarantees that raft starts with a contiguous log that continues from a readable snapshot. If that is
// impossible, or if acknowledged votes or entries are lost, Open returns an Error that describes the problem and the
// remedy. A failing disk halts the node, and Store.BusyFor reveals a stalled disk. Raft detects neither by itself.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// ownerKey is the key in raft.db that records which node and cluster the file belongs to.
const ownerKey = "moniker.store"

// Store holds raft's log, vote and snapshots. Tests may set the exported fields to in-memory stores.
type Store struct {
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	Closer    io.Closer // may be nil

	// Appended, if not nil, is called with the duration of each log write, including its fsync. It must be set before
	// Guard is called and must not block.
	Appended func(time.Duration)

	path     string                // path of raft.db; empty for an in-memory store
	file     *boltFile             // nil for an in-memory store
	reap     func() error          // deletes surplus snapshots; nil for an in-memory store
	retained int                   // how many snapshots are kept
	prepared bool                  // prepareForRaft has succeeded
	watchdog *watchdog             // set by Guard
	guarded  *guardedSnapshotStore // set by Guard
}

// Open opens the store in a node's data directory and makes sure that raft can start on it. It records the owner in a
// new store. If fresh is false, Open rejects a store without an owner, because a node that lost its log and vote must
// not rejoin as if it still had them. Errors about the directory have type *Error.
func Open(dir, owner string, fresh bool, log hclog.Logger) (s Store, err error) {
	path := filepath.Join(dir, "raft.db")
	empty, keys := false, map[string]bool{}
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist) || (err == nil && info.Size() == 0):
		empty = true
		if !fresh {
			return Store{}, newDataLossError(path)
		}
	case err != nil:
		return Store{}, explainError(path, err)
	default:
		if err := validateBoltFile(path, keys); err != nil {
			return Store{}, err
		}
	}
	var bolt *boltFile
	defer func() {
		if r := recover(); r != nil { // bbolt panics on damage that validateBoltFile does not find
			err = newDamagedError(path, r)
		}
		if err != nil && bolt != nil {
			err = errors.Join(err, bolt.Close())
		}
	}()
	bolt, err = openFile(path, keys)
	if err != nil {
		if empty { // the next start would mistake a half-initialized file for a damaged one
			_ = os.Remove(path)
		}
		return Store{}, explainError(path, err)
	}
	if err := checkOwner(bolt, path, owner, fresh); err != nil {
		return Store{}, err
	}
	snapshots, err := openSnapshots(dir, log)
	if err != nil {
		return Store{}, err
	}
	s = Store{Log: bolt, Stable: bolt, Snapshots: snapshots, Closer: bolt, path: path, file: bolt, reap: snapshots.ReapSnapshots, retained: snapshotsKept}
	if err := s.prepareForRaft(snapshots.keepOnly, log); err != nil {
		return Store{}, err
	}
	s.prepared = true
	return s, nil
}

// checkOwner writes the owner into a new store, and returns an error if an existing store
// has another owner or none.
func checkOwner(bolt *boltFile, path, owner string, fresh bool) error {
	have, err := bolt.Get([]byte(ownerKey))
	switch {
	case err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound):
		return explainError(path, err)
	case len(have) > 0 && string(have) != owner:
		return &Error{What: fmt.Sprintf("%s belongs to another node or cluster (%s)", path, have)}
	case len(have) > 0:
		return nil
	case !fresh:
		return newDataLossError(path)
	}
	if err := bolt.Set([]byte(ownerKey), []byte(owner)); err != nil {
		return explainError(path, err)
	}
	return nil
}

// RaftLog returns the log store to pass to raft. cached is the number of recent entries to cache in memory. Call
// Guard first, so that installing a snapshot from the leader discards the log that it supersedes.
func (s Store) RaftLog(cached int, log hclog.Logger) (raft.LogStore, error) {
	if !s.prepared { // the store was not created by Open
		if err := s.prepareForRaft(func([]string) error { return nil }, log); err != nil {
			return nil, err
		}
	}
	stored := s.Log
	if s.watchdog != nil {
		stored = &checkedLog{s.Log, s.path, s.watchdog.halt}
	}
	cache, err := raft.NewLogCache(cached, stored)
	if err != nil {
		return nil, err
	}
	if s.guarded != nil {
		s.guarded.log = cache // discarded entries must be removed from the cache too
	}
	return &raftLog{cache, s.Snapshots, s.retained}, nil
}

// Size returns the size of raft.db in bytes, or -1 if it is not known.
func (s Store) Size() int64 {
	if s.path == "" {
		return -1
	}
	info, err := os.Stat(s.path)
	if err != nil {
		return -1
	}
	return info.Size()
}

// Rewrite replaces raft.db with a copy that contains no trace of deleted entries, and deletes snapshots that raft
// failed to delete. Raft may use the store concurrently. After an error such as a full disk, either the old file
// stays in use or all later writes fail. Only one call may run at a time. It does nothing for an in-memory store.
func (s Store) Rewrite(ctx context.Context) error {
	if s.file == nil {
		return nil
	}
	err := s.file.rewrite(ctx)
	if errors.Is(err, errLogTruncated) { // one retry suffices, because truncation is rare and the log is copied much faster than it grows
		err = s.file.rewrite(ctx)
	}
	if err = errors.Join(err, s.reap()); err != nil {
		return fmt.Errorf("rewrite %s: %w", s.path, err)
	}
	return nil
}

// Close closes the store.
func (s Store) Close() error {
	if s.Closer == nil {
		return nil
	}
	return s.Closer.Close()
}
