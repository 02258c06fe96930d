package store

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"moniker/fsm"
)

// snapshotKey is where raft.db has the last index of the newest snapshot that was ever
// finished. Raft deletes log entries up to there, so if the snapshot is gone, their effect
// is lost on this node.
const snapshotKey = "moniker.snapshot"

// recordedSink is a snapshot that is being written. Close reads it back and records its last
// index in raft.db, before it or raft deletes entries.
type recordedSink struct {
	raft.SnapshotSink
	index, term uint64
	store       *guardedSnapshots
	done        bool // raft calls Close twice
}

// errOutdated keeps raft from taking the end of an older snapshot for the end of its log.
var errOutdated = errors.New("the store has a newer snapshot")

// Close implements io.Closer and finishes the snapshot.
func (s *recordedSink) Close() error {
	if s.done {
		return nil
	}
	if kept, _ := s.store.List(); len(kept) > 0 && kept[0].Index > s.index {
		return errors.Join(errOutdated, s.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	if err := s.readBack(); err != nil {
		return err
	}
	s.done = true
	err := s.store.w.write("record a snapshot", func() error { return s.store.stable.SetUint64([]byte(snapshotKey), s.index) })
	if err != nil {
		return err
	}
	return discardReplaced(s.store.log, s.index, s.term)
}

// readBack ends the node if the store has a snapshot that it cannot open. The next one would make
// raft delete the last good snapshot. The next start deletes the damaged one instead.
func (s *recordedSink) readBack() error {
	_, source, err := s.store.Open(s.ID()) // which reads all of it and checks its checksum
	if err == nil {
		return source.Close()
	}
	s.store.w.halt(fmt.Errorf("the store failed to read a snapshot back: %w", err))
	return err
}

// contents is what a store holds.
type contents struct {
	newest      *raft.SnapshotMeta // the newest readable snapshot; nil if there is none
	readable    []string           // ids of the readable snapshots
	listed      int                // number of snapshots, damaged ones included
	first, last uint64             // indexes of the log; zero if it is empty
	unbroken    uint64             // the log has every entry from here to last
	recorded    uint64             // the value at snapshotKey
}

// prepare makes the store fit for raft to start on, or returns an error that says why it is
// not. Raft starts with the newest snapshot that it can read. It panics if the log does not
// have every entry after that snapshot, and starts as a new node if the store is empty.
//
// prepare deletes entries that a snapshot of the leader has replaced: those below a hole, and
// a whole log if the process died while it installed that snapshot. It also deletes damaged
// snapshots, because raft would count them among those that it keeps.
func (s Store) prepare(keepOnly func(snapshots []string) error, log hclog.Logger) error {
	c, err := s.read()
	if err != nil {
		return err
	}
	if what := c.missing(); what != "" {
		return damaged(filepath.Dir(s.path), what)
	}
	if c.unbroken > max(c.first, 1) {
		log.Info("deleting entries that a snapshot has replaced", "from", c.first, "to", c.unbroken-1)
		if err := s.Log.DeleteRange(c.first, c.unbroken-1); err != nil {
			return explain(s.path, err)
		}
	}
	if c.newest != nil {
		if err := discardReplaced(s.Log, c.newest.Index, c.newest.Term); err != nil {
			return explain(s.path, err)
		}
	}
	return keepOnly(c.readable)
}

// missing describes what the store once had and has lost. It returns "" if nothing is lost.
func (c contents) missing() string {
	var base uint64
	if c.newest != nil {
		base = c.newest.Index
	}
	lost := func(from, to uint64) string {
		return fmt.Sprintf("entries %d to %d are in neither the log nor a snapshot that can be read", from, to)
	}
	switch reach := max(base, c.last); {
	case c.last > base && c.unbroken > base+1:
		return lost(base+1, c.unbroken-1)
	case reach < c.recorded:
		return lost(reach+1, c.recorded)
	case reach == 0 && c.listed > 0:
		return fmt.Sprintf("none of its %d snapshots can be read", c.listed)
	}
	return ""
}

// read reads all snapshots and the whole log, so that damage is found before raft starts.
// Raft reads them too, and panics.
func (s Store) read() (c contents, err error) {
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return c, fmt.Errorf("list the snapshots: %w", err)
	}
	c.listed = len(snapshots)
	for _, m := range snapshots { // the newest first
		_, source, err := s.Snapshots.Open(m.ID) // which reads all of it and checks its checksum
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
	if c.first, c.last, err = ends(s.Log); err != nil {
		return c, damaged(s.path, err)
	}
	for c.unbroken = c.last + 1; c.unbroken > max(c.first, 1); c.unbroken-- {
		var l raft.Log
		index := c.unbroken - 1
		err := s.Log.GetLog(index, &l)
		if errors.Is(err, raft.ErrLogNotFound) {
			break
		}
		if err == nil {
			err = checkEntry(l)
		}
		if err != nil {
			return c, damaged(s.path, fmt.Errorf("entry %d: %w", index, err))
		}
	}
	c.recorded, err = s.Stable.GetUint64([]byte(snapshotKey))
	if err != nil && err.Error() != raftboltdb.ErrKeyNotFound.Error() { // raft's in-memory store has no sentinel for it
		return c, damaged(s.path, err)
	}
	return c, nil
}

// checkEntry returns an error if the state machine cannot decode an entry. An entry of a
// newer version is no damage.
func checkEntry(l raft.Log) error {
	if l.Type != raft.LogCommand {
		return nil
	}
	var newer fsm.UnknownKind
	if _, err := fsm.DecodeEntry(l.Data); err != nil && !errors.As(err, &newer) {
		return err
	}
	return nil
}
