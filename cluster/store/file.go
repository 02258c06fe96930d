package store

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

const (
	copySuffix     = ".copy" // suffix of the new file that will replace raft.db
	copyBatchBytes = 1 << 20 // bytes of entries per write to the copy; raft is blocked for at most one such write
	entryOverhead  = 128     // approximate bytes per entry in addition to its data
)

// errLogTruncated means that entries were deleted or overwritten during a rewrite, so the copy is outdated.
var errLogTruncated = errors.New("entries were deleted while the log was copied")

// boltFile implements raft's log store and stable store on raft.db. bbolt leaves deleted data in free pages and in
// the unused part of live pages. To remove that data, rewrite replaces the file with a copy while raft keeps using
// it.
type boltFile struct {
	path  string
	hooks rewriteHooks

	writeMu     sync.Mutex      // held for each write, including its I/O; guards the next three fields
	keys        map[string]bool // keys in the stable store, which has no way to list them
	truncations int             // number of times that entries were deleted or overwritten
	fatalErr    error           // if set, all writes fail with this error

	readMu sync.RWMutex          // read-locked during each read
	bolt   *raftboltdb.BoltStore // replaced only while both locks are held
}

// rewriteHooks controls how rewrite replaces the file. Tests override it to inject faults.
type rewriteHooks struct {
	canReplaceOpenFile bool                    // the OS can replace a file while it is open
	beforeStep         func(step string) error // called before each step; an error makes the step fail
}

// openFile opens raft.db and deletes any unfinished copy. keys lists the keys that exist in its stable store.
func openFile(path string, keys map[string]bool) (*boltFile, error) {
	if target, err := filepath.EvalSymlinks(path); err == nil { // otherwise a rewrite would replace the link instead of its target
		path = target
	}
	bolt, err := openBolt(path)
	if err != nil {
		return nil, err
	}
	// The previous process may have crashed between the rename and the directory sync. A power failure must not bring
	// back the old file after this process has written to the new one.
	if err := errors.Join(removeIfExists(path+copySuffix), syncParentDir(path)); err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	return &boltFile{path: path, keys: keys, bolt: bolt, hooks: rewriteHooks{runtime.GOOS != "windows", func(string) error { return nil }}}, nil
}

// openBolt opens and locks a bbolt file, and then verifies that path still refers to the locked file. While this
// process waited for the lock, the lock's holder may have replaced the file, which would leave this process with a
// lock on the old file.
func openBolt(path string) (*raftboltdb.BoltStore, error) {
	var locked *os.File
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout:        time.Second, // without a timeout, a second process using the directory would wait forever
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
			OpenFile: func(name string, flag int, mode os.FileMode) (f *os.File, err error) {
				locked, err = os.OpenFile(name, flag, mode)
				return locked, err
			},
		},
		MsgpackUseNewTimeFormat: true,
	})
	if err != nil {
		return nil, err
	}
	have, err := locked.Stat()
	named, e := os.Stat(path)
	if err = errors.Join(err, e); err == nil && !os.SameFile(have, named) {
		err = bolterrors.ErrTimeout
	}
	if err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	return bolt, nil
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// syncParentDir fsyncs the directory that contains path, so that the file's name survives a crash. It does nothing on
// Windows, which cannot sync directories.
func syncParentDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// rewrite replaces the file with a fresh copy of its entries and keys. Writes are blocked only during the last batch
// of entries, the rename and the directory sync. The old file is complete until the rename, and the new file is
// complete from then on. Only one rewrite may run at a time.
func (f *boltFile) rewrite(ctx context.Context) (err error) {
	path := f.path + copySuffix
	defer func() { err = errors.Join(err, removeIfExists(path)) }()
	if err := errors.Join(f.hooks.beforeStep("create"), removeIfExists(path)); err != nil {
		return err
	}
	other, err := openBolt(path) // the copy is locked before the old file is unlocked
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, other.Close()) }() // after the swap this closes the old file, which may be slow to free
	f.writeMu.Lock()
	truncations := f.truncations
	f.writeMu.Unlock()
	for swapped := false; !swapped && err == nil; {
		if err = ctx.Err(); err == nil {
			other, swapped, err = f.copyNextBatch(other, truncations)
		}
	}
	return err
}

// copyNextBatch writes the next batch of data to the new copy of raft.db, and swaps the two files if the copy is then
// complete. truncations is the value of f.truncations when copying began. The returned store is the one not in use,
// which is the copy before the swap and the old file after the swap.
func (f *boltFile) copyNextBatch(to *raftboltdb.BoltStore, truncations int) (other *raftboltdb.BoltStore, swapped bool, err error) {
	f.writeMu.Lock()
	write, completes, err := f.nextCopyWriteLocked(to, truncations)
	if err != nil || !completes {
		f.writeMu.Unlock()
		if err == nil {
			err = f.runStep("copy", write)
		}
		return to, false, err
	}
	defer f.writeMu.Unlock()
	if err := f.runStep("complete", write); err != nil {
		return to, false, err
	}
	if !f.hooks.canReplaceOpenFile {
		return to, true, f.closeAndSwapLocked(to)
	}
	if err := f.runStep("rename", func() error { return os.Rename(f.path+copySuffix, f.path) }); err != nil {
		return to, false, err
	}
	f.readMu.Lock()
	other, f.bolt = f.bolt, to
	f.readMu.Unlock()
	// If this sync fails, a power failure could bring back the old file and lose writes acknowledged since the
	// rename.
	f.fatalErr = f.runStep("sync", func() error { return syncParentDir(f.path) })
	return other, true, f.fatalErr
}

