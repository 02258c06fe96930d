package store

import (
	"errors"

	"github.com/hashicorp/raft"
)

// deleteBatchSize is the number of entries deleted per transaction during log compaction. Appends wait for the
// transaction, and a long transaction would look like a stalled disk.
const deleteBatchSize = 1024

// raftLog wraps the log store with two behaviors that raft v1.7.3 lacks. It retains entries back to the oldest
// snapshot, and it synthesizes the entries at the boundary of the newest snapshot.
type raftLog struct {
	raft.LogStore
	snapshots raft.SnapshotStore
	retained  int // how many snapshots are kept
}

// DeleteRange implements raft.LogStore. When raft compacts the log after a snapshot, DeleteRange keeps the entries
// since the oldest snapshot, so that the node can start from any of its snapshots. A range that reaches the end of
// the log is always deleted, because those entries conflict with the leader's.
func (l *raftLog) DeleteRange(from, to uint64) error {
	last, err := l.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	if to < last {
		snapshots, err := l.snapshots.List()
		if err != nil {
			return err
		}
		if len(snapshots) < l.retained {
			return nil
		}
		for _, s := range snapshots {
			to = min(to, s.Index)
		}
		if to < from {
			return nil
		}
		return deleteOldest(l.LogStore, from, to)
	}
	return l.LogStore.DeleteRange(from, to)
}

// GetLog implements raft.LogStore. In two cases it returns an empty placeholder for an entry that is not in the log.
// A follower uses the placeholder only to compare terms with the leader.
//
// If the log begins right after the newest snapshot, GetLog returns a placeholder for the snapshot's last entry, with
// the snapshot's term. A leader whose log conflicts with the following entry checks that term, and would resend the
// snapshot forever if the lookup failed. The placeholder is never sent to another node, because sending it would
// require the preceding entry, which is not in the log.
//
// If the log is empty, GetLog returns a placeholder for the entry after the newest snapshot. Its term is zero, so it
// conflicts with any leader's entry. The conflict is needed because raft still remembers the last index of the
// discarded log, and stores entries below that index only after a conflict. The placeholder is never sent to another
// node, because a leader's log is never empty and package raftguard stops the appends of a deposed leader.
func (l *raftLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry) // never wrapped, because raft compares it with ==
	if !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	first, e := l.FirstIndex()
	if e != nil || (first != 0 && first != index+1) {
		return err
	}
	snapshots, e := l.snapshots.List()
	if e != nil || len(snapshots) == 0 {
		return err
	}
	switch newest := snapshots[0]; {
	case first != 0 && index == newest.Index:
		*entry = raft.Log{Index: index, Term: newest.Term}
	case first == 0 && index == newest.Index+1:
		*entry = raft.Log{Index: index}
	default:
		return err
	}
	return nil
}

// checkedLog halts the node if it reads a damaged entry from the disk. A leader would otherwise send the entry to a
// follower that is catching up, and the damage would stop both nodes.
type checkedLog struct {
	raft.LogStore
	path string
	halt func(error)
}

// GetLog implements raft.LogStore.
func (l *checkedLog) GetLog(index uint64, entry *raft.Log) error {
	err := readEntry(l.LogStore, index, entry)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		l.halt(newDamagedError(l.path, err))
	}
	return err
}

// discardSupersededLog deletes the whole log if it ends before a snapshot's last entry or has a different term at
// that index (Raft paper, figure 13, step 7). Such a snapshot came from the leader and contains every committed entry
// of the log. Raft v1.7.3 would keep the log, which could let uncommitted entries reach other nodes or the archive.
func discardSupersededLog(log raft.LogStore, index, term uint64) error {
	first, last, err := logBounds(log)
	if err != nil || first == 0 || first > index {
		return err
	}
	if last >= index {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil || entry.Term == term {
			return err
		}
	}
	// Delete the entries after the snapshot's index first. If the process then crashes, the entry with the
	// conflicting term is still there, so the next start still detects that the log is superseded.
	if last > index {
		if err := log.DeleteRange(index+1, last); err != nil {
			return err
		}
	}
	return deleteOldest(log, first, min(last, index))
}

// deleteOldest deletes a prefix of the log in batches, oldest first, so that a crash leaves no hole in the log.
func deleteOldest(log raft.LogStore, from, to uint64) error {
	for ; from+deleteBatchSize <= to; from += deleteBatchSize {
		if err := log.DeleteRange(from, from+deleteBatchSize-1); err != nil {
			return err
		}
	}
	return log.DeleteRange(from, to)
}

// logBounds returns the first and the last index of a log, or zeros if it is empty.
func logBounds(log raft.LogStore) (first, last uint64, err error) {
	first, err = log.FirstIndex()
	last, e := log.LastIndex()
	return first, last, errors.Join(err, e)
}
