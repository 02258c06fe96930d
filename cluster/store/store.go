// Package store keeps what one node has on disk for raft: the log, the term and the vote
// in raft.db, and snapshots in a folder beside it.
//
// It promises that raft finds a log without holes that continues where a readable snapshot
// ends. Where that is not so, or the file has lost votes and entries that the node
// acknowledged, Open returns an Error that says what is wrong and what the operator can
// do. A disk that hangs or fails ends the node, because raft itself does not notice.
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

// ownerKey is where raft.db has which node and cluster it belongs to.
const ownerKey = "moniker.store"

// Store is where raft keeps its log, its vote and its snapshots. Tests may set the
// exported fields to stores in memory.
type Store struct {
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	Closer    io.Closer // may be nil

	// Appended gets the duration of each write to the log, with its fsync. It must be set before
	// Guard is called and must not block. It may be nil.
	Appended func(time.Duration)

	path     string            // of raft.db; empty for a store in memory
	file     *file             // likewise nil
	reap     func() error      // deletes the snapshots that are not kept; likewise nil
	retained int               // how many snapshots are kept
	prepared bool              // raft can start on it
	watchdog *watchdog         // set by Guard
	guarded  *guardedSnapshots // likewise
}

// Open opens the store in a node's folder and makes sure that raft can start on it. A new
// store is marked with its owner. If fresh is false, Open refuses a store without an owner:
// a node that lost its log and its vote must not come back as if it had them. Errors
// about the folder are of type *Error.
func Open(dir, owner string, fresh bool, log hclog.Logger) (s Store, err error) {
	path := filepath.Join(dir, "raft.db")
	empty, keys := false, map[string]bool{}
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist) || (err == nil && info.Size() == 0):
		empty = true
		if !fresh {
			return Store{}, lostData(path)
		}
	case err != nil:
		return Store{}, explain(path, err)
	default:
		if err := inspect(path, keys); err != nil {
			return Store{}, err
		}
	}
	defer func() {
		if r := recover(); r != nil { // bbolt panics on damage that inspect does not find
			err = damaged(path, r)
		}
	}()
	bolt, err := openFile(path, keys)
	if err != nil {
		if empty { // the next start would take an unfinished file for a damaged one
			_ = os.Remove(path)
		}
		return Store{}, explain(path, err)
	}
	if err := checkOwner(bolt, path, owner, fresh); err != nil {
		return Store{}, errors.Join(err, bolt.Close())
	}
	snapshots, err := openSnapshots(dir, log)
	if err != nil {
		return Store{}, errors.Join(err, bolt.Close())
	}
	s = Store{Log: bolt, Stable: bolt, Snapshots: snapshots, Closer: bolt, path: path, file: bolt, reap: snapshots.ReapSnapshots, retained: snapshotsKept}
	if err := s.prepare(snapshots.keepOnly, log); err != nil {
		return Store{}, errors.Join(err, bolt.Close())
	}
	s.prepared = true
	return s, nil
}

// checkOwner writes the owner into a new store, and returns an error if an existing store
// has another owner or none.
func checkOwner(bolt *file, path, owner string, fresh bool) error {
	have, err := bolt.Get([]byte(ownerKey))
	switch {
	case err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound):
		return explain(path, err)
	case len(have) > 0 && string(have) != owner:
		return &Error{What: fmt.Sprintf("%s belongs to another node or cluster (%s)", path, have)}
	case len(have) > 0:
		return nil
	case !fresh:
		return lostData(path)
	}
	if err := bolt.Set([]byte(ownerKey), []byte(owner)); err != nil {
		return explain(path, err)
	}
	return nil
}

// RaftLog returns the log to start raft with. It keeps the newest entries, cached of them,
// in memory as well. Call Guard first, so that the leader's snapshots discard the log that they replace.
func (s Store) RaftLog(cached int, log hclog.Logger) (raft.LogStore, error) {
	if !s.prepared { // Open did not make it
		if err := s.prepare(func([]string) error { return nil }, log); err != nil {
			return nil, err
		}
	}
	cache, err := raft.NewLogCache(cached, s.Log)
	if err != nil {
		return nil, err
	}
	if s.guarded != nil {
		s.guarded.log = cache // a discarded entry must leave the cache too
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

// Rewrite replaces raft.db by a copy that has no byte of deleted entries, and deletes snapshots that raft has
// failed to delete. Raft may use the store meanwhile. After an error, such as that of a full disk, the old file
// stays in use, or else all writes fail. Only one call may run at a time. It does nothing for a store in memory.
func (s Store) Rewrite(ctx context.Context) error {
	if s.file == nil {
		return nil
	}
	err := s.file.rewrite(ctx)
	if errors.Is(err, errCut) { // that is rare, and copying a log is much faster than filling it
		err = s.file.rewrite(ctx)
	}
	if err = errors.Join(err, s.reap()); err != nil {
		return fmt.Errorf("rewrite %s: %w", s.path, err)
	}
	return nil
}

// Close closes what Open opened.
func (s Store) Close() error {
	if s.Closer == nil {
		return nil
	}
	return s.Closer.Close()
}
