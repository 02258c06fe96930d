package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"moniker/fsm"
)

// flipBit damages the data of an entry.
func (s *testStore) flipBit(index uint64) {
	s.t.Helper()
	var entry raft.Log
	s.must(s.Log.GetLog(index, &entry))
	entry.Data[len(entry.Data)-1] ^= 1
	s.must(s.Log.StoreLog(&entry))
}

func TestSalvageKeepsEntriesUpToFirstDamage(t *testing.T) {
	truncate := func(size int) func(*testStore) {
		return func(f *testStore) { f.must(errors.Join(f.Close(), os.Truncate(f.path, int64(size)))) }
	}
	retype := func(to raft.LogType, data []byte) func(*testStore) {
		return func(f *testStore) { f.must(f.Log.StoreLog(&raft.Log{Index: 5, Term: 1, Type: to, Data: data})) }
	}
	deleteLastEntries := func(f *testStore) {
		f.flipBit(2)
		f.must(f.Log.DeleteRange(5, 6)) // a freed page still has them
	}
	for name, c := range map[string]struct {
		harm func(*testStore)
		last uint64
	}{
		"an entry that the snapshot covers": {func(f *testStore) { f.flipBit(2) }, 6},
		"a later entry":                     {func(f *testStore) { f.flipBit(5) }, 4},
		"the last write deleted entries":    {deleteLastEntries, 4},
		"an unknown type":                   {retype(16, nil), 4},
		"a command typed as a no-op":        {retype(raft.LogNoop, fsm.EncodeEntry(nil, fsm.Stamp{Term: 1}, 0, nil)), 4},
		"a no-op typed as a configuration":  {retype(raft.LogConfiguration, nil), 4},
		"a superseded log":                  {func(f *testStore) { f.addEntries(3, 6, 2).flipBit(2) }, 0},
		"an empty file":                     {truncate(0), 0},
		"only one page":                     {truncate(os.Getpagesize()), 0},
		"only the meta pages":               {truncate(2 * os.Getpagesize()), 0},
		"no file":                           {func(f *testStore) { f.must(errors.Join(f.Close(), os.Remove(f.path))) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTestStore(t, 3).addEntries(2, 6, 1)
			c.harm(f)
			f.must(f.Close())
			var refusal *Error
			if err := f.open(false); !errors.As(err, &refusal) || refusal.Do != JoinAnew {
				t.Fatalf("Open reports no damage: %v", err)
			}
			s, err := Salvage(f.dir, "c/me")
			f.must(err)
			snapshots, err := s.Snapshots.List()
			f.must(err)
			if last, _ := s.Log.LastIndex(); last != c.last || len(snapshots) != 1 {
				t.Errorf("%d snapshots and entries up to %d, want one and %d", len(snapshots), last, c.last)
			}
		})
	}
}

// A damaged leaf costs its entries after the snapshot, and those that follow. A meta page may cost the last write,
// and any other page costs nothing.
func TestSalvageLosesOnlyWhatFollowsZeroedPage(t *testing.T) {
	const snapshot, last = 40, 80
	f := newTestStore(t, snapshot)
	f.must(f.Stable.Set([]byte("padding"), make([]byte, os.Getpagesize()/3))) // the stable store gets its own page
	mark := func(index uint64) []byte { return fmt.Appendf(nil, "<%200d>", index) }
	for index := uint64(2); index <= last; index++ {
		f.must(f.Log.StoreLog(&raft.Log{Index: index, Term: 1, Data: fsm.EncodeEntry(nil, fsm.Stamp{Term: 1}, 0, nil), Extensions: mark(index)}))
	}
	f.must(f.Close())
	intact, err := os.ReadFile(f.path)
	f.must(err)
	for at, size := 0, os.Getpagesize(); at < len(intact); at += size {
		file := bytes.Clone(intact)
		page := file[at : at+size]
		want := uint64(last)
		if at < 2*size {
			want--
		}
		for index := uint64(last); index > snapshot; index-- {
			if bytes.Contains(page, mark(index)) {
				want = index - 1
			}
		}
		clear(page)
		f.must(os.WriteFile(f.path, file, 0o600))
		s, err := Salvage(f.dir, "c/me")
		f.must(err)
		if got, _ := s.Log.LastIndex(); max(got, snapshot) < want {
			t.Errorf("without page %d, the entries end at %d, want %d", at/size, got, want)
		}
	}
}

// addLargeEntries adds entries of which few fit into a page, in one write.
func (s *testStore) addLargeEntries(from, to, term uint64) {
	s.t.Helper()
	var entries []*raft.Log
	for index := from; index <= to; index++ {
		data := fsm.EncodeEntry(nil, fsm.Stamp{Term: term}, 0, nil)
		entries = append(entries, &raft.Log{Index: index, Term: term, Data: data, Extensions: make([]byte, os.Getpagesize()/4)})
	}
	s.must(s.Log.StoreLogs(entries))
}

// The log has been cut back by a leader of term 2, so freed leaves hold entries of term 1 that must not return.
func TestSalvageRestoresLogBelowDamagedBranch(t *testing.T) {
	const sector = 512
	size := os.Getpagesize()
	snapshot := uint64(size / 10) // enough entries for a tree of three levels
	f := newTestStore(t, snapshot)
	f.addLargeEntries(2, snapshot+40, 1)
	old, err := os.ReadFile(f.path)
	f.must(err)
	f.must(f.Log.DeleteRange(snapshot+3, snapshot+40))
	f.addLargeEntries(snapshot+3, snapshot+5, 2)
	f.must(f.Close())
	file, err := os.ReadFile(f.path)
	f.must(err)
	for page := range slices.Chunk(old, size) { // bbolt reuses freed pages at random, so append all old pages
		binary.NativeEndian.PutUint64(page, uint64(len(file)/size))
		file = append(file, page...)
	}
	tree := readTrees(bytes.NewReader(file), size)[0]
	tree.pages = uint64(len(file) / size)
	if stale := newDamagedLog(tree, 0).found[snapshot+6]; stale.Term != 1 {
		t.Fatal("no freed leaf continues the log")
	}
	_, err = tree.get(logBucket, entryKey(snapshot+1))
	f.must(err)
	var branches [][]byte
	for id := range tree.seen {
		if page := file[int(id)*size:][:size]; binary.NativeEndian.Uint16(page[8:]) == branchPageFlag {
			branches = append(branches, page)
		}
	}
	if len(branches) != 2 {
		t.Fatalf("%d branches lead to an entry, want 2", len(branches))
	}
	for _, page := range branches {
		intact := bytes.Clone(page)
		for at := 0; at < size; at += sector {
			clear(page[at : at+sector])
			var terms []uint64
			for _, entry := range newDamagedLog(tree, snapshot).entriesAfter(raft.SnapshotMeta{Index: snapshot, Term: 1}) {
				terms = append(terms, entry.Term)
			}
			if want := []uint64{1, 1, 2, 2, 2}; !slices.Equal(terms, want) {
				t.Errorf("without the sector at %d of a branch, the entries have the terms %v, want %v", at, terms, want)
			}
			copy(page, intact)
		}
	}
}

func TestSalvageIgnoresLogOfAnotherNode(t *testing.T) {
	f := newTestStore(t, 3).addEntries(2, 6, 1)
	f.must(f.Close())
	s, err := Salvage(f.dir, "c/other")
	f.must(err)
	if last, _ := s.Log.LastIndex(); last != 0 {
		t.Errorf("the entries end at %d, want none", last)
	}
}
