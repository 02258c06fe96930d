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

// anyState is a state machine that accepts every snapshot.
type anyState struct{}

func (anyState) Apply(*raft.Log) any                 { return nil }
func (anyState) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (anyState) Restore(r io.ReadCloser) error       { return r.Close() }

// A node may lead before it has appended an entry after the leader's snapshot. It must not
// send its old entries to others then, because they may never have been committed.
func TestInstalledSnapshotReplacesAnOlderLog(t *testing.T) {
	for _, c := range []struct {
		what        string
		last        uint64 // of the log when a snapshot that ends at entry 100 arrives
		first, left uint64
	}{
		{"the log is older", 40, 0, 0},
		{"the snapshot arrives late", 110, 1, 110},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := newFolder(t).log(1, c.last, 1)
			log, err := f.RaftLog(8, hclog.NewNullLogger())
			f.must(err)
			_, me := raft.NewInmemTransport("me")
			leader, other := raft.NewInmemTransport("leader")
			other.Connect("me", me)
			config := raft.DefaultConfig()
			config.LocalID, config.Logger = "me", hclog.NewNullLogger()
			r, err := raft.NewRaft(config, anyState{}, log, f.Stable, f.Snapshots, me)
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

// unreadable is a snapshot store on a disk that returns other bytes than it was given.
type unreadable struct{ raft.SnapshotStore }

func (unreadable) Open(string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	return nil, nil, errors.New("CRC mismatch")
}

// Raft shortens the log only after Close has succeeded.
func TestSnapshotThatCannotBeReadBackEndsTheNode(t *testing.T) {
	log := raft.NewInmemStore()
	s := Store{Log: log, Stable: log, Snapshots: unreadable{raft.NewInmemSnapshotStore()}}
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

func TestSnapshotOlderThanTheNewestIsRefused(t *testing.T) {
	f := newFolder(t)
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
	if recorded, _ := f.Stable.GetUint64([]byte(snapshotKey)); !errors.Is(err, errOutdated) || len(kept) != 1 || recorded != 32 {
		t.Errorf("Close returns %v, and the store has %d snapshots and relies on one up to %d", err, len(kept), recorded)
	}
}

// Raft restores the state after Close, and the archive then replays what the log has of its gap.
func TestReplacedLogIsGoneWhenTheSnapshotIsClosed(t *testing.T) {
	for _, last := range []uint64{99, 100, 103} {
		f := newFolder(t)
		log, err := f.RaftLog(16, hclog.NewNullLogger())
		f.must(err)
		for index := uint64(95); index <= last; index++ {
			f.must(log.StoreLog(&raft.Log{Index: index, Term: 1}))
		}
		f.snapshot(100, 2).wantLog(0, 0)
		for index := uint64(95); index <= last; index++ {
			var entry raft.Log
			if log.GetLog(index, &entry) == nil && entry.Term == 1 {
				t.Errorf("raft still reads entry %d of a log that ended at %d", index, last)
			}
		}
	}
}

var errDied = errors.New("the process has died")

// dyingLog is the log of a process that dies after some deletions.
type dyingLog struct {
	raft.LogStore
	left int
}

func (l *dyingLog) DeleteRange(from, to uint64) error {
	if l.left == 0 {
		return errDied
	}
	l.left--
	return l.LogStore.DeleteRange(from, to)
}

func TestStartFinishesDiscardingALog(t *testing.T) {
	const end = deletedAtOnce + 100
	var entries []*raft.Log
	for index := uint64(1); index <= end+deletedAtOnce; index++ {
		entries = append(entries, &raft.Log{Index: index, Term: 1, Type: raft.LogNoop})
	}
	for deletions := range 3 {
		f := newFolder(t)
		f.must(f.Log.StoreLogs(entries))
		f.interrupted(end, 2)
		if err := discardReplaced(&dyingLog{f.Log, deletions}, end, 2); !errors.Is(err, errDied) {
			t.Fatalf("after %d deletions: %v", deletions, err)
		}
		f.must(f.Close())
		f.must(f.open(false))
		f.wantLog(0, 0)
	}
}
