package store

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// snapshotKey is the key in raft.db for the last index of the newest snapshot that was ever completed. Raft deletes
// log entries up to that index, so this node has lost data if the snapshot is gone.
const snapshotKey = "moniker.snapshot"

// verifyingSink wraps a snapshot that is being written. Its Close method reads the snapshot back and records the last
// index in raft.db before any log entries are deleted.
type verifyingSink struct {
	raft.SnapshotSink
	index, term uint64
	store       *guardedSnapshotStore
	done        bool // raft calls Close twice
}

// errSnapshotOutdated rejects a snapshot that is older than the newest stored one. Raft would otherwise treat the
// older snapshot's index as the end of its log.
var errSnapshotOutdated = errors.New("the store has a newer snapshot")

// Close implements io.Closer and finishes the snapshot.
func (s *verifyingSink) Close() error {
	if s.done {
		return nil
	}
	if kept, _ := s.store.List(); len(kept) > 0 && kept[0].Index > s.index {
		return errors.Join(errSnapshotOutdated, s.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	if err := s.verifyReadable(); err != nil {
		return err
	}
	s.done = true
	err := s.store.w.runOrHalt("record a snapshot", func() error { return s.store.stable.SetUint64([]byte(snapshotKey), s.index) })
	if err != nil {
		return err
	}
	return discardSupersededLog(s.store.log, s.index, s.term)
}

// verifyReadable halts the node if the snapshot just written cannot be opened. If the node kept running, its next
// snapshot would make raft delete the last readable snapshot. When the node restarts, it deletes the damaged
// snapshot.
func (s *verifyingSink) verifyReadable() error {
	_, source, err := s.store.Open(s.ID()) // Open reads the whole snapshot and verifies its checksum
	if err == nil {
		return source.Close()
	}
	s.store.w.halt(fmt.Errorf("the store failed to read a snapshot back: %w", err))
	return err
}

// inventory describes the snapshots and log entries found in a store.
type inventory struct {
	newest         *raft.SnapshotMeta // the newest readable snapshot; nil if there is none
	readable       []string           // ids of the readable snapshots
	listed         int                // number of snapshots, damaged ones included
	first, last    uint64             // first and last log index; zero if the log is empty
	contiguousFrom uint64             // the log is contiguous from this index to its end
	recorded       uint64             // last index of the newest snapshot ever completed, as stored under snapshotKey
	newestTerm     uint64             // highest term of an entry in the log
}

// snapshotEnd returns the position of the last entry in the newest readable snapshot, or zeros if there is none.
func (c inventory) snapshotEnd() position {
	if c.newest == nil {
		return position{}
	}
	return position{c.newest.Index, c.newest.Term}
}

// prepareForRaft makes sure that raft can start on the store, or returns an error that explains why it cannot. Raft
// starts from the newest readable snapshot. It panics if any log entry after that snapshot is missing, and starts as
// a new node if the store is empty.
//
// prepareForRaft deletes log entries that a snapshot from the leader has superseded. If the log is not contiguous, it
// deletes the entries before the missing range. If the process crashed while installing the snapshot, it deletes the
// whole log. It also deletes damaged snapshots, because they would count towards raft's limit of retained snapshots.
func (s Store) prepareForRaft(keepOnly func(snapshots []string) error, log hclog.Logger) error {
	c, err := s.checkInventory()
	if err != nil {
		return err
	}
	if c.contiguousFrom > max(c.first, 1) {
		log.Info("deleting entries that a snapshot has replaced", "from", c.first, "to", c.contiguousFrom-1)
		if err := s.Log.DeleteRange(c.first, c.contiguousFrom-1); err != nil {
			return explainError(s.path, err)
		}
	}
	if c.newest != nil {
		if err := discardSupersededLog(s.Log, c.newest.Index, c.newest.Term); err != nil {
			return explainError(s.path, err)
		}
	}
	if c.last == 0 && c.listed == 0 {
		if err := s.undoInterruptedBootstrap(); err != nil {
			return explainError(s.path, err)
		}
	}
	return keepOnly(c.readable)
}

// undoInterruptedBootstrap clears term 1 from a store that has no entry and no snapshot. Raft's bootstrap writes that
// term before its first entry, and refuses a store that has a term. No vote is lost, because elections begin at term 2.
func (s Store) undoInterruptedBootstrap() error {
	if term, err := readNumber(s.Stable, termKey); term != 1 {
		return err
	}
	return s.Stable.SetUint64([]byte(termKey), 0)
}

// checkInventory returns the inventory of the store, or an error if the store has lost data or its term.
func (s Store) checkInventory() (inventory, error) {
	c, err := s.readInventory()
	if err != nil {
		return c, err
	}
	if what := c.describeLoss(); what != "" {
		return c, newDamagedError(filepath.Dir(s.path), what)
	}
	if err := checkTerm(s.Stable, c.newestTerm); err != nil {
		return c, newDamagedError(s.path, err)
	}
	return c, nil
}

// describeLoss describes the data that the store has lost, or returns "" if nothing is lost.
func (c inventory) describeLoss() string {
	base := c.snapshotEnd().index
	lost := func(from, to uint64) string {
		return fmt.Sprintf("entries %d to %d are in neither raft.db nor a snapshot that can be read", from, to)
	}
	switch reach := max(base, c.last); {
	case c.last > base && c.contiguousFrom > base+1:
		return lost(base+1, c.contiguousFrom-1)
	case reach < c.recorded:
		return lost(reach+1, c.recorded)
	case reach == 0 && c.listed > 0:
		return fmt.Sprintf("none of its %d snapshots can be read", c.listed)
	}
	return ""
}

// readInventory reads all snapshots and the whole log in order to find damage before raft starts, because raft would
// panic on it.
func (s Store) readInventory() (c inventory, err error) {
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return c, fmt.Errorf("list the snapshots: %w", err)
	}
	c.listed = len(snapshots)
	for _, m := range snapshots { // newest first
		_, source, err := s.Snapshots.Open(m.ID) // Open reads the whole snapshot and verifies its checksum
		if err != nil {
			continue
		}
		if err := source.Close(); err != nil {
			return c, err
		}
		c.readable = append(c.readable, m.ID)
		if c.newest == nil {
			c.newest = m
		}
	}
	if c.first, c.last, err = logBounds(s.Log); err != nil {
		return c, newDamagedError(s.path, err)
	}
	for c.contiguousFrom = c.last + 1; c.contiguousFrom > max(c.first, 1); c.contiguousFrom-- {
		var entry raft.Log
		err := readEntry(s.Log, c.contiguousFrom-1, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			break
		}
		if err != nil {
			return c, newDamagedError(s.path, err)
		}
		c.newestTerm = max(c.newestTerm, entry.Term)
	}
	if c.recorded, err = readNumber(s.Stable, snapshotKey); err != nil {
		return c, newDamagedError(s.path, err)
	}
	return c, nil
}
