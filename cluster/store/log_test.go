package store

import (
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

// raftLog returns the log as raft gets it.
func (f *folder) raftLog() *raftLog { return &raftLog{f.Log, f.Snapshots, f.retained} }

func (f *folder) wantLog(first, last uint64) {
	f.t.Helper()
	if from, to, err := ends(f.Log); err != nil || from != first || to != last {
		f.t.Errorf("the log goes from %d to %d, %v; want %d to %d", from, to, err, first, last)
	}
}

// Raft shortens the log up to the newest snapshot. If that snapshot is damaged, the node
// can start from the older one only if the log still reaches back to it.
func TestLogReachesBackToTheOldestSnapshot(t *testing.T) {
	f := newFolder(t, 50).log(1, 200, 1)
	log := f.raftLog()
	f.must(log.DeleteRange(1, 50))
	f.wantLog(1, 200) // there is no older snapshot, so only the whole log can replace this one
	f.snapshot(100, 1)
	f.must(log.DeleteRange(1, 100))
	f.wantLog(51, 200)
	f.must(log.DeleteRange(51, 100))
	f.wantLog(51, 200)
	f.snapshot(150, 1)
	f.must(log.DeleteRange(51, 150))
	f.wantLog(101, 200)
	f.must(log.DeleteRange(180, 200)) // these entries conflict with the leader's
	f.wantLog(101, 179)
	f.must(log.DeleteRange(101, 179))
	f.wantLog(0, 0)
}

func TestLogNeverHasAHole(t *testing.T) {
	f := newFolder(t).log(1, 40, 1).snapshot(100, 2)
	log := f.raftLog()
	f.wantLog(0, 0)
	f.must(log.StoreLog(&raft.Log{Index: 101, Term: 2}))
	f.wantLog(101, 101)
	f.must(log.StoreLogs([]*raft.Log{{Index: 102, Term: 2}, {Index: 103, Term: 2}}))
	f.wantLog(101, 103)
}

// The first entry after the leader's snapshot may conflict with those of the next leader.
// That leader then asks for the term of the entry before, which is the snapshot's last.
func TestTermOfTheSnapshotsLastEntryIsKnown(t *testing.T) {
	f := newFolder(t, 50, 100).log(101, 110, 2)
	log := f.raftLog()
	var l raft.Log
	if err := log.GetLog(100, &l); err != nil || l.Index != 100 || l.Term != 1 {
		t.Errorf("%+v, %v", l, err)
	}
	if err := checkEntry(l); err == nil {
		t.Error("if it were ever applied nobody would notice")
	}
	for _, index := range []uint64{50, 99, 111} {
		if err := log.GetLog(index, &l); err != raft.ErrLogNotFound { // not wrapped, because raft compares it with ==
			t.Errorf("entry %d: %v", index, err)
		}
	}
	f.log(90, 98, 1) // the log no longer begins right after the snapshot
	if err := log.GetLog(100, &l); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("%+v, %v", l, err)
	}
}

// deletions counts the entries of each deletion.
type deletions struct {
	raft.LogStore
	sizes []uint64
}

func (d *deletions) DeleteRange(from, to uint64) error {
	d.sizes = append(d.sizes, to-from+1)
	return d.LogStore.DeleteRange(from, to)
}

// Nothing can be appended while bbolt deletes entries. 200,000 at once take longer than the
// watchdog allows.
func TestAppendsWaitOnlyForAFewDeletions(t *testing.T) {
	for _, c := range []struct {
		what   string
		last   uint64 // of the log; the snapshots end at 2995 and 2996
		delete func(*raftLog) error
		left   uint64 // first index afterwards
	}{
		{"after a snapshot", 3000, func(l *raftLog) error { return l.DeleteRange(1, 2996) }, 2996},
		{"at the leader's snapshot", 2990, func(l *raftLog) error { return discardReplaced(l.LogStore, 2996, 1) }, 0},
		{"at one that conflicts", 3000, func(l *raftLog) error { return discardReplaced(l.LogStore, 2996, 2) }, 0},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := newFolder(t).log(1, 10, 1).log(2980, c.last, 1).interrupted(2995, 1).interrupted(2996, 1)
			log := f.raftLog()
			d := &deletions{LogStore: log.LogStore}
			log.LogStore = d
			f.must(c.delete(log))
			if first, err := log.FirstIndex(); err != nil || first != c.left {
				t.Errorf("the log begins at %d, %v; want %d", first, err, c.left)
			}
			if c.left == 0 {
				f.must(log.DeleteRange(0, 1<<40)) // raft may not know yet that the log is empty
			}
			if len(d.sizes) < 2 || slices.Max(d.sizes) > deletedAtOnce {
				t.Errorf("it deleted %d entries at once", d.sizes)
			}
		})
	}
}
