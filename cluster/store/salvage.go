package store

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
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

// readableEntries returns the intact entries of raft.db that continue a snapshot without a gap.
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
	trees := readTrees(f, db.Info().PageSize)
	hasOtherOwner := func(t *pageTree) bool {
		have, _ := t.get(stableBucket, []byte(ownerKey)) // its page may be the damaged one
		return have != nil && string(have) != owner
	}
	if len(trees) == 0 || slices.ContainsFunc(trees, hasOtherOwner) {
		return nil
	}
	return newDamagedLog(trees[0], snapshot.Index).entriesAfter(snapshot)
}

// damagedLog reads the entries that raft-boltdb has stored in a file with damaged pages. bbolt itself cannot reach the
// intact leaves below a damaged branch.
type damagedLog struct {
	tree *pageTree
	// found has the entries of all leaves, by index. It is used only where the tree is damaged, because a freed leaf may
	// hold an entry that a later leader has replaced. Of several entries, it has the one of the highest term.
	// That is a replaced entry only if the damage has destroyed its replacement.
	found map[uint64]raft.Log
}

// newDamagedLog scans a file for the entries from an index on.
func newDamagedLog(tree *pageTree, from uint64) damagedLog {
	found := map[uint64]raft.Log{}
	tree.forEachLeafValue(func(key, value []byte) {
		var entry raft.Log
		intact := decodeEntry(value, &entry) == nil && bytes.Equal(key, entryKey(entry.Index)) && checkEntry(entry) == nil
		if intact && entry.Index >= from && entry.Term > found[entry.Index].Term {
			found[entry.Index] = entry
		}
	})
	return damagedLog{tree, found}
}

func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

func decodeEntry(value []byte, entry *raft.Log) error {
	return codec.NewDecoderBytes(value, &codec.MsgpackHandle{}).Decode(entry)
}

// GetLog reads one entry.
func (l damagedLog) GetLog(index uint64, entry *raft.Log) error {
	value, damage := l.tree.get(logBucket, entryKey(index))
	if value != nil {
		return decodeEntry(value, entry)
	}
	found, ok := l.found[index]
	if damage == nil || !ok {
		return raft.ErrLogNotFound
	}
	*entry = found
	return nil
}

func (l damagedLog) entriesAfter(snapshot raft.SnapshotMeta) (entries []*raft.Log) {
	var last raft.Log
	if l.GetLog(snapshot.Index, &last) == nil && last.Index == snapshot.Index && last.Term != snapshot.Term {
		return nil // see discardSupersededLog
	}
	for index, term := snapshot.Index+1, snapshot.Term; ; index++ {
		entry := new(raft.Log)
		if readEntry(l, index, entry) != nil || entry.Term < term { // an older term comes from a freed leaf
			return entries
		}
		entries, term = append(entries, entry), entry.Term
	}
}
