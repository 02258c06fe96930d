package store

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/test/support/long"
)

// testStore is a store in a temporary data directory, which tests populate with snapshots and entries.
type testStore struct {
	t   *testing.T
	dir string
	Store
}

func newTestStore(t *testing.T, snapshots ...uint64) *testStore {
	f := &testStore{t: t, dir: t.TempDir()}
	f.must(f.open(true))
	f.Guard(func(err error) { t.Error(err) }, func(time.Duration) {})
	for _, index := range snapshots {
		f.addSnapshot(index, 1)
	}
	return f
}

func (s *testStore) open(fresh bool) (err error) {
	s.Store, err = openStore(s.t, s.dir, "c/me", fresh)
	return err
}

func (s *testStore) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// enterTerm raises the current term, as raft does before it stores anything of a term.
func (s *testStore) enterTerm(term uint64) {
	s.t.Helper()
	if current, _ := readNumber(s.Stable, termKey); term > current {
		s.must(s.Stable.SetUint64([]byte(termKey), term))
	}
}

// addSnapshot takes a snapshot whose last entry has this index and term.
func (s *testStore) addSnapshot(index, term uint64) *testStore {
	s.t.Helper()
	s.enterTerm(term)
	_, trans := raft.NewInmemTransport("me")
	sink, err := s.Snapshots.Create(1, index, term, raft.Configuration{}, 1, trans)
	s.must(err)
	_, err = sink.Write([]byte(strings.Repeat("state ", 100)))
	s.must(err)
	s.must(sink.Close())
	return s
}

// addEntries appends entries of a term. The store accepts them even if they leave a hole.
func (s *testStore) addEntries(from, to, term uint64) *testStore {
	s.t.Helper()
	s.enterTerm(term)
	for index := from; index <= to; index++ {
		s.must(s.Log.StoreLog(&raft.Log{Index: index, Term: term, Data: fsm.EncodeEntry(nil, fsm.Stamp{Term: term}, 0, nil)}))
	}
	return s
}

// snapshotDirs returns the directories of the snapshots, oldest first.
func (s *testStore) snapshotDirs() []string {
	s.t.Helper()
	all, err := filepath.Glob(filepath.Join(s.dir, snapshotsDir, "*"))
	s.must(err)
	slices.SortFunc(all, func(a, b string) int { // the names have the form TERM-INDEX-TIME
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	return all
}

// truncateSnapshotFile truncates a file of a snapshot to half its size.
func (s *testStore) truncateSnapshotFile(snapshot, file string) {
	s.t.Helper()
	path := filepath.Join(snapshot, file)
	info, err := os.Stat(path)
	s.must(err)
	s.must(os.Truncate(path, info.Size()/2))
}

func truncateNewestSnapshot(file string) func(*testStore) {
	return func(f *testStore) { f.truncateSnapshotFile(f.snapshotDirs()[len(f.snapshotDirs())-1], file) }
}

func truncateOldestSnapshot(file string) func(*testStore) {
	return func(f *testStore) { f.truncateSnapshotFile(f.snapshotDirs()[0], file) }
}

// Open must reject a store on which raft would panic with "log not found", or start as a new node that has forgotten
// its votes.
func TestStoreWithMissingDataIsRefused(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	gone := func(f *testStore) { f.must(os.RemoveAll(filepath.Join(f.dir, snapshotsDir))) }
	nothing := func(*testStore) {}
	type made func(t *testing.T) *testStore
	for _, c := range []struct {
		what    string
		folder  made
		harm    func(*testStore)
		wantErr string // expected substring of the error; empty if the node may start
	}{
		{"a new node", func(t *testing.T) *testStore { return newTestStore(t) }, nothing, ""},
		{"a log alone", func(t *testing.T) *testStore { return newTestStore(t).addEntries(1, 10, 1) }, nothing, ""},
		{"snapshot and log", func(t *testing.T) *testStore { return newTestStore(t, 100).addEntries(101, 110, 1) }, nothing, ""},
		{"a snapshot alone", func(t *testing.T) *testStore { return newTestStore(t, 100) }, nothing, ""},
		{"the newest is damaged, and the log reaches back", func(t *testing.T) *testStore { return newTestStore(t, 50, 100).addEntries(20, 110, 1) }, truncateNewestSnapshot("state.bin"), ""},
		{"the newest is not listed, and the log reaches back", func(t *testing.T) *testStore { return newTestStore(t, 50, 100).addEntries(51, 100, 1) }, truncateNewestSnapshot("meta.json"), ""},
		{"the older is damaged", func(t *testing.T) *testStore { return newTestStore(t, 50, 100).addEntries(101, 110, 1) }, truncateOldestSnapshot("state.bin"), ""},
		{"the first is damaged, and the log has everything", func(t *testing.T) *testStore { return newTestStore(t, 100).addEntries(1, 110, 1) }, truncateNewestSnapshot("state.bin"), ""},
		{"the only one is damaged", func(t *testing.T) *testStore { return newTestStore(t, 100).addEntries(101, 110, 1) }, truncateNewestSnapshot("state.bin"), "entries 1 to 100 are in neither"},
		{"the only one is not listed", func(t *testing.T) *testStore { return newTestStore(t, 100).addEntries(101, 110, 1) }, truncateNewestSnapshot("meta.json"), "entries 1 to 100 are in neither"},
		{"the newest is damaged, and the log begins behind it", func(t *testing.T) *testStore { return newTestStore(t, 50, 100).addEntries(101, 110, 1) }, truncateNewestSnapshot("state.bin"), "entries 51 to 100 are in neither"},
		{"the newest is damaged, and the log has a hole below it", func(t *testing.T) *testStore {
			return newTestStore(t, 50, 100).addEntries(20, 60, 1).addEntries(101, 110, 1)
		}, truncateNewestSnapshot("state.bin"), "entries 51 to 100 are in neither"},
		{"all are gone", func(t *testing.T) *testStore { return newTestStore(t, 50, 100).addEntries(90, 110, 1) }, gone, "entries 1 to 89 are in neither"},
		{"all there was is gone", func(t *testing.T) *testStore { return newTestStore(t, 100) }, gone, "entries 1 to 100 are in neither"},
		{"the newest is gone, and the log with it", func(t *testing.T) *testStore { return newTestStore(t, 50, 100) }, truncateNewestSnapshot("meta.json"), "entries 51 to 100 are in neither"},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := c.folder(t)
			f.must(f.Close())
			c.harm(f)
			before := len(f.snapshotDirs())
			err := f.open(false)
			if c.wantErr == "" {
				f.must(err)
				if kept, err := f.Snapshots.List(); err != nil || len(f.snapshotDirs()) != len(kept) {
					t.Errorf("%d directories hold %d snapshots, %v", len(f.snapshotDirs()), len(kept), err)
				}
				return
			}
			var e *Error
			if !errors.As(err, &e) || !strings.Contains(e.What, " is damaged: ") || !strings.Contains(e.What, c.wantErr) || e.Do != JoinAnew {
				t.Errorf("%v, want %q", err, c.wantErr)
			}
			if after := len(f.snapshotDirs()); after != before {
				t.Errorf("a directory that was refused has %d snapshots now, had %d", after, before)
			}
		})
	}
}

