package store

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// noopFSM is a state machine that accepts every snapshot.
type noopFSM struct{}

func (noopFSM) Apply(*raft.Log) any                 { return nil }
func (noopFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (noopFSM) Restore(r io.ReadCloser) error       { return r.Close() }

// A node may become leader right after installing a snapshot, before it appends any entry. It must not replicate its
// old entries, because they may never have been committed.
func TestInstalledSnapshotReplacesOlderLog(t *testing.T) {
	for _, c := range []struct {
		what        string
		last        uint64 // last log index when a snapshot at index 100 arrives
		first, left uint64
	}{
		{"the log is older", 40, 0, 0},
		{"the snapshot arrives late", 110, 1, 110},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := newTestStore(t).addEntries(1, c.last, 1)
			log, err := f.RaftLog(8, hclog.NewNullLogger())
			f.must(err)
			_, me := raft.NewInmemTransport("me")
			leader, other := raft.NewInmemTransport("leader")
			other.Connect("me", me)
			config := raft.DefaultConfig()
			config.LocalID, config.Logger = "me", hclog.NewNullLogger()
			r, err := raft.NewRaft(config, noopFSM{}, log, f.Stable, f.Snapshots, me)
			f.must(err)
			state := strings.Repeat("state ", 100)
			var resp raft.InstallSnapshotResponse
			f.must(other.InstallSnapshot("me", "me", &raft.InstallSnapshotRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: 3, Addr: other.EncodePeer("leader", leader)}, SnapshotVersion: 1,
				Term: 2, LastLogIndex: 100, LastLogTerm: 1, Size: int64(len(state)),
				Configuration: raft.EncodeConfiguration(raft.Configuration{}), ConfigurationIndex: 1,
			}, &resp, strings.NewReader(state)))
			if !resp.Success {
				t.Error("it was not installed")
			}
			f.must(r.Shutdown().Error())
			f.wantLog(c.first, c.left)
		})
	}
}

// corruptSnapshotStore is a snapshot store in which every Open fails with a checksum error.
type corruptSnapshotStore struct{ raft.SnapshotStore }

func (corruptSnapshotStore) Open(string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	return nil, nil, errors.New("CRC mismatch")
}

// Close must fail for an unreadable snapshot, because raft compacts the log as soon as Close succeeds.
func TestUnreadableNewSnapshotHaltsNode(t *testing.T) {
	log := raft.NewInmemStore()
	s := Store{Log: log, Stable: log, Snapshots: corruptSnapshotStore{raft.NewInmemSnapshotStore()}}
	var halted error
	s.Guard(func(err error) { halted = err }, func(time.Duration) {})
	sink, err := s.Snapshots.Create(1, 100, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = sink.Close()
	if recorded, _ := log.GetUint64([]byte(snapshotKey)); err == nil || halted == nil || recorded != 0 {
		t.Errorf("Close returns %v, the node ends with %v, and the store relies on a snapshot up to %d", err, halted, recorded)
	}
}

func TestOutdatedSnapshotIsRejected(t *testing.T) {
	f := newTestStore(t)
	f.Guard(func(err error) { t.Error(err) }, func(time.Duration) {})
	create := func(index uint64) raft.SnapshotSink {
		sink, err := f.Snapshots.Create(1, index, 1, raft.Configuration{}, 1, nil)
		f.must(err)
		return sink
	}
	older := create(18)
	f.must(create(32).Close())
	err := older.Close()
	kept, _ := f.Snapshots.List()
	if recorded, _ := f.Stable.GetUint64([]byte(snapshotKey)); !errors.Is(err, errSnapshotOutdated) || len(kept) != 1 || recorded != 32 {
		t.Errorf("Close returns %v, and the store has %d snapshots and relies on one up to %d", err, len(kept), recorded)
	}
}

// Closing the sink of a leader's snapshot must delete the log that the snapshot supersedes. Otherwise the archive
// could backfill from stale log entries as soon as raft has restored the state.
func TestClosingSnapshotSinkDiscardsSupersededLog(t *testing.T) {
	for _, last := range []uint64{99, 100, 103} {
		f := newTestStore(t)
		log, err := f.RaftLog(16, hclog.NewNullLogger())
		f.must(err)
		for index := uint64(95); index <= last; index++ {
			f.must(log.StoreLog(&raft.Log{Index: index, Term: 1}))
		}
		f.addSnapshot(100, 2).wantLog(0, 0)
		for index := uint64(95); index <= last; index++ {
			var entry raft.Log
			if log.GetLog(index, &entry) == nil && entry.Term == 1 {
				t.Errorf("raft still reads entry %d of a log that ended at %d", index, last)
			}
		}
	}
}

var errCrashed = errors.New("the process has died")

// crashingLog simulates a crash by failing DeleteRange after a set number of calls.
type crashingLog struct {
	raft.LogStore
	left int
}

func (l *crashingLog) DeleteRange(from, to uint64) error {
	if l.left == 0 {
		return errCrashed
	}
	l.left--
	return l.LogStore.DeleteRange(from, to)
}

func TestLogDeletionInterruptedByCrashFinishesOnRestart(t *testing.T) {
	const end = deleteBatchSize + 100
	var entries []*raft.Log
	for index := uint64(1); index <= end+deleteBatchSize; index++ {
		entries = append(entries, &raft.Log{Index: index, Term: 1, Type: raft.LogNoop})
	}
	for deletions := range 3 {
		f := newTestStore(t)
		f.must(f.Log.StoreLogs(entries))
		f.addSnapshotKeepingLog(end, 2)
		if err := discardSupersededLog(&crashingLog{f.Log, deletions}, end, 2); !errors.Is(err, errCrashed) {
			t.Fatalf("after %d deletions: %v", deletions, err)
		}
		f.must(f.Close())
		f.must(f.open(false))
		f.wantLog(0, 0)
	}
}