func (f *boltFile) runStep(name string, do func() error) error {
	if err := f.hooks.beforeStep(name); err != nil {
		return err
	}
	return do()
}

// nextCopyWriteLocked returns the next write that the copy needs, and reports whether that write completes the copy.
func (f *boltFile) nextCopyWriteLocked(to *raftboltdb.BoltStore, truncations int) (write func() error, completes bool, err error) {
	switch {
	case f.fatalErr != nil:
		return nil, false, f.fatalErr
	case f.truncations != truncations:
		return nil, false, errLogTruncated
	}
	for key := range f.keys {
		value, err := f.bolt.Get([]byte(key))
		if errors.Is(err, raftboltdb.ErrKeyNotFound) { // the write of this key failed
			continue
		} else if err != nil {
			return nil, false, err
		}
		if have, _ := to.Get([]byte(key)); !bytes.Equal(have, value) {
			return func() error { return to.Set([]byte(key), value) }, false, nil
		}
	}
	first, last, err := logBounds(f.bolt)
	copied, e := to.LastIndex()
	var entries []*raft.Log
	next := max(first, copied+1)
	for size := 0; err == nil && next <= last && size < copyBatchBytes; next++ {
		l := new(raft.Log)
		err = readEntry(f.bolt, next, l)
		entries, size = append(entries, l), size+len(l.Data)+entryOverhead
	}
	return func() error { return to.StoreLogs(entries) }, next > last, errors.Join(err, e)
}

// closeAndSwapLocked swaps the files on systems that cannot rename open files. While both are closed, only the data
// directory's lock excludes other processes. If the rename fails, the old file is reopened.
func (f *boltFile) closeAndSwapLocked(to *raftboltdb.BoltStore) error {
	f.readMu.Lock()
	defer f.readMu.Unlock()
	err := errors.Join(to.Close(), f.bolt.Close())
	if err == nil {
		err = f.runStep("rename", func() error { return os.Rename(f.path+copySuffix, f.path) })
	}
	var bolt *raftboltdb.BoltStore
	bolt, f.fatalErr = openBolt(f.path)
	if f.fatalErr == nil {
		f.bolt = bolt
	}
	return errors.Join(err, f.fatalErr)
}

// withWriteLock calls the given function with f.writeMu held. It returns f.fatalErr instead if that is set.
func (f *boltFile) withWriteLock(change func() error) error {
	f.writeMu.Lock()
	defer f.writeMu.Unlock()
	if f.fatalErr != nil {
		return f.fatalErr
	}
	return change()
}

// StoreLog implements raft.LogStore.
func (f *boltFile) StoreLog(l *raft.Log) error { return f.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. It stores each entry with its checksum.
func (f *boltFile) StoreLogs(entries []*raft.Log) error {
	entries = withSums(entries)
	return f.withWriteLock(func() error {
		if last, _ := f.bolt.LastIndex(); len(entries) > 0 && entries[0].Index <= last {
			f.truncations++
		}
		return f.bolt.StoreLogs(entries)
	})
}

// DeleteRange implements raft.LogStore.
func (f *boltFile) DeleteRange(from, to uint64) error {
	return f.withWriteLock(func() error {
		f.truncations++
		return f.bolt.DeleteRange(from, to)
	})
}

// Set implements raft.StableStore.
func (f *boltFile) Set(key, value []byte) error {
	return f.withWriteLock(func() error {
		f.keys[string(key)] = true
		return f.bolt.Set(key, value)
	})
}

// SetUint64 implements raft.StableStore.
func (f *boltFile) SetUint64(key []byte, value uint64) error {
	return f.withWriteLock(func() error {
		f.keys[string(key)] = true
		return f.bolt.SetUint64(key, value)
	})
}

// Close implements io.Closer.
func (f *boltFile) Close() error {
	f.writeMu.Lock()
	defer f.writeMu.Unlock()
	f.fatalErr = bolterrors.ErrDatabaseNotOpen
	return f.bolt.Close()
}

// FirstIndex implements raft.LogStore.
func (f *boltFile) FirstIndex() (uint64, error) {
	f.readMu.RLock()
	defer f.readMu.RUnlock()
	return f.bolt.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (f *boltFile) LastIndex() (uint64, error) {
	f.readMu.RLock()
	defer f.readMu.RUnlock()
	return f.bolt.LastIndex()
}

// GetLog implements raft.LogStore.
func (f *boltFile) GetLog(index uint64, l *raft.Log) error {
	f.readMu.RLock()
	defer f.readMu.RUnlock()
	return f.bolt.GetLog(index, l)
}

// Get implements raft.StableStore.
func (f *boltFile) Get(key []byte) ([]byte, error) {
	f.readMu.RLock()
	defer f.readMu.RUnlock()
	return f.bolt.Get(key)
}

// GetUint64 implements raft.StableStore.
func (f *boltFile) GetUint64(key []byte) (uint64, error) {
	f.readMu.RLock()
	defer f.readMu.RUnlock()
	return f.bolt.GetUint64(key)
}
