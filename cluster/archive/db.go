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
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// File is the archive's file name in a node's data directory. It is also the prefix of the archive's auxiliary files.
const File = "archive.db"

const (
	maxReaders          = 4
	checkpointWALBytes  = 8 << 20   // WAL growth that triggers a checkpoint
	checkpointInterval  = time.Hour // a quiet archive checkpoints too, because one damaged byte in the WAL loses all later writes
	estimatedWriteBytes = 2 << 20   // approximate growth of the files per write
)

// DB is an archive in a node's data directory. Its methods are documented on cluster.ArchiveStore.
type DB struct {
	// Free returns how many more bytes rows and their index may use in dir, or -1 for no known limit. Erasures and
	// deletions ignore the limit. Free is optional, and must be set before the first method call.
	Free func(dir string) int64

	path     string
	seed     uint32
	log      hclog.Logger
	indexer  *indexer
	pageWork int             // work budget for one page of results
	readOnly *readOnlyAccess // nil unless OpenReadOnly has opened the archive

	readers chan *conn // idle read connections; they are nil while there is no file

	// searches limits the number of concurrent searches. The limit leaves one read connection free for history
	// queries. It also leaves one CPU free for raft, because Go polls the network only every 10 ms while all CPUs are
	// busy.
	searches *searchScheduler

	checkMu sync.Mutex // held while DB.Check runs; acquired before writeMu

	writeMu sync.Mutex // held during I/O, so that Close waits for the writer
	file    *file      // nil while no file is open
	raw     rawFiles
	check   *runningCheck // the integrity check in progress, or nil

	checkpointedAt time.Time // when a checkpoint was last attempted; guarded by writeMu

	lastPageEnd atomic.Pointer[id.Event] // end position of the last page returned by DB.Changes

	mu         sync.Mutex
	fault      error // the first damage error, or fs.ErrClosed
	coverage   archival.Coverage
	size       archival.Size
	generation int64 // checkpoint counter; see file.bumpGeneration
}

