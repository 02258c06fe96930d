package store

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// Salvage returns what can still be read of a store that Open rejects as damaged: its snapshots, and the entries that
// follow the newest snapshot up to the first damage. It does not change raft.db. The result lacks the term, so it
// can only be the source of a new cluster.
func Salvage(dir, owner string) (Store, error) {
	snapshots, err := openSnapshots(dir, hclog.NewNullLogger())
	if err != nil {
		return Store{}, err
	}
	memory := raft.NewInmemStore()
	s := Store{Log: memory, Stable: memory, Snapshots: snapshots}
	c, err := s.readInventory()
	if err != nil {
		return Store{}, err
	}
	return s, memory.StoreLogs(scanEntriesAfter(filepath.Join(dir, fileName), owner, c.snapshotEnd()))
}

// position identifies a log entry.
type position struct{ index, term uint64 }

// scanEntriesAfter returns the intact entries in raft.db that follow a position without a gap.
func scanEntriesAfter(path, owner string, last position) (entries []*raft.Log) {
	found := scanEntries(path, owner, last.index)
	if entry, ok := found[last.index]; ok && entry.Term != last.term {
		return nil // see discardSupersededLog
	}
	for {
		entry, ok := found[last.index+1]
		if !ok || entry.Term < last.term { // an older term comes from a freed leaf
			return entries
		}
		entries = append(entries, &entry)
		last = position{entry.Index, entry.Term}
	}
}

// scanEntries returns the intact entries in all leaves of raft.db from an index on, or none if the file has another
// owner. It does not follow the tree, because a page whose write was lost looks intact, but points to older pages.
//
// A freed leaf may hold an entry that a later leader has replaced, so the highest term wins. That is the wrong entry if
// the replacement is destroyed, or has a lower term as in figure 8 of the Raft paper.
func scanEntries(path, owner string, from uint64) map[uint64]raft.Log {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	found, owners := map[uint64]raft.Log{}, map[string]bool{}
	forEachValue(io.NewSectionReader(f, 0, sizeOrZero(path)), readPageSize(path), func(key, value []byte) {
		if string(key) == ownerKey {
			owners[string(value)] = true
		} else if entry, ok := decodeEntry(key, value); ok && entry.Index >= from && entry.Term > found[entry.Index].Term {
			found[entry.Index] = entry
		}
	})
	if len(owners) > 0 && !owners[owner] { // the owner's page may be the damaged one
		return nil
	}
	return found
}

// readPageSize returns the page size of raft.db. If both meta pages are destroyed, it assumes that this machine has
// created the file.
func readPageSize(path string) int {
	db, err := bbolt.Open(path, 0o600, readOnlyOptions())
	if err != nil {
		return os.Getpagesize()
	}
	defer db.Close()
	return db.Info().PageSize
}

// decodeEntry decodes an entry as raft-boltdb has stored it, and reports whether it is intact.
func decodeEntry(key, value []byte) (entry raft.Log, ok bool) {
	err := codec.NewDecoderBytes(value, &codec.MsgpackHandle{}).Decode(&entry)
	return entry, err == nil && bytes.Equal(key, binary.BigEndian.AppendUint64(nil, entry.Index)) && checkEntry(&entry) == nil
}
