package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"moniker/test/long"
)

// rewritable is a store whose entries 1 to 10 are in a snapshot and deleted, and what it has acknowledged.
type rewritable struct {
	Store
	t          *testing.T
	dir        string
	last, term uint64
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newRewritable(t *testing.T) *rewritable {
	t.Parallel()
	r := &rewritable{t: t, dir: t.TempDir(), term: 1}
	s, err := openStore(t, r.dir, "c/me", true)
	check(t, err)
	check(t, s.Stable.Set([]byte(voteCandidateKey), []byte("n2")), s.Close()) // a key that the next process never writes
	r.Store, err = openStore(t, r.dir, "c/me", false)
	check(t, err)
	check(t, r.add(10, strings.Repeat("forgotten", 500)), r.add(12, strings.Repeat("kept", 25_000)), r.Stable.SetUint64([]byte(termKey), r.term))
	_, encoder := raft.NewInmemTransport("")
	sink, err := r.Snapshots.Create(raft.SnapshotVersionMax, 10, 1, raft.Configuration{}, 1, encoder)
	check(t, err)
	check(t, sink.Close(), r.Log.DeleteRange(1, 10))
	return r
}

func (r *rewritable) add(n int, text string) error {
	var entries []*raft.Log
	for i := range uint64(n) {
		index := r.last + 1 + i
		entries = append(entries, &raft.Log{Index: index, Term: 1, Type: raft.LogNoop, Data: fmt.Append(nil, index, " ", text)})
	}
	err := r.Log.StoreLogs(entries)
	if err == nil {
		r.last += uint64(n)
	}
	return err
}

func (r *rewritable) hasDeletedText() bool {
	b, err := os.ReadFile(filepath.Join(r.dir, "raft.db"))
	check(r.t, err)
	return bytes.Contains(b, []byte("forgotten"))
}

// wantWhole checks that a process which starts with the files as they are now has all that was acknowledged.
func (r *rewritable) wantWhole(when string) {
	t, dir := r.t, r.t.TempDir()
	t.Helper()
	check(t, os.CopyFS(dir, os.DirFS(r.dir)))
	s, err := openStore(t, dir, "c/me", false)
	check(t, err)
	first, last, err := ends(s.Log)
	term, _ := s.Stable.GetUint64([]byte(termKey))
	vote, _ := s.Stable.Get([]byte(voteCandidateKey))
	if first != 11 || last != r.last || term != r.term || string(vote) != "n2" || err != nil {
		t.Fatalf("%s: entries %d to %d of %d, term %d of %d, vote %q: %v", when, first, last, r.last, term, r.term, vote, err)
	}
	for index := first; index <= last; index++ {
		var have, want raft.Log
		check(t, s.Log.GetLog(index, &have), r.Log.GetLog(index, &want))
		if !bytes.Equal(have.Data, want.Data) {
			t.Errorf("%s: entry %d differs", when, index)
		}
	}
	r.wantNoCopy(dir)
}

func (r *rewritable) wantNoCopy(dir string) {
	r.t.Helper()
	if _, err := os.Stat(filepath.Join(dir, "raft.db"+copySuffix)); !errors.Is(err, os.ErrNotExist) {
		r.t.Errorf("a copy is left: %v", err)
	}
}

func TestRewriteRemovesDeletedBytes(t *testing.T) {
	for _, replacesOpen := range []bool{true, false} {
		t.Run(fmt.Sprint("open files can be replaced: ", replacesOpen), func(t *testing.T) {
			r := newRewritable(t)
			r.file.disk.replacesOpen = replacesOpen
			if !r.hasDeletedText() {
				t.Fatal("bbolt has removed the text itself")
			}
			check(t, r.Rewrite(t.Context()), r.add(1, "after"))
			if r.hasDeletedText() {
				t.Error("the deleted text is still there")
			}
			r.wantWhole("afterwards")
		})
	}
}

func TestCrashAtEachStepOfARewriteLosesNothing(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	r := newRewritable(t)
	var steps []string
	r.file.disk.before = func(step string) error {
		steps = append(steps, step)
		if step == "copy" { // raft does not wait for this step
			check(t, r.add(1, "meanwhile"))
			if r.term < 4 {
				r.term++
				check(t, r.Stable.SetUint64([]byte(termKey), r.term))
			}
		}
		r.wantWhole("before " + step)
		return nil
	}
	check(t, r.Rewrite(t.Context()))
	r.wantWhole("afterwards")
	if want := []string{"create", "copy", "complete", "rename", "sync"}; !slices.Equal(slices.Compact(steps), want) {
		t.Errorf("the steps are %v, want %v", steps, want)
	}
}

// failAt makes a step of the next rewrite fail as on a full disk.
func (r *rewritable) failAt(failing string) {
	r.file.disk.before = func(step string) error {
		if step != failing {
			return nil
		}
		failing = ""
		return syscall.ENOSPC
	}
	if err := r.Rewrite(r.t.Context()); !errors.Is(err, syscall.ENOSPC) {
		r.t.Fatalf("Rewrite returns %v", err)
	}
}

func TestFailedRewriteLeavesTheOldFileInUse(t *testing.T) {
	r := newRewritable(t)
	for i, step := range []string{"create", "copy", "complete", "rename", "rename"} {
		r.file.disk.replacesOpen = i < 4
		r.failAt(step)
		r.wantNoCopy(r.dir)
		check(t, r.add(1, "after"))
		r.wantWhole("after a failed " + step)
	}
	check(t, r.Rewrite(t.Context()))
	if r.hasDeletedText() {
		t.Error("the next rewrite has left the deleted text")
	}
}

// A power cut could undo the rename, and with it all later writes.
func TestNothingIsAcknowledgedAfterARenameThatIsNotSynced(t *testing.T) {
	r := newRewritable(t)
	r.failAt("sync")
	if r.add(1, "after") == nil || r.Stable.SetUint64([]byte(termKey), 2) == nil {
		t.Error("a write is acknowledged")
	}
	r.wantWhole("afterwards")
}

func TestEntriesThatAreReplacedDuringARewriteDoNotComeBack(t *testing.T) {
	r := newRewritable(t)
	var once sync.Once
	r.file.disk.before = func(step string) error {
		if copied, _ := os.ReadFile(r.path + copySuffix); step == "copy" && bytes.Contains(copied, []byte("kept")) {
			once.Do(func() {
				check(t, r.Log.DeleteRange(12, r.last))
				r.last = 11
				check(t, r.add(30, "of a new leader"))
			})
		}
		return nil
	}
	check(t, r.add(12, strings.Repeat("kept", 25_000)), r.Rewrite(t.Context()))
	var l raft.Log
	check(t, r.Log.GetLog(12, &l))
	if string(l.Data) != "12 of a new leader" {
		t.Errorf("entry 12 is %.20q", l.Data)
	}
	r.wantWhole("afterwards")
}

func TestRaftWritesAndReadsDuringRewrites(t *testing.T) {
	r := newRewritable(t)
	done := make(chan error, 2)
	go func() { done <- errors.Join(r.Rewrite(t.Context()), r.Rewrite(t.Context())) }()
	go func() {
		var err error
		for range 100 {
			err = errors.Join(err, r.Log.GetLog(11, new(raft.Log)))
		}
		done <- err
	}()
	for range 30 {
		check(t, r.add(1, "meanwhile"))
	}
	check(t, <-done, <-done)
	r.wantWhole("afterwards")
}

func TestSecondProcessGetsNoLockDuringARewrite(t *testing.T) {
	long.SkipIfShort(t, "it waits a second for a lock")
	r := newRewritable(t)
	second := make(chan error)
	go func() { // it opens the old file, and waits for its lock
		bolt, err := openBolt(r.path)
		if err == nil {
			_ = bolt.Close()
		}
		second <- err
	}()
	check(t, r.Rewrite(t.Context()))
	if <-second == nil {
		t.Error("it has the lock of a file that is replaced")
	}
	wantRefused(t, r.dir, "c/me", false, "in use")
}
