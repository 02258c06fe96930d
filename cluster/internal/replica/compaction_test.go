package replica

import (
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

// grow applies entries of this many MiB together, and reports whether a snapshot is due.
func (s *testMachine) grow(mib int) bool {
	for range mib {
		s.machine.ApplyBatch([]*raft.Log{s.Next(raft.LogConfiguration, make([]byte, 1<<20-entryCost))})
	}
	return s.machine.isSnapshotDue()
}

func TestSnapshotIsDueWhenTheLogHasOutgrownTheLast(t *testing.T) {
	n := newTestMachine(t)
	if n.grow(0) || !n.grow(1) {
		t.Error("the first snapshot is not due at 1 MiB")
	}
	im, err := n.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	n.grow(1) // while it is written
	var s sink
	if err := im.Persist(&s); err != nil {
		t.Fatal(err)
	}
	if n.grow(0) || !n.grow(1) {
		t.Error("the next one is not due 1 MiB after the first was taken")
	}

	n.machine.growth.snapshotAt(n.machine.growth.length, 40<<20)
	if n.grow(40) || !n.grow(1) {
		t.Error("after a snapshot of 40 MiB the next one is not due at 40 MiB")
	}
	if err := n.machine.Restore(io.NopCloser(&s.Buffer)); err != nil {
		t.Fatal(err)
	}
	if n.grow(1) || !n.grow(1) {
		t.Error("after a small snapshot was installed the next one is not due at 1 MiB")
	}
}

// Small entries take time as well when they are applied again.
func TestSnapshotIsDueAfterManySmallEntries(t *testing.T) {
	n := newTestMachine(t)
	for range minLog / entryCost {
		n.machine.ApplyBatch([]*raft.Log{n.Next(raft.LogConfiguration, nil)})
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
	var s sink
	if err := im.Persist(&s); err == nil || !s.cancelled || s.Len() > 0 {
		t.Errorf("%d bytes are written, cancelled %v: %v", s.Len(), s.cancelled, err)
	}
}