// Open opens the archive in dir. The file is created by the first Write. owner identifies the cluster and the node.
// fold normalizes text for searching, as described at archival.Query. Open succeeds on a damaged file, and the other
// methods then report the damage until Rebuild repairs it.
func Open(dir, owner string, fold func(string) string, log hclog.Logger) (*DB, error) {
	d, err := newDB(dir, owner, fold, log)
	if err != nil {
		return nil, err
	}
	if err := d.recordError(d.openFile()); err != nil && !errors.Is(err, archival.ErrDamaged) {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// newDB returns an archive whose file is not open yet.
func newDB(dir, owner string, fold func(string) string, log hclog.Logger) (*DB, error) {
	path, err := filepath.Abs(filepath.Join(dir, File))
	if err != nil {
		return nil, err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil { // SQLite puts its auxiliary files next to the link's target
		path = target
	}
	return &DB{
		path: path, seed: checksum(0, []byte(owner)), log: log, indexer: newIndexer(fold), pageWork: pageWork, checkpointedAt: time.Now(),
		readers: make(chan *conn, maxReaders), searches: newSearchScheduler(max(1, min(runtime.GOMAXPROCS(0)/2, maxReaders-1))),
	}, nil
}

func (d *DB) connect() (*conn, error) {
	if d.readOnly != nil {
		return connectWith(d.path, d.seed, d.readOnly.parameters)
	}
	return connect(d.path, d.seed)
}

// openFile opens the archive file if it exists. The caller must have drained d.readers, which openFile refills.
func (d *DB) openFile() (err error) {
	var readers [maxReaders]*conn
	defer func() {
		for _, c := range readers {
			d.readers <- c
		}
	}()
	if d.readOnly == nil {
		if err := cleanUpFiles(d.path); err != nil {
			return err
		}
	}
	if isMissing(d.path) {
		return nil
	}
	if d.raw.db, err = os.OpenFile(d.path, os.O_RDWR, 0); err != nil { // SQLite would silently fall back to read-only mode
		return err
	}
	c, err := d.connect()
	if err != nil {
		return err
	}
	d.file = &file{conn: c, indexer: d.indexer, path: d.path, setAsideFiles: listSetAsideFiles(d.path)}
	err = d.file.load()
	d.raw.wal, _ = os.Open(d.path + "-wal") // a damaged file may have no WAL
	d.raw.walIndex, _ = os.Open(d.path + "-shm")
	if err != nil {
		return err
	}
	for i := range readers {
		if readers[i], err = d.connect(); err != nil {
			return err
		}
		readers[i].exec(readerSettings)
		if err := readers[i].takeErr(); err != nil {
			return err
		}
	}
	return d.publishStats()
}

// cleanUpFiles finishes an interrupted replacement, and deletes the auxiliary files of an archive that does not exist.
func cleanUpFiles(path string) error {
	if err := installReplacement(path); err != nil || !isMissing(path) {
		return err
	}
	return removeFiles(path+"-wal", path+"-shm")
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// closeFile waits for all reads to finish, drains d.readers, and closes the file.
func (d *DB) closeFile() (err error) {
	d.stopCheckLocked(archival.ErrDamaged) // if the archive was closed, the check returns d.fault instead of this error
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
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	fault := d.currentFault()
	if d.readOnly == nil && d.file != nil && d.file.wal != nil && (fault == nil || errors.As(fault, new(*corruptRecordsError))) {
		if _, _, err := d.file.sizes(); err == nil { // a write would mix this file's pages with those of a replacement
			_ = d.file.wipeUnusedSpace() // closing the connection triggers a checkpoint
			d.file.bumpGeneration()
		}
	}
	d.setFault(fs.ErrClosed)
	err := d.closeFile()
	for range maxReaders {
		d.readers <- nil
	}
	if d.readOnly != nil {
		d.readOnly.restoreFiles()
	}
	return err
}

func (d *DB) currentFault() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault
}

func (d *DB) setFault(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = err
}

// recordError classifies err and returns it prefixed with the file's path. It stores a corruption error in d.fault,
// so that DB.Work reports damage that a reader has found.
func (d *DB) recordError(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s: %w", d.path, classifyError(err))
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fault == nil && errors.Is(err, archival.ErrDamaged) {
		d.fault = err
	}
	return err
}

// publishStats updates the values that Coverage and Size return.
func (d *DB) publishStats() error {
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

// Size implements cluster.ArchiveStore. The Unindexed count excludes the newest rows until they fill a segment.
func (d *DB) Size() archival.Size {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.size
}

// withWriter calls the given function while holding the write lock, after a checkpoint if one is due. If the file
// does not exist, withWriter creates it when create is true, and otherwise does nothing.
func (d *DB) withWriter(create bool, change func(*file) error) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	if err := d.currentFault(); err != nil || (d.file == nil && !create) {
		return err
	}
	if d.file == nil {
		if err := d.replaceFile(func(*file) error { return nil }); err != nil {
			return d.recordError(err)
		}
	}
	db, wal, err := d.file.sizes()
	lowOnSpace := d.isLowOnSpace()
	if (lowOnSpace && wal > checkpointWALBytes) || wal > db+8*checkpointWALBytes {
		d.stopCheckLocked(errors.New("the check was stopped, because the write-ahead log has grown too large meanwhile"))
	}
	due := wal-d.file.walSizeAtCheckpoint > checkpointWALBytes || (wal > 0 && time.Since(d.checkpointedAt) >= checkpointInterval)
	if err == nil && d.check == nil && d.readOnly == nil && (due || (lowOnSpace && wal > 0)) {
		// The writer waits for readers only if disk space is low or the WAL has grown very large.
		if err = classifyError(d.checkpoint(lowOnSpace || wal > 8*checkpointWALBytes)); errors.Is(err, errDiskFull) || errors.Is(err, errBusy) {
			err = nil // the change may still fit
		}
	}
	if err == nil {
		err = change(d.file)
	}
	if err == nil {
		d.file.updateReadMark()
		err = d.publishStats()
	}
	return d.recordError(err)
}

// isLowOnSpace reports whether only the reserved space is left on the disk.
func (d *DB) isLowOnSpace() bool {
	_, wal, _ := d.file.sizes()
	return d.lacksFreeSpace(wal)
}

// lacksFreeSpace reports whether there is too little disk space for the given number of bytes plus one more write.
func (d *DB) lacksFreeSpace(bytes int64) bool {
	if d.Free == nil {
		return false
	}
	free := d.Free(filepath.Dir(d.path))
	return free >= 0 && free < bytes+estimatedWriteBytes
}

// checkpoint copies the WAL into the file, and truncates the WAL if no reader is active. If wait is true, it waits
// for active readers to finish their current page of results.
func (d *DB) checkpoint(wait bool) error {
	d.checkpointedAt = time.Now()
	if err := d.file.checkpoint(false); err != nil || (!wait && len(d.readers) < maxReaders) {
		return err
	}
	for range maxReaders {
		c := <-d.readers
		defer func() { d.readers <- c }()
	}
	return d.file.checkpoint(true)
}

// Write implements cluster.ArchiveStore. Only erasures and deletions may use the reserved disk space.
func (d *DB) Write(b archival.Batch, c archival.Coverage) error {
	return d.withWriter(true, func(f *file) error {
		grows := slices.ContainsFunc(b.Rows, func(r archival.Row) bool { return !r.Deleted() })
		if grows && d.isLowOnSpace() {
			return errDiskFull
		}
		err := f.write(b, c)
		if err == nil {
			f.removeObsoleteSetAsideFiles()
		}
		return err
	})
}

// Work implements cluster.ArchiveStore.
func (d *DB) Work(ctx context.Context) (more bool, err error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	err = d.withWriter(false, func(f *file) (err error) {
		f.indexingPaused = d.isLowOnSpace() || d.check != nil
		for _, step := range []func() (bool, error){f.purgeStep, f.buildIndexStep, f.vacuumStep} {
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
	return d.withWriter(false, func(f *file) error {
		if d.check != nil { // a running check prevents checkpoints, so the caller must retry
			return archival.ErrPurging
		}
		if err := f.dropStaleIndexes(); err != nil {
			return err
		}
		if err := d.checkpoint(true); err != nil {
			return err
		}
		f.setAsideFiles = listSetAsideFiles(d.path)
		if len(f.setAsideFiles) > 0 {
			return fmt.Errorf("%s: %w", filepath.Base(f.setAsideFiles[0]), archival.ErrSetAside)
		}
		return nil
	})
}

// withReader calls fn in a read transaction. It does nothing if the file does not exist.
func (d *DB) withReader(ctx context.Context, fn func(*readTx)) error {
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
	if err := d.currentFault(); err != nil || c == nil {
		return err
	}
	// Each reader checks for itself whether the file was replaced by an older copy. If only the writer checked, a
	// reader could first send outdated data to another node, which would accept the data as complete.
	if info, err := d.raw.db.Stat(); err == nil && !info.ModTime().Equal(c.cachedAt) {
		c.cachedAt = info.ModTime()
		c.dropCache()
	}
	d.mu.Lock()
	generation := d.generation
	d.mu.Unlock()
	return d.recordError(c.transact("BEGIN", func() {
		if readGeneration(c) < generation {
			c.setDamageError(msgOlderCopy)
		}
		fn(&readTx{conn: c, indexer: d.indexer, meta: readMeta(c)})
	}))
}
