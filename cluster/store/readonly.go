package store

import (
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// OpenReadOnly opens the store of a stopped node as the source of a new cluster. It rejects what Open rejects, but
// repairs and deletes nothing. The log of the result is a copy in memory.
//
// A torn commit can leave a file that looks like an intact older log. OpenReadOnly therefore also searches all pages for
// entries that continue the log within its last term. Such an entry is the true successor, because the leader of a term
// never changes its entries.
func OpenReadOnly(dir, owner string) (s Store, err error) {
	path := filepath.Join(dir, fileName)
	if _, _, err := checkFile(path, owner, false); err != nil {
		return Store{}, err
	}
	snapshots, err := openSnapshots(dir, hclog.NewNullLogger())
	if err != nil {
		return Store{}, err
	}
	defer closeAfterFailure(path, &s, &err)
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: readOnlyOptions()})
	if err != nil {
		return Store{}, explainError(path, err)
	}
	s = Store{Log: bolt, Stable: bolt, Snapshots: snapshots, Closer: bolt, path: path}
	c, err := s.checkInventory()
	if err != nil {
		return s, err
	}
	if s.Log, err = copyLog(bolt, c); err != nil {
		return s, err
	}
	last, err := lastPosition(s.Log, c)
	if err != nil {
		return s, err
	}
	inLaterTerm := func(entry *raft.Log) bool { return entry.Term > last.term }
	return s, s.Log.StoreLogs(slices.DeleteFunc(scanEntriesAfter(path, owner, last), inLaterTerm))
}

// copyLog returns a log in memory with the entries that prepareForRaft would keep.
func copyLog(log raft.LogStore, c inventory) (raft.LogStore, error) {
	memory := raft.NewInmemStore()
	for index := c.contiguousFrom; index <= c.last; index++ {
		entry := new(raft.Log)
		if err := log.GetLog(index, entry); err != nil {
			return nil, err
		}
		if err := memory.StoreLog(entry); err != nil {
			return nil, err
		}
	}
	snapshot := c.snapshotEnd()
	return memory, discardSupersededLog(memory, snapshot.index, snapshot.term)
}

// lastPosition returns the position of the last entry in the log, or of the newest snapshot if the log is empty.
func lastPosition(log raft.LogStore, c inventory) (position, error) {
	index, err := log.LastIndex()
	if err != nil || index == 0 {
		return c.snapshotEnd(), err
	}
	var entry raft.Log
	err = log.GetLog(index, &entry)
	return position{entry.Index, entry.Term}, err
}
