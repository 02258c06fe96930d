package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// File is the name of the archive in a node's folder. The names of its other files begin with it.
const File = "archive.db"

const (
	maxReaders = 4
	walBytes   = 8 << 20 // a checkpoint follows when the WAL has grown by this
	writeBytes = 2 << 20 // about what one write adds to the files
)

// DB is an archive in a node's folder. cluster.ArchiveStore describes its methods.
type DB struct {
	// Free returns how many bytes rows and their index may still take in a folder, or -1. Erasures and deletions ignore it.
	// It may be set before the first call.
	Free func(dir string) int64

	path     string
	seed     uint32
	log      hclog.Logger
	indexer  *indexer
	pageWork int // the budget of a page

	readers chan *conn // the idle ones; each is nil while there is no file

	// searches has a slot for each search that may read at once. The slots leave a reader to history, and a processor
	// to raft, because Go polls the network only every 10 ms while all processors are busy.
	searches *scheduler

	checking sync.Mutex // is held by Check, and taken before writing

	writing sync.Mutex // is held during I/O, so that Close waits for the writer
	file    *file      // nil while there is none
	raw     rawFiles
	check   *runningCheck // nil while there is none

	lastPage atomic.Pointer[id.Event] // where the last page of Changes has ended

	mu         sync.Mutex
	fault      error // the damage, or fs.ErrClosed
	coverage   archival.Coverage
	size       archival.Size
	generation int64 // see file.stamp
}

// Open opens the archive in a folder. The file is created by the first Write. owner names the cluster and the node, and fold
// is the function of which archival.Query speaks. Damage does not make Open fail: the methods report it until Rebuild.
func Open(dir, owner string, fold func(string) string, log hclog.Logger) (*DB, error) {
	path, err := filepath.Abs(filepath.Join(dir, File))
	if err != nil {
		return nil, err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil { // SQLite keeps its other files beside the target
		path = target
	}
	d := &DB{
		path: path, seed: checksum(0, []byte(owner)), log: log, indexer: newIndexer(fold), pageWork: pageWork,
		readers: make(chan *conn, maxReaders), searches: newScheduler(max(1, min(runtime.GOMAXPROCS(0)/2, maxReaders-1))),
	}
	if err := d.report(d.attach()); err != nil && !errors.Is(err, archival.ErrDamaged) {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// attach opens the file if there is one. The caller has taken all readers, and attach puts new ones back.
func (d *DB) attach() (err error) {
	var readers [maxReaders]*conn
	defer func() {
		for _, c := range readers {
			d.readers <- c
		}
	}()
	if err := install(d.path); err != nil {
		return err
	}
	if _, err := os.Lstat(d.path); errors.Is(err, fs.ErrNotExist) {
		return remove(d.path+"-wal", d.path+"-shm")
	}
	if d.raw.db, err = os.OpenFile(d.path, os.O_RDWR, 0); err != nil { // SQLite would open it for reading only
		return err
	}
	c, err := connect(d.path, d.seed)
	if err != nil {
		return err
	}
	d.file = &file{conn: c, indexer: d.indexer, path: d.path, aside: setAside(d.path)}
	err = d.file.load()
	d.raw.wal, _ = os.Open(d.path + "-wal") // a damaged file may have none
	d.raw.walIndex, _ = os.Open(d.path + "-shm")
	if err != nil {
		return err
	}
	for i := range readers {
		if readers[i], err = connect(d.path, d.seed); err != nil {
			return err
		}
		readers[i].exec(readerSettings)
		if err := readers[i].done(); err != nil {
			return err
		}
	}
	return d.publish()
}

// detach waits for all readers, takes them, and closes the file.
func (d *DB) detach() (err error) {
	d.stopCheck(archival.ErrDamaged) // after Close, Check returns the fault
	for range maxReaders {
		err = errors.Join(err, (<-d.readers).close())
	}
	if d.file != nil {
		err = errors.Join(err, d.file.close())
	}
	d.file = nil
	return errors.Join(err, d.raw.close())
}

// Close closes the archive.
func (d *DB) Close() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	fault := d.failure()
	if d.file != nil && d.file.wal != nil && (fault == nil || errors.As(fault, new(*badRecords))) {
		_ = d.file.wipe() // closing makes a checkpoint
		d.file.stamp()
	}
	d.setFault(fs.ErrClosed)
	err := d.detach()
	for range maxReaders {
		d.readers <- nil
	}
	return err
}

func (d *DB) failure() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault
}

func (d *DB) setFault(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = err
}

// report returns an error with the name of the file. It records damage, so that Work reports what a reader has found.
func (d *DB) report(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s: %w", d.path, classify(err))
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fault == nil && errors.Is(err, archival.ErrDamaged) {
		d.fault = err
	}
	return err
}

// publish sets what Coverage and Size return.
func (d *DB) publish() error {
	db, wal, err := d.file.sizes()
	m := d.file.meta
	d.mu.Lock()
	defer d.mu.Unlock()
	d.generation = m.generation
	d.coverage, d.size = d.file.manifest.coverage, archival.Size{Messages: m.messages, FileBytes: db + wal, Unindexed: m.unindexed}
	return err
}

// Coverage implements cluster.ArchiveStore.
func (d *DB) Coverage() archival.Coverage {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.coverage
}

// Size implements cluster.ArchiveStore. Unindexed leaves out the newest rows, until they fill a segment.
func (d *DB) Size() archival.Size {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.size
}

// modify calls change if there is a file. With create, it makes one first.
func (d *DB) modify(create bool, change func(*file) error) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	if err := d.failure(); err != nil || (d.file == nil && !create) {
		return err
	}
	if d.file == nil {
		if err := d.replace(func(*file) error { return nil }); err != nil {
			return d.report(err)
		}
	}
	db, wal, err := d.file.sizes()
	short := d.short()
	if (short && wal > walBytes) || wal > db+8*walBytes {
		d.stopCheck(errors.New("the check was stopped, because the write-ahead log has grown too large meanwhile"))
	}
	if err == nil && d.check == nil && (wal-d.file.wiped > walBytes || (short && wal > 0)) {
		// Only a WAL that has grown too large for the disk makes the writer wait for readers.
		if err = classify(d.checkpoint(short || wal > 8*walBytes)); errors.Is(err, errFull) || errors.Is(err, errBusy) {
			err = nil // the change may still fit
		}
	}
	if err == nil {
		err = change(d.file)
	}
	if err == nil {
		err = d.publish()
	}
	return d.report(err)
}

