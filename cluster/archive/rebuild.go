package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"moniker/fsm/archival"
)

// A new file has the first suffix while it is written, and the second when it is complete.
const (
	unfinished = "-new"
	finished   = "-ready"
)

// damaged begins the suffix of a file that was replaced. It may be the last copy of some messages, and what made it
// unreadable may pass. So it stays until the new file lacks nothing.
const damaged = "-damaged-"

// setAside returns the damaged files of an archive.
func setAside(path string) (all []string) {
	entries, _ := os.ReadDir(filepath.Dir(path))
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), filepath.Base(path)+damaged) {
			all = append(all, filepath.Join(filepath.Dir(path), e.Name()))
		}
	}
	return all
}

// Rebuild implements cluster.ArchiveStore. It needs space for a second file.
func (d *DB) Rebuild(ctx context.Context) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	if err := d.failure(); errors.Is(err, fs.ErrClosed) || (err == nil && d.file == nil) {
		return err
	}
	if size := d.fileSize(); d.lacks(size) { // a copy that fills the disk would stop raft
		return d.report(fmt.Errorf("%w: a copy of the damaged file needs %d MB", errFull, size/1e6+1))
	}
	err := d.replace(func(f *file) error {
		if d.file == nil {
			return nil
		}
		return salvage(ctx, d.file.conn, f)
	})
	if err == nil {
		d.log.Warn("rebuilt the archive from what was readable", "file", d.path, "messages", d.Size().Messages)
	}
	return d.report(err)
}

// fileSize returns the size of the file, also if it was deleted while it was open.
func (d *DB) fileSize() int64 {
	size := d.Size().FileBytes
	if is, err := os.Stat(d.path); err == nil {
		size = max(size, is.Size())
	}
	return size
}

// replace puts a new file, which fill has written, in the place of the present one.
func (d *DB) replace(fill func(*file) error) error {
	path := d.path + unfinished
	f, err := create(path, d.seed, d.indexer)
	if err == nil {
		if err = fill(f); err == nil {
			err = f.checkpoint(true)
		}
		err = errors.Join(classify(err), f.close())
	}
	if err == nil {
		err = rename(path, d.path+finished)
	}
	if err != nil {
		_ = remove(path, path+"-wal", path+"-shm", path+"-journal") // or the next Open does
		return err
	}
	_ = d.detach() // a damaged file may fail to close
	d.setFault(archival.ErrDamaged)
	if err := d.attach(); err != nil {
		return err
	}
	d.setFault(nil)
	return nil
}

// install moves a finished file into its place, and removes an unfinished one. It can be repeated after a crash.
func install(path string) error {
	if err := remove(path+unfinished, path+unfinished+"-wal", path+unfinished+"-shm", path+unfinished+"-journal"); err != nil {
		return err
	}
	if _, err := os.Lstat(path + finished); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if old, err := os.Stat(path); err == nil && old.Size() > 0 {
		aside := path + damaged + old.ModTime().UTC().Format("20060102-150405.000")
		_ = os.Rename(path+"-wal", aside+"-wal") // there may be none
		if err := os.Rename(path, aside); err != nil {
			return err
		}
	}
	if err := errors.Join(remove(path+"-wal", path+"-shm"), syncDir(path)); err != nil {
		return err
	}
	return rename(path+finished, path)
}

func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return syncDir(to)
}

// syncDir syncs the folder of a file.
func syncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// salvage copies the erasures and rows whose checksums are right. It uses no index.
func salvage(ctx context.Context, from *conn, to *file) error {
	from.exec("PRAGMA writable_schema = ON") // SQLite then reads a truncated file, and skips damaged parts of the schema
	from.err = nil
	var b archival.Batch
	bytes := 0
	flush := func() error {
		err := to.write(b, archival.Coverage{})
		b, bytes = archival.Batch{}, 0
		if err == nil {
			err = to.checkpoint(true)
		}
		return errors.Join(classify(err), ctx.Err())
	}
	for _, table := range []string{"erasures", "messages"} {
		for data := range readable(from, table) {
			if e := (archival.Erasure{}); table == "erasures" && from.intact(data, &e) {
				b.Erasures = append(b.Erasures, e)
			} else if r := (archival.Row{}); table == "messages" && from.intact(data, &r) {
				b.Rows = append(b.Rows, r)
			}
			bytes += len(data)
			if bytes > 1<<20 {
				if err := flush(); err != nil {
					return err
				}
			}
		}
	}
	return flush()
}

// readable returns the data of a table's records. After an error it seeks further on, in steps that grow by an eighth.
func readable(c *conn, table string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for at, step := int64(0), int64(1); at < math.MaxInt64/4; at, step = at+step, step+step/8+1 {
			last := at
			for r := range c.each("SELECT rowid, data FROM "+table+" WHERE rowid > ? ORDER BY rowid", at) {
				if n := r.int(0); n > at && n-last <= 1<<10 { // a damaged number must not skip the rest
					at, step = n, 1
				}
				last = r.int(0)
				if !yield(r.blob(1)) {
					return
				}
			}
			if c.done() == nil {
				return
			}
		}
	}
}
