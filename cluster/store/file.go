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
	copySuffix   = ".copy" // of the file that is to replace raft.db
	copiedAtOnce = 1 << 20 // bytes of entries in one write to the copy; raft waits for one such write at most
	entryFrame   = 128     // about the bytes that an entry takes beside its data
)

// errCut means that a copy has entries that the log no longer has.
var errCut = errors.New("entries were deleted while the log was copied")

// file is raft.db as a log and a stable store. bbolt keeps what was deleted in free pages and in the slack
// of used ones, so rewrite replaces the file by a copy while raft uses it.
type file struct {
	path string
	disk disk

	writing sync.Mutex      // held for each write, with its I/O; guards the next three
	keys    map[string]bool // of the stable store, which cannot list them
	cuts    int             // how often entries were deleted or overwritten
	broken  error           // why nothing may be written any more

	reading sync.RWMutex          // held for reading during each read
	bolt    *raftboltdb.BoltStore // changes under both locks
}

// disk is how a file is replaced. Tests change it.
type disk struct {
	replacesOpen bool                    // a file can be replaced while it is open
	before       func(step string) error // is called before each step, which fails with its error
}

// openFile opens raft.db, whose stable store has these keys, and deletes an unfinished copy.
func openFile(path string, keys map[string]bool) (*file, error) {
	if target, err := filepath.EvalSymlinks(path); err == nil { // else a copy would replace only the link
		path = target
	}
	bolt, err := openBolt(path)
	if err != nil {
		return nil, err
	}
	// The last process may have died between a rename and its sync. A power cut must not bring the old file
	// back after this process has written to the new one.
	if err := errors.Join(removeIfThere(path+copySuffix), syncFolder(path)); err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	return &file{path: path, keys: keys, bolt: bolt, disk: disk{runtime.GOOS != "windows", func(string) error { return nil }}}, nil
}

// openBolt opens and locks a file. A process that waits for the lock gets it when the owner has replaced
// that file, so openBolt checks that the path still names what it has locked.
func openBolt(path string) (*raftboltdb.BoltStore, error) {
	var locked *os.File
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout:        time.Second, // without it, a second process on the folder would wait for ever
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

func removeIfThere(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// syncFolder makes the name of a file durable. Windows cannot sync a folder.
func syncFolder(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

// rewrite replaces the file by a copy of its entries and keys. Writes continue until the copy lacks only
// one batch of entries, and wait for that batch, a rename and a sync. Until the rename the old file has
// everything, and from then on the new one has. Only one rewrite may run at a time.
func (f *file) rewrite(ctx context.Context) (err error) {
	path := f.path + copySuffix
	defer func() { err = errors.Join(err, removeIfThere(path)) }()
	if err := errors.Join(f.disk.before("create"), removeIfThere(path)); err != nil {
		return err
	}
	other, err := openBolt(path) // its lock begins before that of the old file ends
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, other.Close()) }() // the old file after the swap; freeing it may take long
	f.writing.Lock()
	cuts := f.cuts
	f.writing.Unlock()
	for swapped := false; !swapped && err == nil; {
		if err = ctx.Err(); err == nil {
			other, swapped, err = f.copyMore(other, cuts)
		}
	}
	return err
}

// copyMore does one write to a copy that began after a number of cuts. If that completes the copy, it
// swaps the files. It returns the file that is not in use.
func (f *file) copyMore(to *raftboltdb.BoltStore, cuts int) (other *raftboltdb.BoltStore, swapped bool, err error) {
	f.writing.Lock()
	write, completes, err := f.lacksLocked(to, cuts)
	if err != nil || !completes {
		f.writing.Unlock()
		if err == nil {
			err = f.step("copy", write)
		}
		return to, false, err
	}
	defer f.writing.Unlock()
	if err := f.step("complete", write); err != nil {
		return to, false, err
	}
	if !f.disk.replacesOpen {
		return to, true, f.swapClosedLocked(to)
	}
	if err := f.step("rename", func() error { return os.Rename(f.path+copySuffix, f.path) }); err != nil {
		return to, false, err
	}
	f.reading.Lock()
	other, f.bolt = f.bolt, to
	f.reading.Unlock()
	// If this fails, a power cut could bring the old file back, without what was acknowledged since.
	f.broken = f.step("sync", func() error { return syncFolder(f.path) })
	return other, true, f.broken
}

func (f *file) step(name string, do func() error) error {
	if err := f.disk.before(name); err != nil {
		return err
	}
	return do()
}

// lacksLocked returns the next write that a copy needs, and whether that is the last one.
func (f *file) lacksLocked(to *raftboltdb.BoltStore, cuts int) (write func() error, completes bool, err error) {
	switch {
	case f.broken != nil:
		return nil, false, f.broken
	case f.cuts != cuts:
		return nil, false, errCut
	}
	for key := range f.keys {
		value, err := f.bolt.Get([]byte(key))
		if errors.Is(err, raftboltdb.ErrKeyNotFound) { // its write has failed
			continue
		} else if err != nil {
			return nil, false, err
		}
		if have, _ := to.Get([]byte(key)); !bytes.Equal(have, value) {
			return func() error { return to.Set([]byte(key), value) }, false, nil
		}
	}
	first, last, err := ends(f.bolt)
	copied, e := to.LastIndex()
	var entries []*raft.Log
	next := max(first, copied+1)
	for size := 0; err == nil && next <= last && size < copiedAtOnce; next++ {
		l := new(raft.Log)
		err = f.bolt.GetLog(next, l)
		entries, size = append(entries, l), size+len(l.Data)+entryFrame
	}
	return func() error { return to.StoreLogs(entries) }, next > last, errors.Join(err, e)
}

// swapClosedLocked swaps the files where open ones cannot be renamed. Only the lock of the node's folder
// keeps a second process out meanwhile. If the rename fails, the old file is opened again.
func (f *file) swapClosedLocked(to *raftboltdb.BoltStore) error {
	f.reading.Lock()
	defer f.reading.Unlock()
	err := errors.Join(to.Close(), f.bolt.Close())
	if err == nil {
		err = f.step("rename", func() error { return os.Rename(f.path+copySuffix, f.path) })
	}
	var bolt *raftboltdb.BoltStore
	bolt, f.broken = openBolt(f.path)
	if f.broken == nil {
		f.bolt = bolt
	}
	return errors.Join(err, f.broken)
}

// write runs a change of the file.
func (f *file) write(change func() error) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.broken != nil {
		return f.broken
	}
	return change()
}

