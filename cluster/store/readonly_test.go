package store

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"moniker/test/support/dirtree"
)

func TestReadOnlyStoreHasWhatOpenKeepsAndChangesNothing(t *testing.T) {
	for name, prepare := range map[string]func(*testStore){
		"an intact log":             func(f *testStore) { f.addEntries(7, 9, 2) },
		"a gap before a snapshot":   func(f *testStore) { f.addSnapshotKeepingLog(20, 1).addEntries(21, 23, 1) },
		"a log that ends too early": func(f *testStore) { f.addSnapshotKeepingLog(20, 1) },
		"a log of another term":     func(f *testStore) { f.addSnapshotKeepingLog(5, 2) },
		"a damaged snapshot":        func(f *testStore) { truncateNewestSnapshot(stateFile)(f.addSnapshot(5, 1)) },
		"unfinished files": func(f *testStore) {
			f.must(os.Mkdir(filepath.Join(f.dir, snapshotsDir, "1-9-9"+unfinishedSuffix), 0o700))
			f.must(os.WriteFile(f.path+copySuffix, []byte("half a copy"), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTestStore(t, 3).addEntries(2, 6, 1)
			prepare(f)
			f.must(f.Close())
			before := dirtree.Read(t, f.dir)
			s, err := OpenReadOnly(f.dir, "c/me")
			f.must(err)
			first, last, err := logBounds(s.Log)
			f.must(err)
			f.must(s.Close())
			if !maps.Equal(dirtree.Read(t, f.dir), before) {
				t.Error("the directory has changed")
			}
			f.must(f.open(false))
			f.wantLog(first, last)
		})
	}
}

// As in figure 8 of the Raft paper, entries of term 2 have replaced entries of term 3.
func TestReadOnlyStoreIgnoresFreedEntriesOfAnotherTerm(t *testing.T) {
	f := newTestStore(t, 3).addEntries(2, 4, 1).addEntries(6, 9, 3) // the page with entry 5 of term 3 was reused
	old := f.readFile()
	f.must(f.Log.DeleteRange(5, 9))
	f.must(f.addEntries(5, 5, 2).Close())
	f.appendAsFreedPages(old)
	s, err := OpenReadOnly(f.dir, "c/me")
	f.must(err)
	defer s.Close()
	if got, want := termsAfter(t, s.Log, 3), []uint64{1, 2}; !slices.Equal(got, want) {
		t.Errorf("the entries have the terms %v, want %v", got, want)
	}
}
