package store

import (
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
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

// readableEntries returns the intact entries of raft.db that continue a snapshot without a gap. It returns none if the
// pages of the file are damaged.
func readableEntries(path, owner string, snapshot raft.SnapshotMeta) (entries []*raft.Log) {
	defer func() { _ = recover() }() // bbolt panics on damage that validateBoltFile does not find
	if validateBoltFile(path, map[string]bool{}) != nil {
		return nil
	}
	log, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: time.Second}})
	if err != nil {
		return nil
	}
	defer log.Close()
	if have, _ := log.Get([]byte(ownerKey)); string(have) != owner {
		return nil
	}
	var last raft.Log
	if log.GetLog(snapshot.Index, &last) == nil && last.Term != snapshot.Term {
		return nil // see discardSupersededLog
	}
	for index := snapshot.Index + 1; ; index++ {
		entry := new(raft.Log)
		if readEntry(log, index, entry) != nil {
			return entries
		}
		entries = append(entries, entry)
	}
}
