package store

import (
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestLowSpaceThresholdsTriggerInSameOrderOnAnyDiskSize(t *testing.T) {
	type stage struct{ low, noBackups, noUploads, full, noArchive bool }
	want := []stage{{}, {low: true, noBackups: true}, {true, true, true, false, false}, {true, true, true, true, false}, {true, true, true, true, true}}
	for _, size := range []int64{64 << 20, 1e9, 5e9, 250e9, 16e12} {
		var got []stage
		for s := (Space{Size: size, Free: min(size, 3e9), Copies: 10e6}); s.Free > s.Copies; s.Free -= 1e6 {
			got = append(got, stage{s.IsLow(), s.Free < s.LeftByBackups(), s.Free < s.LeftByUploads(), s.IsFull(), s.ForArchive() == 0})
		}
		got = slices.Compact(got)
		if !slices.Equal(got, want) {
			t.Errorf("%d bytes: %+v", size, got)
		}
	}
}

func TestUnknownDiskSizeImposesNoLimits(t *testing.T) {
	var s Space
	if s.IsLow() || s.IsFull() || s.LeftByBackups() != 0 || s.LeftByUploads() != 0 || s.ForArchive() != -1 {
		t.Error("the zero value is short of space")
	}
}

func TestSpaceIsReservedForOneLogCopyAndTwoSnapshots(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, "c/n", true, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = sink.Write(make([]byte, 1000))
	if err := errors.Join(err, sink.Close()); err != nil {
		t.Fatal(err)
	}
	if got, want := Copies(dir), s.Size()+2000; got != want {
		t.Errorf("%d bytes, want %d", got, want)
	}
}
