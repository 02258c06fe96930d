package replica

import (
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

// growLog applies entries that total the given number of MiB, and reports whether a snapshot is due.
func (s *testMachine) growLog(mib int) bool {
	for range mib {
		s.machine.ApplyBatch([]*raft.Log{s.NextEntry(raft.LogConfiguration, make([]byte, 1<<20-entryCost))})
	}
	return s.machine.isSnapshotDue()
}

func TestSnapshotIsDueWhenLogExceedsLastSnapshotSize(t *testing.T) {
	n := newTestMachine(t)
	if n.growLog(0) || !n.growLog(1) {
		t.Error("the first snapshot is not due at 1 MiB")
	}
	im, err := n.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	n.growLog(1) // the log grows while the snapshot is being written
	var s fakeSnapshotSink
	if err := im.Persist(&s); err != nil {
		t.Fatal(err)
	}
	if n.growLog(0) || !n.growLog(1) {
		t.Error("the next one is not due 1 MiB after the first was taken")
	}

	n.machine.growth.recordSnapshot(n.machine.growth.length, 40<<20)
	if n.growLog(40) || !n.growLog(1) {
		t.Error("after a snapshot of 40 MiB the next one is not due at 40 MiB")
	}
	if err := n.machine.Restore(io.NopCloser(&s.Buffer)); err != nil {
		t.Fatal(err)
	}
	if n.growLog(1) || !n.growLog(1) {
		t.Error("after a small snapshot was installed the next one is not due at 1 MiB")
	}
}

// Even empty entries count toward the next snapshot, because they take time to replay.
func TestSnapshotIsDueAfterManySmallEntries(t *testing.T) {
	n := newTestMachine(t)
	for range minLogBytes / entryCost {
		n.machine.ApplyBatch([]*raft.Log{n.NextEntry(raft.LogConfiguration, nil)})
	}
	if !n.machine.isSnapshotDue() {
		t.Error("no snapshot is due")
	}
}

// A node that stops does not finish a snapshot.
func TestStoppingNodeWritesNoSnapshot(t *testing.T) {
	n := newTestMachine(t)
	im, err := n.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	n.machine.env.Leaving.Set()
	var s fakeSnapshotSink
	if err := im.Persist(&s); err == nil || !s.cancelled || s.Len() > 0 {
		t.Errorf("%d bytes are written, cancelled %v: %v", s.Len(), s.cancelled, err)
	}
}
