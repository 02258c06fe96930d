// Package store manages a node's on-disk raft state. The log and the term are in raft.db, and the snapshots are in a
// directory next to it. The vote is only in memory (Store.RaftStable).
//
// The package guarantees that raft starts with a contiguous log that continues from a readable snapshot. If that is
// impossible, or if the term or acknowledged entries are lost, Open returns an Error that describes the problem and the
// remedy. A failing disk halts the node, and Store.BusyFor reveals a stalled disk. Raft detects neither by itself.
//
// OpenReadOnly and Salvage read the store of a stopped node as the source of a new cluster, and change none of its data.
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
)

const (
	fileName = "raft.db"
	ownerKey = "moniker.store" // the key in raft.db that records which node and cluster the file belongs to
)

// Store holds raft's log, term and snapshots. Tests may set the exported fields to in-memory stores.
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
// new store. If fresh is false, Open rejects a store without an owner, because a node that lost its log and term must
// not rejoin as if it still had them. Errors about the directory have type *Error.
func Open(dir, owner string, fresh bool, log hclog.Logger) (s Store, err error) {
	path := filepath.Join(dir, fileName)
	keys, empty, err := checkFile(path, owner, fresh)
	if err != nil {
		return Store{}, err
	}
	defer closeAfterFailure(path, &s, &err)
	bolt, err := openFile(path, keys)
	if err != nil {
		if empty { // the next start would mistake a half-initialized file for a damaged one
			_ = os.Remove(path)
		}
		return Store{}, explainError(path, err)
	}
	s = Store{Log: bolt, Stable: bolt, Closer: bolt, path: path, file: bolt, retained: snapshotsKept}
	if !keys[ownerKey] {
		if err := bolt.Set([]byte(ownerKey), []byte(owner)); err != nil {
			return s, explainError(path, err)
		}
	}
	if err := removeUnfinishedSnapshots(dir, log); err != nil {
		return s, err
	}
	snapshots, err := openSnapshots(dir, log)
	if err != nil {
		return s, err
	}
	s.Snapshots, s.reap = snapshots, snapshots.ReapSnapshots
	if err := s.prepareForRaft(snapshots.keepOnly, log); err != nil {
		return s, err
	}
	s.prepared = true
	return s, nil
}

// checkFile returns the keys of the stable store in raft.db, and reports whether the file is missing or empty. It
// returns an error if the file has a damaged page, another owner, or no owner although it is not fresh. It only reads,
// because a write to a damaged file can overwrite pages that Salvage needs.
func checkFile(path, owner string, fresh bool) (keys map[string]bool, empty bool, err error) {
	var stable map[string]string
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist) || (err == nil && info.Size() == 0):
		empty = true
	case err != nil:
		return nil, false, explainError(path, err)
	default:
		if stable, err = validateBoltFile(path); err != nil {
			return nil, false, err
		}
	}
	switch have := stable[ownerKey]; {
	case have == "" && !fresh:
		return nil, false, newDataLossError(path)
	case have != "" && have != owner:
		return nil, false, &Error{What: fmt.Sprintf("%s belongs to another node or cluster (%s)", path, have)}
	}
	keys = map[string]bool{}
	for key := range stable {
		keys[key] = true
	}
	return keys, empty, nil
}

// closeAfterFailure closes and clears a store that could not be opened completely. It must be deferred, because it also
// turns a panic into an error. bbolt panics on damage that validateBoltFile does not find.
func closeAfterFailure(path string, s *Store, err *error) {
	if r := recover(); r != nil {
		*err = newDamagedError(path, r)
	}
	if *err != nil {
		*err = errors.Join(*err, s.Close())
		*s = Store{}
	}
}

// RaftLog returns the log store to pass to raft. cached is the number of recent entries to cache in memory. Call
// Guard first, so that installing a snapshot from the leader discards the log that it supersedes.
func (s Store) RaftLog(cached int, log hclog.Logger) (raft.LogStore, error) {
	if !s.prepared { // the store was not created by Open
		if err := s.prepareForRaft(func([]string) error { return nil }, log); err != nil {
			return nil, err
		}
	}
	cache, err := raft.NewLogCache(cached, s.Log)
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
