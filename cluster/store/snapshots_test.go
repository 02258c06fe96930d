package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// beginSnapshot creates a snapshot and does not finish it.
func (s *testStore) beginSnapshot() raft.SnapshotSink {
	s.t.Helper()
	_, trans := raft.NewInmemTransport("me")
	sink, err := s.Snapshots.Create(1, 200, 1, raft.Configuration{}, 1, trans)
	s.must(err)
	_, err = sink.Write(make([]byte, 1<<20))
	s.must(err)
	return sink
}

// nonPrivatePaths returns the files and directories that have group or other permissions.
func (s *testStore) nonPrivatePaths() (open []string) {
	s.t.Helper()
	s.must(filepath.WalkDir(s.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == s.dir {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			open = append(open, path+" "+info.Mode().String())
		}
		return err
	}))
	return open
}

func TestStoreFilesAreAccessibleOnlyToOwner(t *testing.T) {
	f := newTestStore(t, 50, 100)
	f.beginSnapshot()
	if open := f.nonPrivatePaths(); len(open) > 0 {
		t.Errorf("others may use %q", open)
	}
	f.must(f.Close())
	for _, path := range f.snapshotDirs() { // earlier releases used these permissions
		f.must(os.Chmod(path, 0o755))
	}
	f.must(os.Chmod(filepath.Join(f.snapshotDirs()[0], "state.bin"), 0o644))
	f.must(f.open(false))
	if open := f.nonPrivatePaths(); len(open) > 0 {
		t.Errorf("after a start others may use %q", open)
	}
}

func TestUnfinishedSnapshotIsDeleted(t *testing.T) {
	f := newTestStore(t, 100)
	f.beginSnapshot()
	f.must(f.Close())
	if len(f.snapshotDirs()) != 2 {
		t.Fatalf("there are %q", f.snapshotDirs())
	}
	f.must(f.open(false))
	if len(f.snapshotDirs()) != 1 {
		t.Errorf("after a start there are %q", f.snapshotDirs())
	}
}

// diskFullSink simulates a snapshot sink on a full disk. Like raft's own sink, it returns the error and leaves the
// file behind.
type diskFullSink struct{ raft.SnapshotSink }

func (diskFullSink) Close() error  { return syscall.ENOSPC }
func (diskFullSink) Cancel() error { return syscall.ENOSPC }

func TestFailedSnapshotFreesItsDiskSpace(t *testing.T) {
	for what, end := range map[string]func(raft.SnapshotSink) error{
		"close": raft.SnapshotSink.Close, "cancel": raft.SnapshotSink.Cancel,
	} {
		f := newTestStore(t, 100)
		f.beginSnapshot()
		torn := f.snapshotDirs()[1]
		if !strings.HasSuffix(torn, unfinishedSuffix) {
			t.Fatalf("%s is not the unfinished one", torn)
		}
		if err := end(&fileSink{diskFullSink{}, torn}); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := os.Stat(torn); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: it is still there: %v", what, err)
		}
	}
}

func TestErrorsIncludeOperatorAdvice(t *testing.T) {
	f := newTestStore(t)
	path := filepath.Join(f.dir, "raft.db")
	for _, c := range []struct {
		err      error
		what, do string
	}{
		{&fs.PathError{Op: "open", Path: path, Err: syscall.EACCES}, path + " belongs to another user", "sudo chown -R "},
		{&fs.PathError{Op: "write", Path: path, Err: syscall.ENOSPC}, path + " cannot be used", "Free some space"},
		{&fs.PathError{Op: "read", Path: path, Err: syscall.EIO}, "input/output error", ""},
	} {
		var e *Error
		if !errors.As(explainError(path, c.err), &e) || !strings.Contains(e.What, c.what) || !strings.Contains(e.Do, c.do) || !errors.Is(e, c.err) {
			t.Errorf("%+v, want %q and %q", e, c.what, c.do)
		}
	}
	if e := explainError(filepath.Join(f.dir, "snapshots", "1-2-3", "meta.json"), fs.ErrPermission); !strings.HasSuffix(e.(*Error).Do, " "+f.dir) {
		t.Errorf("it says %q", e.(*Error).Do)
	}
}

func TestDataDirectoryIsNotTakenForPattern(t *testing.T) {
	for _, name := range []string{"chat[1]", "chat[", "chat?", "*"} {
		parent := t.TempDir()
		var stores []*testStore
		for _, name := range []string{"chat1", name} {
			f := &testStore{t: t, dir: filepath.Join(parent, name)}
			f.must(os.Mkdir(f.dir, 0o700))
			f.must(f.open(true))
			f.addSnapshot(uint64(100+len(stores)), 1).beginSnapshot()
			f.must(f.Close())
			stores = append(stores, f)
		}
		stores[1].must(stores[1].open(false))
		for i, want := range []int{2, 1} {
			if left, _ := os.ReadDir(filepath.Join(stores[i].dir, snapshotsDir)); len(left) != want {
				t.Errorf("after a start in %s, %s has %v, want %d snapshots", name, stores[i].dir, left, want)
			}
		}
	}
}
