package store

import (
	"bytes"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"moniker/test/support/long"
)

// tearings iterates over all files that a power cut can leave on a disk that ignores syncs. Any of the pages that a
// commit has written may still have their older content, the meta page among them.
func tearings(before, after []byte) iter.Seq[[]byte] {
	size := os.Getpagesize()
	before = append(bytes.Clone(before), make([]byte, len(after)-len(before))...)
	var written []int
	for at := 0; at < len(after); at += size {
		if !bytes.Equal(before[at:at+size], after[at:at+size]) {
			written = append(written, at)
		}
	}
	return func(yield func([]byte) bool) {
		for lost := 1; lost < 1<<len(written); lost++ {
			file := bytes.Clone(after)
			for i, at := range written {
				if lost>>i&1 == 1 {
					copy(file[at:at+size], before[at:])
				}
			}
			if !yield(file) {
				return
			}
		}
	}
}

// entryMark returns the bytes by which a test finds an entry in a file.
func entryMark(index uint64) []byte { return fmt.Appendf(nil, "<%100d>", index) }

// appendMarked appends marked entries in one commit.
func (s *testStore) appendMarked(count int) {
	s.t.Helper()
	last, err := s.Log.LastIndex()
	s.must(err)
	var entries []*raft.Log
	for index := last + 1; len(entries) < count; index++ {
		entries = append(entries, &raft.Log{Index: index, Term: 1, Type: raft.LogNoop, Data: entryMark(index)})
	}
	s.must(s.Log.StoreLogs(entries))
}

// recoverableIndex returns the last index that recover would keep, and reports whether the store counts as damaged.
func (s *testStore) recoverableIndex() (last uint64, damaged bool) {
	s.t.Helper()
	read, err := OpenReadOnly(s.dir, "c/me")
	damaged = err != nil
	if damaged {
		read, err = Salvage(s.dir, "c/me")
	}
	s.must(err)
	defer read.Close()
	last, err = read.Log.LastIndex()
	s.must(err)
	return last, damaged
}

func TestTornCommitLosesNoEntryThatIsInTheFile(t *testing.T) {
	const snapshot = 100
	f, torn := newTestStore(t, snapshot), newTestStore(t, snapshot)
	torn.must(torn.Close())
	for range 20 {
		f.appendMarked(10)
	}
	f.must(f.Log.DeleteRange(1, snapshot/2)) // the next commits reuse these pages, which hold intact older entries
	appendEntries := func(count int) func() { return func() { f.appendMarked(count) } }
	commits := []func(){
		appendEntries(1),
		appendEntries(1),
		func() { f.must(f.Stable.SetUint64([]byte(termKey), 2)) },
		func() { f.must(f.Log.DeleteRange(1, snapshot-20)) },
	}
	if long.Enabled() {
		commits = append(commits, appendEntries(1), appendEntries(30), appendEntries(1), appendEntries(5), appendEntries(1), appendEntries(1))
	}
	files, undetected := 0, 0
	for n, commit := range commits {
		before := f.readFile()
		commit()
		for file := range tearings(before, f.readFile()) {
			want := uint64(snapshot)
			for bytes.Contains(file, entryMark(want+1)) {
				want++
			}
			torn.must(os.WriteFile(filepath.Join(torn.dir, fileName), file, 0o600))
			got, damaged := torn.recoverableIndex()
			if got != want {
				t.Errorf("commit %d: the entries end at %d, want %d", n, got, want)
			}
			if !bytes.Equal(torn.readFile(), file) {
				t.Errorf("commit %d: reading has changed the file", n)
			}
			files++
			if !damaged {
				undetected++
				continue
			}
			// The service has usually tried to start the node before the operator comes.
			if torn.open(false) == nil {
				t.Fatalf("commit %d: Open accepts what OpenReadOnly rejects", n)
			}
			if got, _ := torn.recoverableIndex(); got != want {
				t.Errorf("commit %d: after a failed start the entries end at %d, want %d", n, got, want)
			}
		}
	}
	t.Logf("%d commits gave %d torn files, of which %d look like an intact log", len(commits), files, undetected)
	if undetected == 0 || undetected == files {
		t.Error("the test needs both kinds of files")
	}
}

// A node may refuse to start after Open, for example if its archive is ahead of its log. A write by then could have
// reused the freed pages that hold the missing entries.
func TestRefusedStartKeepsEntryOfTornCommit(t *testing.T) {
	for last := uint64(40); last < 45; last++ { // bbolt reuses freed pages at random
		f := newTestStore(t).addEntries(1, last-1, 1)
		metaPages := f.readFile()[:2*os.Getpagesize()]
		f.must(f.addEntries(last, last, 1).Close())
		f.must(os.WriteFile(f.path, append(metaPages, f.readFile()[len(metaPages):]...), 0o600))
		f.must(f.open(false))
		f.must(f.Close())
		if got, _ := f.recoverableIndex(); got != last {
			t.Errorf("the entries end at %d, want %d", got, last)
		}
	}
}
