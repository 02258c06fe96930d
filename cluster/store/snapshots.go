package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/raftlog"
)

const (
	snapshotsDir     = "snapshots" // raft dictates these two names and the suffix
	stateFile        = "state.bin"
	unfinishedSuffix = ".tmp"
	snapshotsKept    = 2
)

// snapshotDir stores snapshots in files that only their owner can read, deletes unfinished snapshots, and detects
// damaged metadata. Raft's own store does none of this.
type snapshotDir struct {
	*raft.FileSnapshotStore
	path string
	log  hclog.Logger
}

// removeUnfinishedSnapshots deletes the snapshots that a crash has interrupted. No other process may be using the data
// directory.
func removeUnfinishedSnapshots(dir string, log hclog.Logger) error {
	unfinished, err := fs.Glob(os.DirFS(dir), snapshotsDir+"/*"+unfinishedSuffix)
	if err != nil {
		return err
	}
	for _, name := range unfinished {
		p := filepath.Join(dir, name)
		if err := os.RemoveAll(p); err != nil {
			return explainError(p, err)
		}
		log.Info("deleted a snapshot that was not finished", "name", filepath.Base(p))
	}
	return nil
}

// openSnapshots opens the snapshot store in a node's data directory.
func openSnapshots(dir string, log hclog.Logger) (*snapshotDir, error) {
	path := filepath.Join(dir, snapshotsDir)
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, explainError(path, err)
	}
	if err := makeTreePrivate(path); err != nil {
		return nil, err
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, raftlog.NewStateless(log))
	if err != nil {
		return nil, explainError(path, err)
	}
	return &snapshotDir{files, path, log}, nil
}

// MakePrivate removes a file's group and other permissions. It leaves the file unchanged, without an error, if
// another user owns it.
func MakePrivate(path string, info fs.FileInfo) error {
	mode := info.Mode().Perm()
	if mode&0o077 == 0 {
		return nil
	}
	if err := os.Chmod(path, mode&0o700); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// makeTreePrivate makes a directory and its contents accessible only to their owner. It returns an error if this
// process cannot read one of the files.
func makeTreePrivate(path string) error {
	return filepath.WalkDir(path, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return explainError(p, err)
		}
		info, err := d.Info()
		if err != nil {
			return explainError(p, err)
		}
		if err := MakePrivate(p, info); err != nil {
			return explainError(p, err)
		}
		if d.IsDir() {
			return nil
		}
		f, err := os.Open(p)
		if err != nil {
			return explainError(p, err)
		}
		return f.Close()
	})
}

// keepOnly deletes all snapshots that are not listed in ids, which is sorted newest first. The caller must have
// established that the listed snapshots and the log hold all data.
//
// A surplus old snapshot is no sign of damage. Raft does not sync its deletions, so a power cut can undo them.
func (s *snapshotDir) keepOnly(ids []string) error {
	all, err := fs.Glob(os.DirFS(s.path), "*-*-*")
	if err != nil {
		return err
	}
	for _, name := range all {
		if slices.Contains(ids, name) {
			continue
		}
		if len(ids) < snapshotsKept || snapshotIndex(name) > snapshotIndex(ids[len(ids)-1]) {
			s.log.Warn("deleting a snapshot that is damaged: an older one and the log hold the same", "name", name)
		}
		path := filepath.Join(s.path, name)
		if err := os.RemoveAll(path); err != nil {
			return explainError(path, err)
		}
	}
	return nil
}

// snapshotIndex returns the log index in a snapshot's name, which has the form TERM-INDEX-TIME. It returns zero for any
// other name.
func snapshotIndex(name string) (index uint64) {
	var term uint64
	_, _ = fmt.Sscanf(name, "%d-%d-", &term, &index)
	return index
}

// Create implements raft.SnapshotStore.
func (s *snapshotDir) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(v, index, term, c, ci, t)
	if err != nil {
		return nil, err
	}
	f := &fileSink{sink, filepath.Join(s.path, sink.ID()+unfinishedSuffix)}
	if err := makeTreePrivate(f.path); err != nil {
		return nil, errors.Join(err, f.Cancel())
	}
	meta := &raft.SnapshotMeta{Version: v, Index: index, Term: term, Configuration: c, ConfigurationIndex: ci}
	if err := writeMetaSum(f.path, meta); err != nil {
		return nil, errors.Join(err, f.Cancel())
	}
	// Raft has created its two files by now. It syncs their content, but not the directory with their names.
	if err := syncParentDir(f.statePath()); err != nil {
		return nil, errors.Join(err, f.Cancel())
	}
	return f, nil
}

// Open implements raft.SnapshotStore. It verifies the checksums of the state and of the metadata.
func (s *snapshotDir) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, source, err := s.FileSnapshotStore.Open(id)
	if err != nil {
		return nil, nil, err
	}
	if err := checkMeta(filepath.Join(s.path, id), meta); err != nil {
		return nil, nil, errors.Join(err, source.Close())
	}
	return meta, source, nil
}

// fileSink is a snapshot that is being written.
type fileSink struct {
	raft.SnapshotSink
	path string // the snapshot's temporary directory
}

func (s *fileSink) statePath() string { return filepath.Join(s.path, stateFile) }

// Close implements io.Closer and finishes the snapshot.
func (s *fileSink) Close() error { return s.removeOnError(s.SnapshotSink.Close()) }

// Cancel implements raft.SnapshotSink.
func (s *fileSink) Cancel() error { return s.removeOnError(s.SnapshotSink.Cancel()) }

// removeOnError deletes the unfinished snapshot's files if err is not nil. On a full disk raft leaves the state file
// open, so removeOnError truncates it first to free the space immediately.
func (s *fileSink) removeOnError(err error) error {
	if err == nil {
		return nil
	}
	_ = os.Truncate(s.statePath(), 0) // the file may not exist
	return errors.Join(err, os.RemoveAll(s.path))
}
