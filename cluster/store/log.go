package store

import (
	"errors"

	"github.com/hashicorp/raft"
)

// deletedAtOnce is how many entries are deleted in one transaction when the log is shortened.
// Appends wait for the transaction, and a long one looks like a disk that hangs.
const deletedAtOnce = 1024

// raftLog is the log as raft uses it. It adds what raft v1.7.3 leaves to its stores: the
// log reaches back to the oldest snapshot, and answers for entries next to the newest.
type raftLog struct {
	raft.LogStore
	snapshots raft.SnapshotStore
	retained  int // how many snapshots are kept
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
		return deleteOldest(l.LogStore, from, to)
	}
	return l.LogStore.DeleteRange(from, to)
}

// GetLog implements raft.LogStore. It answers for two entries that the log lacks, without data.
// A follower only compares their terms with the leader's.
//
// If the log begins right after the newest snapshot, the snapshot's last entry has its term.
// Without it, a leader whose next entry conflicts would send a snapshot again and again. It is
// never sent to another node, because the entry before it is not in the log either.
//
// If the log is empty, the entry after that snapshot has term zero, which conflicts with every
// leader's. Raft remembers where a discarded log ended, and appends below there only after a
// conflict. It is never sent either: a leader's log is not empty, and package raftguard stops the
// appends of a deposed one.
func (l *raftLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry) // never wrapped, because raft compares it with ==
	if !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	first, e := l.FirstIndex()
	if e != nil || (first != 0 && first != index+1) {
		return err
	}
	kept, e := l.snapshots.List()
	if e != nil || len(kept) == 0 {
		return err
	}
	switch newest := kept[0]; {
	case first != 0 && index == newest.Index:
		*entry = raft.Log{Index: index, Term: newest.Term}
	case first == 0 && index == newest.Index+1:
		*entry = raft.Log{Index: index}
	default:
		return err
	}
	return nil
}

// discardReplaced deletes the whole log if it ends before the last entry of a snapshot, or has
// another term there (Raft paper, figure 13, step 7). The snapshot is then the leader's, and has
// all that was committed of this log. Raft v1.7.3 keeps such a log, so that entries which were
// never committed could reach other nodes, or the archive.
func discardReplaced(log raft.LogStore, index, term uint64) error {
	first, last, err := ends(log)
	if err != nil || first == 0 || first > index {
		return err
	}
	if last >= index {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil || entry.Term == term {
			return err
		}
	}
	// The end goes first. If the process dies meanwhile, the next start can still tell that the
	// rest is replaced.
	if last > index {
		if err := log.DeleteRange(index+1, last); err != nil {
			return err
		}
	}
	return deleteOldest(log, first, min(last, index))
}

// deleteOldest deletes entries that a snapshot has replaced, the oldest first. If the process
// dies meanwhile, the log still has no hole.
func deleteOldest(log raft.LogStore, from, to uint64) error {
	for ; from+deletedAtOnce <= to; from += deletedAtOnce {
		if err := log.DeleteRange(from, from+deletedAtOnce-1); err != nil {
			return err
		}
	}
	return log.DeleteRange(from, to)
}

// ends returns the first and the last index of a log, or zeros if it is empty.
func ends(log raft.LogStore) (first, last uint64, err error) {
	first, err = log.FirstIndex()
	last, e := log.LastIndex()
	return first, last, errors.Join(err, e)
}
