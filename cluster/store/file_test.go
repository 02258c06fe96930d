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

	"moniker/test/support/long"
)

// rewriteFixture is a store whose entries 1 to 10 have been compacted into a snapshot. It tracks the last index and
// term that the store has acknowledged.
type rewriteFixture struct {
	Store
	t          *testing.T
	dir        string
	last, term uint64
}

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newRewriteFixture(t *testing.T) *rewriteFixture {
	t.Parallel()
	r := &rewriteFixture{t: t, dir: t.TempDir(), term: 1}
	s, err := openStore(t, r.dir, "c/me", true)
	mustSucceed(t, err)
	mustSucceed(t, s.Stable.Set([]byte("old"), []byte("n2")), s.Close()) // this key is not written again after the store is reopened
	r.Store, err = openStore(t, r.dir, "c/me", false)
	mustSucceed(t, err)
	mustSucceed(t, r.appendEntries(10, strings.Repeat("forgotten", 500)), r.appendEntries(12, strings.Repeat("kept", 25_000)),
		r.Stable.SetUint64([]byte(termKey), r.term))
	_, encoder := raft.NewInmemTransport("")
	sink, err := r.Snapshots.Create(raft.SnapshotVersionMax, 10, 1, raft.Configuration{}, 1, encoder)
	mustSucceed(t, err)
	mustSucceed(t, sink.Close(), r.Log.DeleteRange(1, 10))
	return r
}

