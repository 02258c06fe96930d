package store

import (
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

// raftLog returns the store's log in the wrapper that raft uses.
func (s *testStore) raftLog() *raftLog { return &raftLog{s.Log, s.Snapshots, s.retained} }

func (s *testStore) wantLog(first, last uint64) {
	s.t.Helper()
	if from, to, err := logBounds(s.Log); err != nil || from != first || to != last {
		s.t.Errorf("the log goes from %d to %d, %v; want %d to %d", from, to, err, first, last)
	}
}

// Raft compacts the log up to the newest snapshot. If that snapshot is damaged, the node can start from the older
// snapshot only if the log still has all entries since then.
func TestCompactionKeepsEntriesSinceOldestSnapshot(t *testing.T) {
	f := newTestStore(t, 50).addEntries(1, 200, 1)
	log := f.raftLog()
	f.must(log.DeleteRange(1, 50))
	f.wantLog(1, 200) // with only one snapshot, the whole log is the fallback
	f.addSnapshot(100, 1)
	f.must(log.DeleteRange(1, 100))
	f.wantLog(51, 200)
	f.must(log.DeleteRange(51, 100))
	f.wantLog(51, 200)
	f.addSnapshot(150, 1)
	f.must(log.DeleteRange(51, 150))
	f.wantLog(101, 200)
	f.must(log.DeleteRange(180, 200)) // these entries conflict with the leader's
	f.wantLog(101, 179)
	f.must(log.DeleteRange(101, 179))
	f.wantLog(0, 0)
}

func TestLogStaysContiguousAfterInstalledSnapshot(t *testing.T) {
	f := newTestStore(t).addEntries(1, 40, 1).addSnapshot(100, 2)
	log := f.raftLog()
	f.wantLog(0, 0)
	f.must(log.StoreLog(&raft.Log{Index: 101, Term: 2}))
	f.wantLog(101, 101)
	f.must(log.StoreLogs([]*raft.Log{{Index: 102, Term: 2}, {Index: 103, Term: 2}}))
	f.wantLog(101, 103)
}

// The first entry after an installed snapshot may conflict with the next leader's log. That leader then checks the
// term of the preceding entry, which exists only in the snapshot.
func TestGetLogReturnsTermOfLastSnapshotEntry(t *testing.T) {
	f := newTestStore(t, 50, 100).addEntries(101, 110, 2)
	log := f.raftLog()
	var l raft.Log
	if err := log.GetLog(100, &l); err != nil || l.Index != 100 || l.Term != 1 {
		t.Errorf("GetLog(100) = %+v, %v, want index 100 in term 1", l, err)
	}
	if err := checkEntry(&l); err == nil {
		t.Error("if it were ever applied nobody would notice")
	}
	for _, index := range []uint64{50, 99, 111} {
		if err := log.GetLog(index, &l); err != raft.ErrLogNotFound { // not wrapped, because raft compares it with ==
			t.Errorf("entry %d: %v", index, err)
		}
	}
	f.addEntries(90, 98, 1) // the log no longer begins right after the snapshot
	if err := log.GetLog(100, &l); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("GetLog(100) = %+v, %v, want ErrLogNotFound", l, err)
	}
}

// deletionRecorder records the size of each range passed to DeleteRange.
type deletionRecorder struct {
	raft.LogStore
	sizes []uint64
}

func (d *deletionRecorder) DeleteRange(from, to uint64) error {
	d.sizes = append(d.sizes, to-from+1)
	return d.LogStore.DeleteRange(from, to)
}

// Appends are blocked while bbolt deletes entries. Deleting 200,000 entries in one transaction would exceed the
// watchdog's timeout.
func TestLogEntriesAreDeletedInSmallBatches(t *testing.T) {
	for _, c := range []struct {
		what   string
		last   uint64 // last log index; the snapshots end at 2995 and 2996
		delete func(*raftLog) error
		left   uint64 // expected first log index after the deletion
	}{
		{"after a snapshot", 3000, func(l *raftLog) error { return l.DeleteRange(1, 2996) }, 2996},
		{"at the leader's snapshot", 2990, func(l *raftLog) error { return discardSupersededLog(l.LogStore, 2996, 1) }, 0},
		{"at one that conflicts", 3000, func(l *raftLog) error { return discardSupersededLog(l.LogStore, 2996, 2) }, 0},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := newTestStore(t).addEntries(1, 10, 1).addEntries(2980, c.last, 1).addSnapshotKeepingLog(2995, 1).addSnapshotKeepingLog(2996, 1)
			log := f.raftLog()
			d := &deletionRecorder{LogStore: log.LogStore}
			log.LogStore = d
			f.must(c.delete(log))
			if first, err := log.FirstIndex(); err != nil || first != c.left {
				t.Errorf("the log begins at %d, %v; want %d", first, err, c.left)
			}
			if c.left == 0 {
				f.must(log.DeleteRange(0, 1<<40)) // raft may not know yet that the log is empty
			}
			if len(d.sizes) < 2 || slices.Max(d.sizes) > deleteBatchSize {
				t.Errorf("it deleted %d entries at once", d.sizes)
			}
		})
	}
}