// StoreLog implements raft.LogStore.
func (f *file) StoreLog(l *raft.Log) error { return f.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (f *file) StoreLogs(entries []*raft.Log) error {
	return f.write(func() error {
		if last, _ := f.bolt.LastIndex(); len(entries) > 0 && entries[0].Index <= last {
			f.cuts++
		}
		return f.bolt.StoreLogs(entries)
	})
}

// DeleteRange implements raft.LogStore.
func (f *file) DeleteRange(from, to uint64) error {
	return f.write(func() error {
		f.cuts++
		return f.bolt.DeleteRange(from, to)
	})
}

// Set implements raft.StableStore.
func (f *file) Set(key, value []byte) error {
	return f.write(func() error {
		f.keys[string(key)] = true
		return f.bolt.Set(key, value)
	})
}

// SetUint64 implements raft.StableStore.
func (f *file) SetUint64(key []byte, value uint64) error {
	return f.write(func() error {
		f.keys[string(key)] = true
		return f.bolt.SetUint64(key, value)
	})
}

// Close implements io.Closer.
func (f *file) Close() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.broken = bolterrors.ErrDatabaseNotOpen
	return f.bolt.Close()
}

// FirstIndex implements raft.LogStore.
func (f *file) FirstIndex() (uint64, error) {
	f.reading.RLock()
	defer f.reading.RUnlock()
	return f.bolt.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (f *file) LastIndex() (uint64, error) {
	f.reading.RLock()
	defer f.reading.RUnlock()
	return f.bolt.LastIndex()
}

// GetLog implements raft.LogStore.
func (f *file) GetLog(index uint64, l *raft.Log) error {
	f.reading.RLock()
	defer f.reading.RUnlock()
	return f.bolt.GetLog(index, l)
}

// Get implements raft.StableStore.
func (f *file) Get(key []byte) ([]byte, error) {
	f.reading.RLock()
	defer f.reading.RUnlock()
	return f.bolt.Get(key)
}

// GetUint64 implements raft.StableStore.
func (f *file) GetUint64(key []byte) (uint64, error) {
	f.reading.RLock()
	defer f.reading.RUnlock()
	return f.bolt.GetUint64(key)
}