// short reports whether only the spare space is left on the disk.
func (d *DB) short() bool {
	_, wal, _ := d.file.sizes()
	return d.lacks(wal)
}

// lacks reports whether the archive may not grow by some bytes and one more write.
func (d *DB) lacks(bytes int64) bool {
	if d.Free == nil {
		return false
	}
	free := d.Free(filepath.Dir(d.path))
	return free >= 0 && free < bytes+writeBytes
}

// checkpoint empties the WAL if no reader is active. With wait, it waits for them, which takes the time of one page.
func (d *DB) checkpoint(wait bool) error {
	if err := d.file.checkpoint(false); err != nil || (!wait && len(d.readers) < maxReaders) {
		return err
	}
	for range maxReaders {
		c := <-d.readers
		defer func() { d.readers <- c }()
	}
	return d.file.checkpoint(true)
}

// Write implements cluster.ArchiveStore. Only erasures and deletions may use the spare space.
func (d *DB) Write(b archival.Batch, c archival.Coverage) error {
	return d.modify(true, func(f *file) error {
		grows := slices.ContainsFunc(b.Rows, func(r archival.Row) bool { return !r.Deleted() })
		if grows && d.short() {
			return errFull
		}
		err := f.write(b, c)
		if err == nil {
			f.removeNeedless()
		}
		return err
	})
}

// Work implements cluster.ArchiveStore.
func (d *DB) Work(ctx context.Context) (more bool, err error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	err = d.modify(false, func(f *file) (err error) {
		f.short = d.short() || d.check != nil
		for _, step := range []func() (bool, error){f.purge, f.index, f.shrink} {
			if more, err = step(); more || err != nil {
				return err
			}
		}
		if f.shrunk && d.check == nil {
			f.shrunk = false
			if err := d.checkpoint(true); !errors.Is(err, errBusy) {
				return err
			}
		}
		return nil
	})
	return more && err == nil, err
}

// Scrub implements cluster.ArchiveStore.
func (d *DB) Scrub(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return d.modify(false, func(f *file) error {
		if d.check != nil { // the caller tries again
			return archival.ErrPurging
		}
		if err := f.dropMarkedIndexes(); err != nil {
			return err
		}
		if err := d.checkpoint(true); err != nil {
			return err
		}
		f.aside = setAside(d.path)
		if len(f.aside) > 0 {
			return fmt.Errorf("%s: %w", filepath.Base(f.aside[0]), archival.ErrSetAside)
		}
		return nil
	})
}

// read calls look in a transaction, if there is a file.
func (d *DB) read(ctx context.Context, look func(*view)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var c *conn
	select {
	case c = <-d.readers:
		defer func() { d.readers <- c }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := d.failure(); err != nil || c == nil {
		return err
	}
	// Readers must not wait for the writer to notice an older copy, because another node would take it for all there is.
	if info, err := d.raw.db.Stat(); err == nil && !info.ModTime().Equal(c.cachedAt) {
		c.cachedAt = info.ModTime()
		c.dropCache()
	}
	d.mu.Lock()
	generation := d.generation
	d.mu.Unlock()
	return d.report(c.transact("BEGIN", func() {
		if readGeneration(c) < generation {
			c.damaged(olderCopy)
		}
		look(&view{conn: c, indexer: d.indexer, meta: readMeta(c)})
	}))
}