// The log may still have entries that a snapshot from the leader has superseded, because of a crash or because an
// earlier release kept them. Open deletes those entries and keeps the valid entries after the snapshot.
func TestOpenDeletesSupersededEntries(t *testing.T) {
	for _, c := range []struct {
		what        string
		folder      func(t *testing.T) *testStore
		first, last uint64
	}{
		{"the log ends before the snapshot", func(t *testing.T) *testStore {
			return newTestStore(t).addEntries(1, 40, 1).addSnapshotKeepingLog(100, 2)
		}, 0, 0},
		{"the log ends where the snapshot does, in another term", func(t *testing.T) *testStore {
			return newTestStore(t).addEntries(1, 100, 1).addSnapshotKeepingLog(100, 2)
		}, 0, 0},
		{"the log ends behind the snapshot, in another term", func(t *testing.T) *testStore {
			return newTestStore(t).addEntries(1, 103, 1).addSnapshotKeepingLog(100, 2)
		}, 0, 0},
		{"there is a hole", func(t *testing.T) *testStore {
			return newTestStore(t).addEntries(1, 40, 1).addSnapshotKeepingLog(100, 2).addEntries(101, 110, 2)
		}, 101, 110},
		{"there is a hole, and a snapshot since", func(t *testing.T) *testStore {
			return newTestStore(t).addEntries(1, 40, 1).addSnapshotKeepingLog(100, 2).addEntries(101, 110, 2).addSnapshot(105, 2)
		}, 101, 110},
		{"the snapshot is the node's own", func(t *testing.T) *testStore { return newTestStore(t).addEntries(1, 110, 1).addSnapshot(100, 1) }, 1, 110},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := c.folder(t)
			f.must(f.Close())
			for range 2 {
				f.must(f.open(false))
				if first, last, err := logBounds(f.Log); err != nil || first != c.first || last != c.last {
					t.Errorf("the log goes from %d to %d, %v; want %d to %d", first, last, err, c.first, c.last)
				}
				f.must(f.Close())
			}
		})
	}
}

// addSnapshotKeepingLog stores a snapshot but keeps the log that it supersedes. This simulates a crash after the
// snapshot was stored and before the log was discarded.
func (s *testStore) addSnapshotKeepingLog(index, term uint64) *testStore {
	s.t.Helper()
	bare := *s
	bare.Snapshots = s.guarded.SnapshotStore
	bare.addSnapshot(index, term)
	return s
}

func TestInterruptedBootstrapCanBeRepeated(t *testing.T) {
	for term, wantState := range map[uint64]bool{1: false, 2: true} {
		f := newTestStore(t)
		f.must(f.Stable.SetUint64([]byte(termKey), term))
		f.must(f.Close())
		f.must(f.open(true))
		if has, err := raft.HasExistingState(f.Log, f.Stable, f.Snapshots); has != wantState || err != nil {
			t.Errorf("a store with only term %d has state: %v, %v", term, has, err)
		}
	}
}

func TestSurplusOldSnapshotIsDeletedWithoutWarning(t *testing.T) {
	for name, wantWarning := range map[string]bool{"1-9-1": false, "1-200-1": true} {
		f := newTestStore(t, 50, 100)
		f.must(f.Close())
		f.must(os.Mkdir(filepath.Join(f.dir, snapshotsDir, name), 0o700))
		var log strings.Builder
		s, err := Open(f.dir, "c/me", false, hclog.New(&hclog.LoggerOptions{Output: &log}))
		f.must(errors.Join(err, s.Close()))
		if strings.Contains(log.String(), "is damaged") != wantWarning || len(f.snapshotDirs()) != 2 {
			t.Errorf("%s: %d snapshots are left, and the log is\n%s", name, len(f.snapshotDirs()), &log)
		}
	}
}