func (r *rewriteFixture) appendEntries(n int, text string) error {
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

func (r *rewriteFixture) hasDeletedText() bool {
	b, err := os.ReadFile(filepath.Join(r.dir, "raft.db"))
	mustSucceed(r.t, err)
	return bytes.Contains(b, []byte("forgotten"))
}

// wantNoDataLoss simulates a crash by opening a copy of the current files, and checks that all acknowledged writes
// are present.
func (r *rewriteFixture) wantNoDataLoss(when string) {
	t, dir := r.t, r.t.TempDir()
	t.Helper()
	mustSucceed(t, os.CopyFS(dir, os.DirFS(r.dir)))
	s, err := openStore(t, dir, "c/me", false)
	mustSucceed(t, err)
	first, last, err := logBounds(s.Log)
	term, _ := s.Stable.GetUint64([]byte(termKey))
	old, _ := s.Stable.Get([]byte("old"))
	if first != 11 || last != r.last || term != r.term || string(old) != "n2" || err != nil {
		t.Fatalf("%s: entries %d to %d of %d, term %d of %d, old value %q: %v", when, first, last, r.last, term, r.term, old, err)
	}
	for index := first; index <= last; index++ {
		var have, want raft.Log
		mustSucceed(t, s.Log.GetLog(index, &have), r.Log.GetLog(index, &want))
		if !bytes.Equal(have.Data, want.Data) {
			t.Errorf("%s: entry %d differs", when, index)
		}
	}
	r.assertNoLeftoverCopy(dir)
}

func (r *rewriteFixture) assertNoLeftoverCopy(dir string) {
	r.t.Helper()
	if _, err := os.Stat(filepath.Join(dir, "raft.db"+copySuffix)); !errors.Is(err, os.ErrNotExist) {
		r.t.Errorf("a copy is left: %v", err)
	}
}

func TestRewriteRemovesDeletedBytes(t *testing.T) {
	for _, replacesOpen := range []bool{true, false} {
		t.Run(fmt.Sprint("open files can be replaced: ", replacesOpen), func(t *testing.T) {
			r := newRewriteFixture(t)
			r.file.hooks.canReplaceOpenFile = replacesOpen
			if !r.hasDeletedText() {
				t.Fatal("bbolt has removed the text itself")
			}
			mustSucceed(t, r.Rewrite(t.Context()), r.appendEntries(1, "after"))
			if r.hasDeletedText() {
				t.Error("the deleted text is still there")
			}
			r.wantNoDataLoss("afterwards")
		})
	}
}

func TestCrashAtAnyRewriteStepLosesNoData(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	r := newRewriteFixture(t)
	var steps []string
	r.file.hooks.beforeStep = func(step string) error {
		steps = append(steps, step)
		if step == "copy" { // writes are not blocked during this step
			mustSucceed(t, r.appendEntries(1, "meanwhile"))
			if r.term < 4 {
				r.term++
				mustSucceed(t, r.Stable.SetUint64([]byte(termKey), r.term))
			}
		}
		r.wantNoDataLoss("before " + step)
		return nil
	}
	mustSucceed(t, r.Rewrite(t.Context()))
	r.wantNoDataLoss("afterwards")
	if want := []string{"create", "copy", "complete", "rename", "sync"}; !slices.Equal(slices.Compact(steps), want) {
		t.Errorf("the steps are %v, want %v", steps, want)
	}
}

// failRewriteAtStep runs a rewrite in which the named step fails with ENOSPC.
func (r *rewriteFixture) failRewriteAtStep(failing string) {
	r.file.hooks.beforeStep = func(step string) error {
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

func TestFailedRewriteLeavesOldFileInUse(t *testing.T) {
	r := newRewriteFixture(t)
	for i, step := range []string{"create", "copy", "complete", "rename", "rename"} {
		r.file.hooks.canReplaceOpenFile = i < 4
		r.failRewriteAtStep(step)
		r.assertNoLeftoverCopy(r.dir)
		mustSucceed(t, r.appendEntries(1, "after"))
		r.wantNoDataLoss("after a failed " + step)
	}
	mustSucceed(t, r.Rewrite(t.Context()))
	if r.hasDeletedText() {
		t.Error("the next rewrite has left the deleted text")
	}
}

// The directory sync after the rename of raft.db fails. The store must then reject writes, because a power failure
// could undo the rename and lose everything written to the new file.
func TestStoreRejectsWritesAfterDirectorySyncFails(t *testing.T) {
	r := newRewriteFixture(t)
	r.failRewriteAtStep("sync")
	if r.appendEntries(1, "after") == nil || r.Stable.SetUint64([]byte(termKey), 2) == nil {
		t.Error("a write is acknowledged")
	}
	r.wantNoDataLoss("afterwards")
}

func TestEntriesOverwrittenDuringRewriteDoNotReappear(t *testing.T) {
	r := newRewriteFixture(t)
	var once sync.Once
	r.file.hooks.beforeStep = func(step string) error {
		if copied, _ := os.ReadFile(r.path + copySuffix); step == "copy" && bytes.Contains(copied, []byte("kept")) {
			once.Do(func() {
				mustSucceed(t, r.Log.DeleteRange(12, r.last))
				r.last = 11
				mustSucceed(t, r.appendEntries(30, "of a new leader"))
			})
		}
		return nil
	}
	mustSucceed(t, r.appendEntries(12, strings.Repeat("kept", 25_000)), r.Rewrite(t.Context()))
	var l raft.Log
	mustSucceed(t, r.Log.GetLog(12, &l))
	if string(l.Data) != "12 of a new leader" {
		t.Errorf("entry 12 is %.20q", l.Data)
	}
	r.wantNoDataLoss("afterwards")
}

func TestLogStaysReadableAndWritableDuringRewrites(t *testing.T) {
	r := newRewriteFixture(t)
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
		mustSucceed(t, r.appendEntries(1, "meanwhile"))
	}
	mustSucceed(t, <-done, <-done)
	r.wantNoDataLoss("afterwards")
}

func TestSecondProcessCannotLockFileDuringRewrite(t *testing.T) {
	long.SkipIfShort(t, "it waits a second for a lock")
	r := newRewriteFixture(t)
	second := make(chan error)
	go func() { // simulates a second process that opens the old file and waits for its lock
		bolt, err := openBolt(r.path)
		if err == nil {
			_ = bolt.Close()
		}
		second <- err
	}()
	mustSucceed(t, r.Rewrite(t.Context()))
	if <-second == nil {
		t.Error("it has the lock of a file that is replaced")
	}
	assertOpenFails(t, r.dir, "c/me", false, "in use")
}
