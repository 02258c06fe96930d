package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"moniker/fsm"
)

// flipBit damages the data of an entry.
func (s *testStore) flipBit(index uint64) {
	s.t.Helper()
	var entry raft.Log
	s.must(s.Log.GetLog(index, &entry))
	entry.Data[len(entry.Data)-1] ^= 1
	s.replaceEntry(entry)
}

// replaceEntry overwrites an entry without computing its checksum, and closes the store. It leaves no intact copy in a
// freed page.
func (s *testStore) replaceEntry(entry raft.Log) {
	s.t.Helper()
	s.must(s.file.bolt.StoreLog(&entry))
	s.must(s.Close())
	old, err := bbolt.Open(s.path, 0o600, readOnlyOptions())
	s.must(errors.Join(err, os.Remove(s.path)))
	fresh, err := bbolt.Open(s.path, 0o600, nil)
	s.must(err)
	s.must(errors.Join(bbolt.Compact(fresh, old, 0), old.Close(), fresh.Close()))
}

func TestSalvageKeepsEntriesUpToFirstDamage(t *testing.T) {
	truncate := func(size int) func(*testStore) {
		return func(f *testStore) { f.must(errors.Join(f.Close(), os.Truncate(f.path, int64(size)))) }
	}
	retype := func(to raft.LogType, data []byte) func(*testStore) {
		return func(f *testStore) {
			var entry raft.Log
			f.must(f.Log.GetLog(5, &entry))
			entry.Type, entry.Data = to, data
			f.replaceEntry(entry)
		}
	}
	storeWithoutSum := func(as raft.LogType, data []byte) func(*testStore) {
		return func(f *testStore) { f.replaceEntry(raft.Log{Index: 5, Term: 1, Type: as, Data: data}) }
	}
	command := fsm.EncodeEntry(nil, fsm.Stamp{Term: 1}, 0, nil)
	clearMetaPages := func(f *testStore) {
		f.must(f.Close())
		file := f.readFile()
		clear(file[:2*os.Getpagesize()])
		f.must(os.WriteFile(f.path, file, 0o600))
	}
	for name, c := range map[string]struct {
		harm func(*testStore)
		last uint64
	}{
		"an entry that the snapshot covers":  {func(f *testStore) { f.flipBit(2) }, 6},
		"a later entry":                      {func(f *testStore) { f.flipBit(5) }, 4},
		"an unknown type":                    {retype(16, nil), 4},
		"a command typed as a no-op":         {retype(raft.LogNoop, command), 4},
		"the same without a checksum":        {storeWithoutSum(raft.LogNoop, command), 4},
		"a cut command without a checksum":   {storeWithoutSum(raft.LogCommand, command[1:]), 4},
		"a no-op typed as a configuration":   {retype(raft.LogConfiguration, nil), 4},
		"the latter without a checksum":      {storeWithoutSum(raft.LogConfiguration, nil), 4},
		"an unknown type without a checksum": {storeWithoutSum(7, encodeVoters("a")), 4},
		"a superseded log":                   {func(f *testStore) { f.addEntries(3, 6, 2).flipBit(2) }, 0},
		"no meta page":                       {clearMetaPages, 6},
		"an empty file":                      {truncate(0), 0},
		"only one page":                      {truncate(os.Getpagesize()), 0},
		"only the meta pages":                {truncate(2 * os.Getpagesize()), 0},
		"no file":                            {func(f *testStore) { f.must(errors.Join(f.Close(), os.Remove(f.path))) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTestStore(t, 3).addEntries(2, 6, 1)
			c.harm(f)
			f.must(f.Close())
			var refusal *Error
			if err := f.open(false); !errors.As(err, &refusal) || refusal.Do != JoinAnew {
				t.Fatalf("Open reports no damage: %v", err)
			}
			if _, err := OpenReadOnly(f.dir, "c/me"); !errors.As(err, &refusal) || refusal.Do != JoinAnew {
				t.Fatalf("OpenReadOnly reports no damage: %v", err)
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

// A damaged leaf costs its entries after the snapshot, and those that follow. Any other page costs nothing.
func TestSalvageLosesOnlyWhatFollowsZeroedPage(t *testing.T) {
	const snapshot, last = 40, 80
	f := newTestStore(t, snapshot)
	f.must(f.Stable.Set([]byte("padding"), make([]byte, os.Getpagesize()/3))) // the stable store gets its own page
	mark := func(index uint64) []byte { return fmt.Appendf(nil, "<%200d>", index) }
	for index := uint64(2); index <= last; index++ {
		f.must(f.Log.StoreLog(&raft.Log{Index: index, Term: 1, Type: raft.LogNoop, Data: mark(index)}))
	}
	f.must(f.Close())
	intact, err := os.ReadFile(f.path)
	f.must(err)
	for at, size := 0, os.Getpagesize(); at < len(intact); at += size {
		file := bytes.Clone(intact)
		page := file[at : at+size]
		want := uint64(last)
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

// appendAsFreedPages appends the pages of an older version of raft.db to the file. bbolt reuses freed pages at random,
// so a test cannot rely on those that it leaves.
func (s *testStore) appendAsFreedPages(old []byte) {
	s.t.Helper()
	file, size := s.readFile(), os.Getpagesize()
	for page := range slices.Chunk(bytes.Clone(old), size) {
		binary.NativeEndian.PutUint64(page, uint64(len(file)/size))
		file = append(file, page...)
	}
	s.must(os.WriteFile(filepath.Join(s.dir, fileName), file, 0o600))
}

func (s *testStore) readFile() []byte {
	s.t.Helper()
	file, err := os.ReadFile(filepath.Join(s.dir, fileName))
	s.must(err)
	return file
}

// termsAfter returns the terms of the entries after an index.
func termsAfter(t *testing.T, log raft.LogStore, index uint64) (terms []uint64) {
	t.Helper()
	for last, _ := log.LastIndex(); index < last; index++ {
		var entry raft.Log
		if err := log.GetLog(index+1, &entry); err != nil {
			t.Fatal(err)
		}
		terms = append(terms, entry.Term)
	}
	return terms
}

func TestSalvageIgnoresEntriesThatLaterLeaderReplaced(t *testing.T) {
	f := newTestStore(t, 3).addEntries(2, 20, 1)
	old := f.readFile()
	f.must(f.Log.DeleteRange(6, 20))
	f.must(f.addEntries(6, 8, 2).Close())
	f.appendAsFreedPages(old)
	if scanEntries(f.path, "c/me", 0)[9].Term != 1 {
		t.Fatal("no freed leaf continues the log")
	}
	s, err := Salvage(f.dir, "c/me")
	f.must(err)
	if got, want := termsAfter(t, s.Log, 3), []uint64{1, 1, 2, 2, 2}; !slices.Equal(got, want) {
		t.Errorf("the entries have the terms %v, want %v", got, want)
	}
}

func TestSalvageReadsFileOfMachineWithOtherPageSize(t *testing.T) {
	f := newTestStore(t, 3)
	f.must(errors.Join(f.Close(), os.Remove(f.path)))
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: f.path, BoltOptions: &bbolt.Options{PageSize: 4 * os.Getpagesize()}})
	f.must(err)
	f.Log, f.Stable = bolt, bolt
	f.addEntries(2, 6, 1)
	f.must(bolt.Close())
	s, err := Salvage(f.dir, "c/me")
	f.must(err)
	if last, _ := s.Log.LastIndex(); last != 6 {
		t.Errorf("the entries end at %d, want 6", last)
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
