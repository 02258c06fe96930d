package store

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// Salvage returns what can still be read of a store that Open rejects as damaged: its snapshots, and the entries that
// follow the newest snapshot up to the first damage. It does not change raft.db. The result lacks the term and the
// vote, so it can only be the source of a new cluster.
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
	var newest raft.SnapshotMeta
	if c.newest != nil {
		newest = *c.newest
	}
	return s, memory.StoreLogs(readableEntries(filepath.Join(dir, "raft.db"), owner, newest))
}

// readableEntries returns the intact entries of raft.db that continue a snapshot without a gap. It reads only the pages
// that lead to them.
func readableEntries(path, owner string, snapshot raft.SnapshotMeta) []*raft.Log {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second}) // reads only the meta pages
	if err != nil {
		return nil
	}
	defer db.Close()
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	return damagedLog(readTrees(f, db.Info().PageSize)).entriesAfter(snapshot, owner)
}

// damagedLog reads what raft-boltdb has stored in the trees of a file, newest first. Every write replaces the pages at
// the top of the tree. If one of those is damaged, the tree of the write before still leads to all older entries. bbolt
// itself cannot be made to read that tree.
type damagedLog []*pageTree

// get looks a key up in the newest tree that is not damaged on the way to it. It returns nil if there is no value.
func (l damagedLog) get(bucket string, key []byte) []byte {
	for _, tree := range l {
		if value, err := tree.get(bucket, key); err == nil {
			return value
		}
	}
	return nil
}

// GetLog reads one entry.
func (l damagedLog) GetLog(index uint64, entry *raft.Log) error {
	value := l.get(logBucket, binary.BigEndian.AppendUint64(nil, index))
	if value == nil {
		return raft.ErrLogNotFound
	}
	return codec.NewDecoderBytes(value, &codec.MsgpackHandle{}).Decode(entry)
}

func (l damagedLog) entriesAfter(snapshot raft.SnapshotMeta, owner string) (entries []*raft.Log) {
	if string(l.get(stableBucket, []byte(ownerKey))) != owner {
		return nil
	}
	var last raft.Log
	if readEntry(l, snapshot.Index, &last) == nil && last.Term != snapshot.Term {
		return nil // see discardSupersededLog
	}
	for index := snapshot.Index + 1; ; index++ {
		entry := new(raft.Log)
		if readEntry(l, index, entry) != nil {
			return entries
		}
		entries = append(entries, entry)
	}
}
