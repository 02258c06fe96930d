package archive

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"moniker/fsm/archival"
)

// A new file has the first suffix while it is written, and the second when it is complete.
const (
	unfinished = "-new"
	finished   = "-ready"
)

// The beginnings of the suffix of a damaged file that was replaced. What made it unreadable may pass, so it stays while the new
// file has gaps or holes. Release 0.3.0 saves less of a file and accepts the loss by itself, so its files stay while anything is lost.
const (
	damaged  = "-damaged-"
	salvaged = damaged + "salvaged-"
)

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

// removeNeedless deletes the damaged files that can have nothing which this one still lacks.
func (f *file) removeNeedless() {
	c := f.manifest.coverage
	if c.Through == 0 || len(c.Lacks()) > 0 {
		return
	}
	f.aside = slices.DeleteFunc(f.aside, func(path string) bool {
		needless := len(c.Lost) == 0 || strings.HasPrefix(path, f.path+salvaged)
		return needless && remove(path) == nil
	})
}

// replace puts a new file, which fill has written, in the place of the present one.
func (d *DB) replace(fill func(*file) error) error {
	path := d.path + unfinished
	generation := max(d.generation+1, time.Now().UnixMicro()) // so that copies of earlier files are older, too
	f, err := create(path, d.seed, d.indexer, generation)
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
	return d.reattach()
}

// reattach closes the file, and opens the one that has replaced it.
func (d *DB) reattach() error {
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
		aside := path + salvaged + old.ModTime().UTC().Format("20060102-150405.000")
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
