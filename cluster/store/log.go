package store

import (
	"errors"

	"github.com/hashicorp/raft"
)

// deletedAtOnce is how many entries are deleted in one transaction when the log is shortened.
// Appends wait for the transaction, and a long one looks like a disk that hangs.
const deletedAtOnce = 1024

// raftLog is the log as raft uses it. It adds what raft v1.7.3 leaves to its stores: the
// log has no holes, and reaches back to the oldest snapshot. See prepare.
type raftLog struct {
	raft.LogStore
	snapshots raft.SnapshotStore
	retained  int // how many snapshots are kept
}

// StoreLog implements raft.LogStore.
func (l *raftLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. After a node has installed the leader's snapshot, its
// next entry follows that snapshot, and its old log may end long before. StoreLogs then
// deletes the old log: a log with a hole cannot be read at the next start, and some of the
// old entries may never have been committed.
func (l *raftLog) StoreLogs(entries []*raft.Log) error {
	last, err := l.LastIndex()
	if err != nil {
		return err
	}
	if last > 0 && len(entries) > 0 && entries[0].Index > last+1 {
		first, err := l.FirstIndex()
		if err != nil {
			return err
		}
		if err := l.deleteOldest(first, last); err != nil {
			return err
		}
	}
	return l.LogStore.StoreLogs(entries)
}

// DeleteRange implements raft.LogStore. When raft shortens the log after a snapshot,
// DeleteRange keeps the entries since the oldest snapshot, so that the node can start from
// any snapshot that it has. Entries at the end of the log conflict with the leader's and
// are always deleted.
func (l *raftLog) DeleteRange(from, to uint64) error {
	last, err := l.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	if to < last {
		kept, err := l.snapshots.List()
		if err != nil {
			return err
		}
		if len(kept) < l.retained {
			return nil
		}
		for _, s := range kept {
			to = min(to, s.Index)
		}
		if to < from {
			return nil
		}
		return l.deleteOldest(from, to)
	}
	if l.IsMonotonic() {
		return l.deleteOldest(from, to)
	}
	return l.LogStore.DeleteRange(from, to)
}

// deleteOldest deletes entries that a snapshot has replaced, the oldest first. If the process
// dies meanwhile, the log still has no hole.
func (l *raftLog) deleteOldest(from, to uint64) error {
	for ; from+deletedAtOnce <= to; from += deletedAtOnce {
		if err := l.LogStore.DeleteRange(from, from+deletedAtOnce-1); err != nil {
			return err
		}
	}
	return l.LogStore.DeleteRange(from, to)
}

// IsMonotonic implements raft.MonotonicLogStore. Raft calls it after it has installed the
// leader's snapshot, and deletes the whole log if it returns true. It returns true if the log
// ends before that snapshot: the old entries may never have been committed, and if this node
// leads before it appends another entry, raft would send them to others. It returns false for
// a log that continues after the snapshot, because those entries may have been acknowledged.
func (l *raftLog) IsMonotonic() bool {
	last, err := l.LastIndex()
	if err != nil {
		return false
	}
	kept, err := l.snapshots.List()
	return err == nil && len(kept) > 0 && last < kept[0].Index
}

// GetLog implements raft.LogStore. If the log begins right after the newest snapshot, GetLog
// answers for the snapshot's last entry with its index and term, without data. A follower
// compares them with the leader's when the first entry of its log conflicts. Without them
// the leader would send it a snapshot again and again. The entry without data is never sent
// to another node, because the entry before it is not in the log either.
func (l *raftLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	if !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	if first, e := l.FirstIndex(); e != nil || first != index+1 {
		return err // not wrapped, because raft compares it with ==
	}
	if kept, e := l.snapshots.List(); e == nil && len(kept) > 0 && kept[0].Index == index {
		*entry = raft.Log{Index: index, Term: kept[0].Term}
		return nil
	}
	return err
}

// ends returns the first and the last index of a log, or zeros if it is empty.
func ends(log raft.LogStore) (first, last uint64, err error) {
	first, err = log.FirstIndex()
	last, e := log.LastIndex()
	return first, last, errors.Join(err, e)
}
